// Measures how far this member's readers are behind the cluster, in time (docs/design/consensus.md#stale-members). A
// follower asks the leader for its commit index, as a linear read does. That needs contact in both directions and a
// leader with a majority, and leaders of all releases respond to it. Pure: its owner sends the probes.
// Times are in ms that this node has run, so that a pause of the process is not taken for silence.
#pragma once

#include <cstdint>
#include <deque>

#include "broker/core/ports/status.hpp"
#include "raft/types.hpp"

namespace weir::broker {

class StaleWatch {
 public:
  /// `stale_after_ms` 0: never stale.
  explicit StaleWatch(std::uint32_t stale_after_ms) : stale_after_ms_(stale_after_ms) {}

  [[nodiscard]] std::uint64_t now_ms() const { return now_ms_; }
  /// Time has passed, and the state is applied up to `applied`.
  void pass(std::uint32_t ms, raft::Index applied);
  /// True once for each interval.
  [[nodiscard]] bool take_probe();
  /// At `asked_ms`, nothing beyond `index` was committed.
  void confirmed(std::uint64_t asked_ms, raft::Index index);
  /// Entries are arriving.
  void moved() { moved_ms_ = now_ms_; }
  /// This node is known to miss nothing now.
  void note_current() { current_ms_ = now_ms_; }

  [[nodiscard]] Staleness staleness() const { return staleness_; }
  /// All that was committed this long ago is applied.
  [[nodiscard]] std::uint64_t lag_ms() const { return now_ms_ - current_ms_; }

 private:
  struct Mark {
    std::uint64_t asked_ms = 0;
    raft::Index index;
  };

  [[nodiscard]] Staleness judge() const;

  std::uint32_t stale_after_ms_;
  std::uint64_t now_ms_ = 0;
  std::uint64_t probed_ms_ = 0;
  std::uint64_t current_ms_ = 0;
  std::uint64_t moved_ms_ = 0;
  raft::Index applied_;
  std::deque<Mark> marks_;  ///< confirmed and not applied, ascending
  Staleness staleness_ = Staleness::none;
};

}  // namespace weir::broker
