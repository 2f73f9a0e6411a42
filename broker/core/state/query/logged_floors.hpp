// What a floor removes from a topic that begins in the log. The leader works that out, and its RETAIN entry carries it.
// Runs on the core strand.
#pragma once

#include <map>
#include <span>
#include <vector>

#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "wire/retain_entry.hpp"

namespace weir::broker {

/// A floor between two events that one entry has stored in a topic. The index has neither their positions nor their
/// sizes, so the entry must be read.
struct InnerFloor {
  TopicId topic;
  Offset first_offset;
};
/// By that entry.
using InnerFloors = std::map<raft::Index, std::vector<InnerFloor>>;

/// How many bytes of bodies the topic retains in the entries that the index has.
[[nodiscard]] std::uint64_t logged_bytes(const StateView& state, TopicId topic);

/// Requires an offset above the topic's floor, at which one of its entries begins or the topic ends.
[[nodiscard]] wire::Floor floor_between_entries(const StateView& state, TopicId topic, Offset first_offset);

/// Leaves out the topics that have passed their offset, or no longer begin in the log.
[[nodiscard]] std::vector<wire::Floor> floors_within(const StateView& state, const DecodedEntry& entry,
                                                     std::span<const InnerFloor> wanted);

}  // namespace weir::broker
