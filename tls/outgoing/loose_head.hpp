// Reads the head of a response as leniently as curl does, for callers that need no body. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "tls/outgoing/message.hpp"

namespace weir::outgoing {

struct LooseHead {
  Head head = {};        ///< its status is 0 if the first line has none
  std::size_t size = 0;  ///< with the empty line; 0 if that has not come yet
};

/// Reads the whole lines at the beginning of `bytes`, which may end in a bare LF. Lines that are no header are skipped.
/// Returns nothing while the first line is incomplete.
[[nodiscard]] std::optional<LooseHead> parse_loose_head(std::string_view bytes);

}  // namespace weir::outgoing
