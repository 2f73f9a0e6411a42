// The parts of a node's kernel and how they are connected. Each part is given some of those declared before it, and
// callbacks for the few things that concern the node's loop. They are not in node.hpp because every change of a part
// would then recompile all its users. Runs on the core strand.
#pragma once

#include "broker/core/applying/agreement.hpp"
#include "broker/core/applying/applier.hpp"
#include "broker/core/applying/recovery.hpp"
#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/members.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/consensus/self.hpp"
#include "broker/core/history/checkpoints/backup_source.hpp"
#include "broker/core/history/checkpoints/checkpoints.hpp"
#include "broker/core/history/checkpoints/log_trimming.hpp"
#include "broker/core/history/packing.hpp"
#include "broker/core/history/read/pack_reads.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/kernel.hpp"
#include "broker/core/members/formation.hpp"
#include "broker/core/members/levels.hpp"
#include "broker/core/members/member_changes.hpp"
#include "broker/core/members/member_settings.hpp"
#include "broker/core/members/readiness.hpp"
#include "broker/core/members/roster.hpp"
#include "broker/core/node.hpp"
#include "broker/core/reading/listings.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/reading/read_pace.hpp"
#include "broker/core/reading/reads.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/task_list.hpp"
#include "broker/core/tasks/turns.hpp"
#include "broker/core/writing/retention_proposals.hpp"
#include "broker/core/writing/writes.hpp"

namespace weir::broker {

struct Node::Parts {
  Parts(Node& node, NodeConfig config, storage::Identity identity, raft::Recovered log, Disk& disk,
        PeerNetwork& network, Clock& clock, Founding founding, NodeEvents events, const FeatureList& feature_list);

  /// NodeStatus::writes_refused.
  [[nodiscard]] std::string why_writes_refused();
  /// One member's setting deletes no tombstone and no object that a connected voter would keep.
  void keep_as_others_would();

  /// What gets events and listings from memory and from the disk.
  struct Fetching {
    Fetching(Parts& parts, Disk& disk, const Clock& clock);

    ReadPace pace;
    PackReads packs;
    LogReader log;
    KeyReads keys;
    Listings listings;
  };

  /// The tasks that others call. The list of tasks owns those that only have their row.
  struct Chores {
    Chores(Parts& parts, PeerNetwork& network, const Clock& clock);
    Readiness readiness;
    MemberSettings settings;
    RetentionProposals retention;
  };

  // --- used by all others
  Self self;
  Life life;
  Members members;
  LogTime log_time;
  LocalState state;
  Turns turns;

  // --- the log and the state made from it
  Replica replica;
  Applier applier;
  Checkpoints checkpoints;

  // --- members
  Roster roster;
  Formation formation;
  Levels levels;
  MemberChanges changes;
  Agreement agreement;

  // --- storage
  LogTrimming trimming;
  Recovery recovery;
  Packing packing;

  // --- clients
  Fetching fetching;
  Reads reads;
  Writes writes;
  Chores chores;
  BackupSource backup;

  // --- what plugs in
  Kernel kernel;
  std::vector<std::unique_ptr<Feature>> features;

  TaskList tasks;

 private:
  // The rows of `tasks` (node_tasks.cpp).
  void list_tasks(Node& node, const Clock& clock);
  void list_log_tasks(TaskList::Rows rows);
  void list_member_tasks(TaskList::Rows rows, Loop& loop);
  void list_storage_tasks(TaskList::Rows rows, Node& node);
  void list_expiry_tasks(TaskList::Rows rows, const Clock& clock);

  [[nodiscard]] TaskList::Stage stage() const;
  [[nodiscard]] Packing::Uses for_packs(Disk& disk, PeerNetwork& network, const Clock& clock);
  [[nodiscard]] Kernel for_features(Node& node, Disk& disk, PeerNetwork& network, const Clock& clock);
  /// Gives the job to the feature that serves it.
  void serve(WriteJob job);
  [[nodiscard]] Replica::Hooks replica_hooks();
  [[nodiscard]] Applier::Hooks applier_hooks(Node& node);
  [[nodiscard]] Checkpoints::Hooks checkpoint_hooks(Node& node);
};

}  // namespace weir::broker
