// Turns the wants of workers into claims (docs/design/groups.md#the-leader-hands-out-claims). Each group has one round
// at a time: it plans claims for all who wait, proposes them together, and answers when they are applied. Wants that
// get nothing wait here. Only the leader does this.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/features/groups/claim_plan.hpp"
#include "broker/core/features/groups/group_timers.hpp"
#include "broker/core/features/groups/lane_probe.hpp"
#include "broker/core/features/groups/want_queue.hpp"
#include "broker/core/reading/reads.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class Dispatcher : public Task {
 public:
  struct Hooks {
    OwnWrite write;
    /// Takes back a want that another node must serve.
    std::function<void(WriteJob)> give_back;
  };

  Dispatcher(const StateView& state, const Replica& replica, Reads& reads, Turns& turns, const LogTime& log_time,
             const Clock& clock, Hooks hooks);

  /// Takes a want, which is answered by its deadline.
  void take(WriteJob job);
  /// The entry may have freed events for somebody who waits.
  void applied(const DecodedEntry& entry);
  /// Begins the rounds that are due.
  void wake_due();
  /// Answers wants that have waited long enough.
  void tick() override;
  /// Nobody would get the events for the wants that this node has forwarded.
  void peer_down(raft::NodeId peer);
  void stop(const std::string& why) override;
  /// How often a tick has examined a group.
  [[nodiscard]] std::uint64_t checks() const { return checks_; }

 private:
  /// A group at which somebody waits, that has a round, or that had one and still has ranges to hand out again.
  struct Desk {
    std::string group;
    WantQueue wants = {};
    std::uint64_t tried_to = 0;  ///< the wants up to this number have been through a round that saw all events
    bool has_round = false;
    bool has_news = false;  ///< something has happened since the round began
    ClaimPlan::Turn turn = ClaimPlan::Turn::retries;
    std::uint64_t waiter = 0;            ///< for new events; 0 = none
    std::uint64_t wake_ms = UINT64_MAX;  ///< the log time of the next round, if nothing happens before
    LaneProbe probe = {};
  };
  struct Round {
    std::shared_ptr<Desk> desk;
    Selector selector;
    ClaimPlan plan;
    std::uint64_t last_want = 0;  ///< when it began
    std::uint64_t generation = 0;
    std::uint64_t planned_for = 0;  ///< GroupChange::planned_for
    std::size_t writes = 0;         ///< that are not answered
    bool was_refused = false;
  };
  using DeskPtr = std::shared_ptr<Desk>;
  using RoundPtr = std::shared_ptr<Round>;

  [[nodiscard]] std::uint64_t now_ms() const;
  /// Sets when wake_due() examines the desk. Call this when its round has ended, or wants have left it.
  void set_wake(const Desk& desk);
  /// Sets when tick() examines the desk for this want.
  void set_timeout(const WaitingWant& want);

  // --- a round, step by step
  void wake(std::string_view group);
  void begin(const DeskPtr& desk);
  /// A removed event must not hold up its lane.
  void probe(const RoundPtr& round);
  void read(const RoundPtr& round);
  void propose(const RoundPtr& round);
  /// A change that no want stands behind.
  void propose(const RoundPtr& round, wire::GroupChange change);
  void propose(const RoundPtr& round, WaitingWant want, ClaimPlan::Claim claim);
  void claimed(const RoundPtr& round, WaitingWant want, std::vector<wire::GroupPart> parts, wire::Outcome outcome);
  /// One of its writes is answered.
  void written(const RoundPtr& round);
  /// The round has handed out nothing. The next one begins when there may be something.
  void sleep(const RoundPtr& round);
  /// The next round begins at this log time, or when something happens.
  void end(const DeskPtr& desk, std::uint64_t wake_ms);

  // --- answers
  /// The lease that an earlier want with this claim id has got, if it is still held.
  [[nodiscard]] std::optional<wire::GroupChanged> earlier_lease(const wire::GroupChange& asked) const;
  void answer_idle(Desk& desk);
  /// Ends a round at a group that this node does not know.
  void answer_missing(const DeskPtr& desk);
  static void answer_all(Desk& desk, const wire::Refused& refused);

  const StateView& state_;
  const Replica& replica_;
  Reads& reads_;
  Turns& turns_;
  const LogTime& log_time_;
  const Clock& clock_;
  Hooks hooks_;
  std::map<std::string, DeskPtr, std::less<>> desks_;
  std::uint64_t last_want_ = 0;
  GroupTimers wakes_;            ///< of desks, in ms of log time
  GroupTimers timeouts_;         ///< of desks, in µs of the steady clock
  bool was_for_leader_ = false;  ///< at the last wake_due()
  std::uint64_t checks_ = 0;
};

}  // namespace weir::broker
