// PACK entries of the log, and their codec (wire/entry.fbs). Values only; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/pack_copy.hpp"
#include "wire/position_set.hpp"
#include "wire/publish_entry.hpp"

namespace weir::wire {

/// PACK: old events move into packs (docs/design/packs.md). Numbers are in the log: never re-used.
enum class PackAction : std::uint8_t {
  cut = 1,    ///< what the unpacked entries up to `last` retain becomes a pack
  merge = 2,  ///< the packs from `first` to `last` become one, with what they retain
  drop = 3,   ///< the packs from `first` to `last` retain nothing, and go
  mark = 4,   ///< changes nothing; a member needs an entry to take a checkpoint
  erase = 5,  ///< what was removed up to entry `last` must leave all disks
  store = 6,  ///< the pack from `first` to `last` has a verified copy in the bucket
  // --- from Level::upload_bound on
  archive = 7,  ///< no entry behind `last` was uploaded to the bucket; 0 = this entry's leader may upload any
  // --- from Level::kept_usage on
  recount = 8,  ///< a survey that began at entry `last` has found what compacted topics keep
};

/// The last tombstone of a deleted key that a topic loses.
struct LostTombstone {
  std::string topic;
  Position position;
  friend bool operator==(const LostTombstone&, const LostTombstone&) = default;
};
inline constexpr std::size_t kLostTombstonesMax = 4096;

/// What a merge leaves out besides what retention has ended (docs/design/state.md#compaction).
struct Compaction {
  PositionSet events = {};
  std::vector<LostTombstone> tombstones = {};  ///< among those events
  Position cleaned_to = {};  ///< keys that were deleted up to here have no older event left; 0 = no news
  friend bool operator==(const Compaction&, const Compaction&) = default;
};

/// What quotas must add to the size of a topic or a later partition to get what it keeps.
struct Recount {
  std::uint32_t topic = 0;  ///< its number
  Offset from;              ///< its floor at the time
  std::int64_t correction = 0;
  friend bool operator==(const Recount&, const Recount&) = default;
};
/// Apply takes about a millisecond for so many.
inline constexpr std::size_t kRecountsMax = 1024;

struct PackEntry {
  std::uint64_t time_ms = 0;
  PackAction action = PackAction::mark;
  raft::Index first = {};
  raft::Index last = {};
  Compaction compaction = {};
  PackCopy copy = {};  ///< of `store`
  std::vector<Recount> recounts = {};
  std::uint64_t later_removals_ms = 0;  ///< of `erase`: no removal behind `last` is older; 0 = not stated
  friend bool operator==(const PackEntry&, const PackEntry&) = default;
};

[[nodiscard]] raft::Bytes encode(const PackEntry& entry);
[[nodiscard]] std::expected<PackEntry, Error> decode_pack(const raft::Bytes& data);

}  // namespace weir::wire
