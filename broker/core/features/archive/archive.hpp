// The feature that keeps restore points and copies of packs in the bucket, and evicts packs from this node's disk
// (docs/design/packs.md#the-bucket). The kernel itself reads evicted packs.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/core/feature.hpp"
#include "broker/core/members/membership.hpp"

namespace weir::broker {

class Tiering;

class Archive final : public Feature {
 public:
  explicit Archive(const Kernel& kernel);
  ~Archive() override;

  /// On the leader: turns a pack whose object is lost into a gap. Refused (conflict) if this node can still read it.
  void give_up_pack(std::uint64_t number, GiveUp how, GiveUpDone done);

  void list_tasks(TaskList& tasks) override;
  void applied(const DecodedEntry& entry, const Applied& applied) override;
  void receive(raft::NodeId peer, const wire::PeerMessage& message) override;
  void add_status(NodeStatus& status) const override;
  void add_purged(Purged& purged) const override;

 private:
  const Kernel& node_;
  std::unique_ptr<Tiering> tiering_;
};

}  // namespace weir::broker
