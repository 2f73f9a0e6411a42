// GROUP entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/group.hpp"

namespace weir::wire {

/// GROUP: consumer groups, their claims and commits.
struct GroupEntry {
  std::uint64_t time_ms = 0;
  std::vector<GroupChange> changes;  ///< each a request of its own
  friend bool operator==(const GroupEntry&, const GroupEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const GroupEntry& entry);
[[nodiscard]] std::expected<GroupEntry, Error> decode_group(const raft::Bytes& data);

}  // namespace weir::wire
