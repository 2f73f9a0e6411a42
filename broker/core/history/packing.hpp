// The parts of a node that write, repair and erase packs, and how they are connected (docs/design/packs.md).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <functional>

#include "broker/core/history/erase/erasure.hpp"
#include "broker/core/history/erase/purges.hpp"
#include "broker/core/history/packer/pack_backlog.hpp"
#include "broker/core/history/packer/pack_proposals.hpp"
#include "broker/core/history/packer/pack_reports.hpp"
#include "broker/core/history/packer/packer.hpp"
#include "broker/core/history/packer/run_renewal.hpp"
#include "broker/core/history/repair/pack_comparison.hpp"
#include "broker/core/history/repair/pack_healing.hpp"
#include "broker/core/history/repair/pack_serving.hpp"
#include "broker/core/history/repair/resync.hpp"

namespace weir::broker {

class Packing {
 public:
  /// The other parts of the node.
  struct Uses {
    const Self& self;
    Life& life;
    const Members& members;
    LogTime& log_time;
    LocalState& state;
    Turns& turns;
    Replica& replica;
    Checkpoints& checkpoints;
    const Roster& roster;
    LogTrimming& trimming;
    Disk& disk;
    PeerNetwork& network;
    const Clock& clock;
    /// What the disk has for events.
    std::function<storage::DiskSpace()> room;
    /// ReadPace::is_busy.
    std::function<bool()> has_busy_publishers;
    /// ClusterBacklog::wants_frames.
    std::function<bool()> wants_frames;
    Purges::TrimmedTo trimmed_to;
  };
  explicit Packing(const Uses& uses);

  /// Tells the backlog how much of the log is unpacked, and whether this node can change that.
  void observe_backlog();
  /// Call this after each write to the log, as the leader must know of a full disk before it sends much more.
  void report_lack();
  /// Ignores messages that are not about packs.
  void receive(raft::NodeId peer, const wire::PeerMessage& message);

  /// What to do when packs cannot be read.
  [[nodiscard]] PackTrouble trouble(Blocks blocks = Blocks::readers);

  [[nodiscard]] BucketLink& bucket() { return bucket_; }
  [[nodiscard]] Packer& packer() { return packer_; }
  [[nodiscard]] RunRenewal& renewal() { return renewal_; }
  [[nodiscard]] PackProposals& proposals() { return proposals_; }
  [[nodiscard]] PackReports& reports() { return reports_; }
  [[nodiscard]] const PackBacklog& backlog() const { return backlog_; }
  [[nodiscard]] const PackComparison& comparison() const { return comparison_; }
  [[nodiscard]] PackHealing& healing() { return healing_; }
  [[nodiscard]] Resync& resync() { return resync_; }
  [[nodiscard]] Erasure& erasure() { return erasure_; }
  [[nodiscard]] EnvelopeSweeps& sweeps() { return sweeps_; }
  [[nodiscard]] EnvelopeSweep& schedule_sweep() { return sweeps_.front(); }
  [[nodiscard]] EnvelopeSweep& staging_sweep() { return sweeps_.back(); }
  [[nodiscard]] Purges& purges() { return purges_; }

 private:
  [[nodiscard]] Packer::Hooks packer_hooks();
  [[nodiscard]] std::optional<BuildRota::Turn> turn_to_build() const;
  /// What this node tells the leader.
  [[nodiscard]] wire::PackReport report() const;

  Uses node_;
  BucketLink bucket_;
  Packer packer_;
  RunRenewal renewal_;
  PackProposals proposals_;
  PackBacklog backlog_;
  PackReports reports_;
  PackComparison comparison_;
  PackHealing healing_;
  PackServing serving_;
  Resync resync_;
  Erasure erasure_;
  EnvelopeSweeps sweeps_;
  Purges purges_;
};

}  // namespace weir::broker
