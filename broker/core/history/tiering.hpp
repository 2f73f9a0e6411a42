// The parts of a node that write to the bucket and free its disk, and how they are connected
// (docs/design/packs.md#the-bucket). Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <deque>
#include <optional>
#include <utility>

#include "broker/core/history/archive/archive.hpp"
#include "broker/core/history/packing.hpp"
#include "broker/core/history/repair/lost_packs.hpp"
#include "broker/core/history/tier/copy_orders.hpp"
#include "broker/core/history/tier/eviction.hpp"
#include "broker/core/ports/evicted_pack.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class Tiering : public Task {
 public:
  Tiering(const Packing::Uses& uses, Packing& packing, const BackupSource& backup);

  /// The leader orders copies of packs, and keeps the archive. Requires a bucket.
  void tick() override;
  void reset() override;
  /// Checks suspected objects, and tells the leader of those that are bad. Requires a bucket.
  void check_objects();
  void receive(raft::NodeId peer, const wire::CopyMessage& message);
  void applied(const DecodedEntry& entry);

  [[nodiscard]] Eviction& eviction() { return eviction_; }
  [[nodiscard]] LostPacks& lost_packs() { return lost_; }
  [[nodiscard]] UploadTerms& terms() { return terms_; }

  [[nodiscard]] BucketStatus status() const;
  /// Adds what becomes of the bucket's objects, if the members have erased their files now.
  void add_bucket(Purged& purged) const;

  // The same as in Node.
  void list_evicted(Disk::Done<std::vector<EvictedPack>> done);
  void download_pack(EvictedPack pack, Disk::Done<raft::Bytes> done);
  void give_up_pack(std::uint64_t number, GiveUp how, GiveUpDone done);

 private:
  [[nodiscard]] bool should_write() const;
  void begin_to_write();
  void follow_fence();
  void send(raft::NodeId to, wire::CopyMessage message);
  void report(wire::CopyMessage bad);

  Packing::Uses node_;
  Packing& packing_;
  const BackupSource& backup_;
  BucketLink& link_;
  BucketStatus counts_;                    ///< only those since the start
  std::deque<wire::CopyMessage> to_self_;  ///< at most a few for each of the leader's attempts
  CopyTasks tasks_;
  Eviction eviction_;
  LostPacks lost_;
  UploadTerms terms_;
  bool is_fenced_ = false;
  // --- while this node leads
  bool has_proposed_fence_ = false;
  std::optional<CopyOrders> orders_;
  std::optional<Archive> archive_;
  Scope downloads_;  ///< for backups, which go on whatever the role is
};

}  // namespace weir::broker
