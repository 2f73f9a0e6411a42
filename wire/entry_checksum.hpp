// The checksum that each entry of the log carries. Any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "raft/entry.hpp"

namespace weir::wire {

/// XXH3-64 of `data`, seeded with the command's number: the value of raft::Entry::checksum. 0 for noop and hollow
/// entries.
[[nodiscard]] std::uint64_t entry_checksum(raft::Command command, std::string_view data);
/// Whether entry.checksum matches entry.data.
[[nodiscard]] bool checksum_holds(const raft::Entry& entry);

}  // namespace weir::wire
