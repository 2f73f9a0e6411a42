// Tells the other members how far packing is behind on this node, and finds the backlog for which this node's
// publishers must slow down (docs/design/limits.md#backpressure).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <map>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/packer/pack_backlog.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/ports/backpressure.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"
#include "broker/core/writing/framing_switch.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class ClusterBacklog : public Task {
 public:
  ClusterBacklog(const Self& self, const StateView& state, const Roster& roster, const Replica& replica,
                 const PackBacklog& own, PeerNetwork& network, const Clock& clock)
      : self_(self), state_(state), roster_(roster), replica_(replica), own_(own), network_(network), clock_(clock) {}

  /// Reports this node's pressure while it has some, and once more when that ends.
  void tick() override;
  void hear(raft::NodeId member, const wire::BacklogReport& report);

  [[nodiscard]] const PackBacklog& own() const { return own_; }
  /// Only a leader does at its bound. A follower's log would grow by what others take.
  [[nodiscard]] bool refuses_events() const { return own_.is_full() && replica_.leads(); }
  [[nodiscard]] bool wants_frames() const { return framing_.is_on(); }
  /// Its limit goes by the highest pressure among this node, the leader, and the majority of voters that is least
  /// behind.
  [[nodiscard]] Backpressure backpressure() const;

 private:
  struct Report {
    std::uint32_t pressure = 0;
    std::uint64_t until_us = 0;
  };

  [[nodiscard]] Backpressure limit() const;
  [[nodiscard]] std::uint32_t pressure_of(raft::NodeId member) const;
  /// The voter without which those that are less behind are no majority.
  [[nodiscard]] raft::NodeId slowest_needed() const;

  const Self& self_;
  const StateView& state_;
  const Roster& roster_;
  const Replica& replica_;
  const PackBacklog& own_;
  PeerNetwork& network_;
  const Clock& clock_;
  std::map<raft::NodeId, Report> reports_;
  std::uint32_t reported_ = 0;
  FramingSwitch framing_;
};

}  // namespace weir::broker
