// LEVEL entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstdint>
#include <expected>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/level.hpp"

namespace weir::wire {

/// LEVEL: all members know this feature level.
struct LevelEntry {
  std::uint64_t time_ms = 0;
  Level level = Level::first;
  friend bool operator==(const LevelEntry&, const LevelEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const LevelEntry& entry);
/// Refuses a level above kLevelKnown, as this build cannot understand what follows it.
[[nodiscard]] std::expected<LevelEntry, Error> decode_level(const raft::Bytes& data);

}  // namespace weir::wire
