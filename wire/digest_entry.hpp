// DIGEST entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"

namespace weir::wire {

/// DIGEST: the digests of members' states at one index.
struct Report {
  raft::NodeId node;
  std::uint64_t digest = 0;
  friend bool operator==(const Report&, const Report&) = default;
};
struct DigestEntry {
  std::uint64_t time_ms = 0;
  raft::Index index;
  std::vector<Report> reports;  ///< nodes ascending
  friend bool operator==(const DigestEntry&, const DigestEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const DigestEntry& entry);
[[nodiscard]] std::expected<DigestEntry, Error> decode_digest(const raft::Bytes& data);

}  // namespace weir::wire
