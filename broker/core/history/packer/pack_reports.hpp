// Only the leader writes to the log, but every member needs entries in it to free its disk. This brings a member's
// wishes to the leader's PackProposals (docs/design/packs.md#erasure).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/history/packer/pack_proposals.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/tasks/task.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class PackReports : public Task {
 public:
  /// `own` returns what this node has to report now.
  PackReports(const Replica& replica, PackProposals& proposals, PeerNetwork& network, const Clock& clock,
              std::function<wire::PackReport()> own)
      : replica_(replica), proposals_(proposals), network_(network), clock_(clock), own_(std::move(own)) {}

  /// A follower sends its report if it has a wish, or has room again.
  void tick() override;
  [[nodiscard]] bool has_reported_lack() const { return sent_.lacks_room; }
  /// Answers a PackPoll.
  void answer(raft::NodeId leader, const wire::PackReport& own);
  /// The leader takes a member's wishes.
  void grant(const wire::PackReport& report);

 private:
  const Replica& replica_;
  PackProposals& proposals_;
  PeerNetwork& network_;
  const Clock& clock_;
  std::function<wire::PackReport()> own_;
  wire::PackReport sent_;
  std::uint64_t repeat_at_us_ = 0;
};

}  // namespace weir::broker
