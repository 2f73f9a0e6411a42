// The parts of a node that write to the bucket and free its disk, and how they are connected
// (docs/design/packs.md#the-bucket). Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <deque>
#include <optional>
#include <utility>

#include "broker/core/features/archive/archive_writer.hpp"
#include "broker/core/features/archive/tier/copy_orders.hpp"
#include "broker/core/features/archive/tier/eviction.hpp"
#include "broker/core/history/repair/lost_packs.hpp"
#include "broker/core/kernel.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class Tiering : public Task {
 public:
  explicit Tiering(const Kernel& kernel);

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

  /// The same as Archive::give_up_pack.
  void give_up_pack(std::uint64_t number, GiveUp how, GiveUpDone done);

 private:
  [[nodiscard]] bool should_write() const;
  void begin_to_write();
  void follow_fence();
  void send(raft::NodeId to, wire::CopyMessage message);
  void report(wire::CopyMessage bad);

  const Kernel& node_;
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
  std::optional<ArchiveWriter> archive_;
};

}  // namespace weir::broker
