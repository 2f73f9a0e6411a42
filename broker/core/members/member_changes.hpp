// Changes who the members are, one change at a time: at an operator's request and, on the leader, automatically
// (membership.hpp). Also takes this node out of service and puts it back.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <string>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/members/levels.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class MemberChanges : public Task {
 public:
  MemberChanges(const Self& self, const Members& members, Roster& roster, const Levels& levels, Replica& replica,
                const StateView& state, const Clock& clock, Life& life)
      : self_(self),
        members_(members),
        roster_(roster),
        levels_(levels),
        replica_(replica),
        state_(state),
        clock_(clock),
        life_(life) {}

  /// Puts the node in phase running, or waiting if CONFIG does not name it with its current data folder.
  void take_part();

  // --- requested by an operator, as in Admin. What is proposed here leaves with the next Replica::next_output().
  /// True: the change was proposed.
  bool change(const MemberChange& change, std::uint32_t timeout_ms, ChangeDone done);
  [[nodiscard]] std::expected<void, ChangeRefusal> transfer_leadership(const std::string& to);
  [[nodiscard]] std::expected<void, ChangeRefusal> set_duty(Duty duty);
  [[nodiscard]] bool is_drained() const { return is_drained_; }

  // --- on ticks
  /// Leader: readmits members that lost their data, and promotes learners that have caught up.
  void tick() override;
  /// A drained leader asks another member to take over. True: it has asked one.
  bool hand_over();

  // --- the outcome of the requested change
  /// Answers the request if the outcome is known or its time is over.
  void answer();
  /// A snapshot has replaced the entries up to `index`.
  void skipped(raft::Index index);
  void stop(const std::string& why) override { abandon(why); }

 private:
  struct Pending {
    raft::Index index;
    raft::Term term;
    std::uint64_t deadline_us = 0;
    ChangeDone done;
  };

  void abandon(const std::string& why);
  /// Leader: itself, and the members that it hears.
  [[nodiscard]] std::set<raft::NodeId> reachable() const;
  [[nodiscard]] std::optional<wire::ConfigEntry> with_own_address() const;
  [[nodiscard]] std::optional<wire::ConfigEntry> next_change() const;

  const Self& self_;
  const Members& members_;
  Roster& roster_;
  const Levels& levels_;
  Replica& replica_;
  const StateView& state_;
  const Clock& clock_;
  Life& life_;
  std::optional<Pending> pending_;
  bool is_drained_ = false;  ///< by an operator
};

}  // namespace weir::broker
