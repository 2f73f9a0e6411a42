// TOKEN entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/token.hpp"

namespace weir::wire {

/// TOKEN: tokens that are created, changed or removed.
struct TokenEntry {
  std::uint64_t time_ms = 0;
  std::vector<TokenChange> changes;  ///< each a request of its own
  friend bool operator==(const TokenEntry&, const TokenEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const TokenEntry& entry);
[[nodiscard]] std::expected<TokenEntry, Error> decode_token(const raft::Bytes& data);

}  // namespace weir::wire
