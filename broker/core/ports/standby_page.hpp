// What a standby asks for and gets besides events (docs/api/cluster.md). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <vector>

#include "raft/types.hpp"
#include "wire/outcome.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

struct StandbyCursor {
  raft::Index index;  ///< the reader knows the changes up to this entry
  Position scanned;   ///< and the waiting events whose envelopes lie up to here
};

/// Identifies a delayed event for as long as it waits.
struct DelayKey {
  std::uint64_t due_ms = 0;
  Position number;  ///< ScheduledEvent::number
};

struct StandbyPage {
  struct Waiting {
    DelayKey key;
    wire::PublishView envelope;  ///< an entry with that one event
    Position position = {};      ///< of the envelope
  };

  /// The changes since the reader's cursor are unknown here, or it had none. All waiting events are listed anew.
  bool is_reset = false;
  std::vector<std::string> changed;  ///< topics and patterns whose settings have changed, each once
  std::vector<DelayKey> ended;       ///< delivered or cancelled
  std::vector<Waiting> waiting;
  StandbyCursor next;
  bool up_to_date = false;
  /// How far the log was applied.
  Position position;
  std::uint64_t time_ms = 0;
  Position tombstones_to;  ///< Topics::tombstones_to
};

using StandbyDone = std::move_only_function<void(std::expected<StandbyPage, wire::Refused>)>;

}  // namespace weir::broker
