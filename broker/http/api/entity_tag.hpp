// Entity tags of topics: `"<epoch>-<next offset>"`, with `.<incarnation>` if it has one (docs/api/publishing.md).
// Pure: no thread rule.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "raft/types.hpp"

namespace weir::broker::http {

struct EntityTag {
  std::string epoch;
  Offset next;
  raft::Index incarnation = {};
  friend bool operator==(const EntityTag&, const EntityTag&) = default;
};

/// Includes the quotes.
[[nodiscard]] std::string format_etag(std::string_view epoch, Offset next, raft::Index incarnation = {});
/// Accepts one strong tag in quotes. Anything else, such as a list or `*`, gives nullopt.
[[nodiscard]] std::optional<EntityTag> parse_etag(std::string_view text);

}  // namespace weir::broker::http
