// On the leader, orders an erasure on request, and waits until the members report that they have carried it out.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/erase/envelope_sweep.hpp"
#include "broker/core/history/erase/erasure.hpp"
#include "broker/core/history/packer/pack_proposals.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class Purges : public Task {
 public:
  /// RetentionProposals::erase_to.
  using TrimmedTo = std::function<std::optional<raft::Index>(raft::Index)>;

  Purges(const Self& self, const Members& members, const Roster& roster, const Replica& replica, const Erasure& erasure,
         PackProposals& proposals, EnvelopeSweeps& sweeps, TrimmedTo trimmed_to, PeerNetwork& network,
         const Clock& clock)
      : self_(self),
        members_(members),
        roster_(roster),
        replica_(replica),
        erasure_(erasure),
        proposals_(proposals),
        sweeps_(sweeps),
        trimmed_to_(std::move(trimmed_to)),
        network_(network),
        clock_(clock) {}

  /// The same as Node::purge.
  void purge(raft::Index index, std::uint32_t timeout_ms, PurgeDone done);
  /// Polls the members, and answers those who have waited long enough.
  void tick() override;
  void hear(raft::NodeId member, const wire::PackReport& report);
  void stop(const std::string& why) override { abandon(why); }

 private:
  struct Waiter {
    raft::Index index;
    std::uint64_t since_us = 0;
    std::uint64_t deadline_us = 0;
    PurgeDone done;
    std::optional<raft::Index> erase_to = {};  ///< empty = not known yet
  };
  struct Heard {
    raft::Index erased_to;
    std::uint64_t at_us = 0;
  };

  /// How far the log must be erased for a purge up to this entry. Empty while floors have yet to rise for it.
  [[nodiscard]] std::optional<raft::Index> end_of_erasure(raft::Index index);
  void abandon(const std::string& why);
  [[nodiscard]] std::expected<void, ChangeRefusal> admit() const;
  [[nodiscard]] Purged progress(const Waiter& waiter) const;

  const Self& self_;
  const Members& members_;
  const Roster& roster_;
  const Replica& replica_;
  const Erasure& erasure_;
  PackProposals& proposals_;
  EnvelopeSweeps& sweeps_;
  TrimmedTo trimmed_to_;
  PeerNetwork& network_;
  const Clock& clock_;
  std::vector<Waiter> waiters_;
  std::map<raft::NodeId, Heard> heard_;  ///< only while somebody waits
};

}  // namespace weir::broker
