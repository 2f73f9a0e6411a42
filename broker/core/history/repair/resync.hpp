// A member whose full disk keeps it from following sees no removal, so it cannot free itself. If the leader agrees, it
// gives up its data and gets a snapshot (docs/design/limits.md#a-member-that-cannot-follow). This is both sides.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/history/objects/bucket_link.hpp"
#include "broker/core/history/repair/pack_healing.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/tasks/task.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class Resync : public Task {
 public:
  Resync(const Replica& replica, const PackHealing& healing, BucketLink& bucket, Disk& disk, PeerNetwork& network,
         const Clock& clock, Life& life)
      : replica_(replica),
        healing_(healing),
        bucket_(bucket),
        disk_(disk),
        network_(network),
        clock_(clock),
        life_(life) {}

  /// Asks the leader, once this node has been stuck for long.
  void tick() override;
  void reset() override { stuck_.reset(); }
  /// Requires a peer that is the incarnation that CONFIG names.
  void receive(raft::NodeId peer, const wire::Resync& message);

 private:
  struct Stuck {
    raft::Index at;  ///< the last entry on disk
    std::uint64_t since_us = 0;
  };

  [[nodiscard]] bool is_stuck_for_long() const;
  void ask(std::uint64_t room_bytes);
  [[nodiscard]] bool may_grant(raft::NodeId member, const wire::Resync& request) const;
  /// If not, the member may have the last good copy of one.
  [[nodiscard]] bool are_packs_safe() const;
  [[nodiscard]] std::uint64_t data_bytes() const;

  const Replica& replica_;
  const PackHealing& healing_;
  BucketLink& bucket_;
  Disk& disk_;
  PeerNetwork& network_;
  const Clock& clock_;
  Life& life_;
  std::optional<Stuck> stuck_;
};

}  // namespace weir::broker
