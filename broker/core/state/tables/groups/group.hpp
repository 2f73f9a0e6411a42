// One consumer group, and every change of its ranges (docs/design/groups.md). Groups checks the changes first.
// Runs on the core strand. Deterministic.
//
//                   claim                      commit
//   new events ------------> held ---------------------------> finished: the range is gone
//       | queue              ^ |  \__ the lease expires: as if it had failed
//       v          claim     | | nack
//     queued ----------------+ +--> failed --claim of one event--> held
//       ^                      |       \__ after its last delivery: dead, and only the leader claims it
//       +-- uncounted nack ----+
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/tables/groups/range_table.hpp"
#include "wire/group.hpp"

namespace weir::broker {

/// How many leases are remembered after their commit, so that a repeated commit is recognised. The oldest is forgotten
/// first. From Level::dispatch on, a group commits the first number in a fraction of a second.
[[nodiscard]] constexpr std::size_t commits_remembered(wire::Level level) {
  return level < wire::Level::dispatch ? 256 : 4096;
}

/// The leases that were committed whole, oldest first.
class RecentCommits {
 public:
  struct Commit {
    std::uint64_t lease = 0;
    Position to;
    friend bool operator==(const Commit&, const Commit&) = default;
  };

  [[nodiscard]] const std::deque<Commit>& all() const { return commits_; }
  /// Whether the lease was committed, up to `to` or further.
  [[nodiscard]] bool covers(std::uint64_t lease, Position to) const;
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  void add(Commit commit, std::size_t count_max);
  friend bool operator==(const RecentCommits&, const RecentCommits&) = default;

 private:
  std::deque<Commit> commits_;
  std::uint64_t digest_ = 0;
};

struct Group {
  std::vector<std::string> patterns;
  wire::DeadLetters dead_letters = {};  ///< from Level::deliveries on
  wire::GroupOrder order = {};          ///< from Level::dispatch on
  Position frontier;                    ///< up to here, every event is in a range or finished
  wire::KnownLosses known_losses = {};  ///< what was gone when it began, or was last moved
  std::uint64_t generation = 0;
  std::uint64_t last_commit_ms = 0;  ///< from Level::dispatch on; 0 = there was none
  RangeTable ranges;
  RecentCommits commits;
  friend bool operator==(const Group&, const Group&) = default;

  /// Everything up to here is finished.
  [[nodiscard]] Position committed() const { return ranges.empty() ? frontier : ranges.heads().begin()->second->from; }
  [[nodiscard]] bool is_ordered() const { return order.by != wire::OrderBy::none; }
  /// Whether it still reads what a change was planned for.
  [[nodiscard]] bool fits_plan(const wire::GroupChange& change) const;
  /// Whether a worker may get this range, as far as the range itself says.
  [[nodiscard]] bool is_due(const GroupRange& range, std::uint64_t now_ms) const {
    return range.due_ms() <= now_ms && !ranges.is_last_delivery(range);
  }
  /// The event of this range was handed out as often as the group allows, and nobody holds it. No worker gets it any
  /// more: the leader takes it to the dead-letter topic (DeadLetterWriter).
  [[nodiscard]] bool is_dead(const GroupRange& range, std::uint64_t now_ms) const {
    return ranges.is_last_delivery(range) && !range.is_held(now_ms);
  }
  /// Whether a lease of a worker has it. The leader's own lease on a dead event does not count. That one keeps the nack
  /// of the range, and has no claim id, which all claims have that come with a count.
  [[nodiscard]] bool is_with_worker(const GroupRange& range, std::uint64_t now_ms) const {
    const bool is_leaders = range.not_before_ms != 0 || (range.count != 0 && range.claim_id == 0);
    return range.is_held(now_ms) && !(is_leaders && ranges.is_last_delivery(range));
  }
  /// Whether it waits for a redelivery, or for its dead letter.
  [[nodiscard]] bool is_waiting(const GroupRange& range, std::uint64_t now_ms) const {
    return range.state == GroupRange::State::held ? !is_with_worker(range, now_ms) : range.was_given_back();
  }
  /// Events that were lost or failed come one at a time. Otherwise nobody could tell which one is at fault.
  [[nodiscard]] static bool comes_singly(const GroupRange& range, wire::Level level) {
    return level >= wire::Level::deliveries && range.state != GroupRange::State::queued;
  }

  // --- changes
  /// Call this after the order or the dead letters have changed.
  void follow_settings() { ranges.follow({.is_ordered = is_ordered(), .max_deliveries = dead_letters.max_deliveries}); }
  /// Forgets all leases, and continues after this position.
  void seek(Position position);
  /// Adds events behind the frontier to their lane.
  void enqueue(const wire::GroupPart& part);
  /// `held` takes the place of new events, or of the beginning of a range.
  void hand_out(GroupRange held);
  /// Finishes the events of this range up to a position. True: nothing of it is left.
  bool finish(GroupRange range, Position to);
  /// Finishes everything up to a position.
  void finish_all(Position to);
  /// Ends the lease of a range by a nack. Without the count, the range becomes what it was before the claim.
  void take_back(GroupRange range, const wire::GroupChange& nack, std::uint64_t now_ms);
  /// Makes a waiting range due. A dead event gets one more delivery.
  void retry(GroupRange range, std::uint64_t now_ms);
  /// Finishes the first event of a waiting range, which is the only one up to `to`.
  void skip(GroupRange range, Position to);
  /// Makes that event dead instead. It is at the position `event`.
  void give_up(GroupRange range, Position event, Position to, std::uint64_t now_ms);
};

/// The topics that a group reads: what matches its patterns except its dead letters, and what is replayed to it.
[[nodiscard]] Selector group_selector(std::string_view group, const std::vector<std::string>& patterns,
                                      const std::string& dead_letter_topic);

/// Those of `patterns` that match some topic which no single one of `by` does, as a list for people.
[[nodiscard]] std::string uncovered_patterns(const std::vector<std::string>& patterns,
                                             const std::vector<std::string>& by);

/// For GroupChange::planned_for, so it must never change. Never 0, and the same for patterns in any order.
[[nodiscard]] std::uint64_t patterns_digest(const std::vector<std::string>& patterns);

/// Stored ranges depend on the result, so it must never change.
[[nodiscard]] std::uint32_t lane_of(const wire::GroupOrder& order, const ReadEvent& event);

}  // namespace weir::broker
