// The background work of a node: a row for each task, in the order of a tick (docs/design.md#background-tasks).
#include <memory>

#include "broker/core/consensus/clock_watch.hpp"
#include "broker/core/delays/schedule_writer.hpp"
#include "broker/core/groups/dead_letter_writer.hpp"
#include "broker/core/kafka/spent_group_proposals.hpp"
#include "broker/core/node_parts.hpp"
#include "broker/core/writing/expiry_proposals.hpp"
#include "broker/core/writing/idle_row_proposals.hpp"
#include "broker/core/writing/time_proposals.hpp"

namespace weir::broker {
namespace {

// The times are those at the default tick.
constexpr Period kNever{0};
constexpr Period kEveryTick{1};
constexpr Period kEvery50Ms{5};    ///< for the deadlines of callers
constexpr Period kEvery200Ms{20};  ///< for duties that can wait
constexpr Period kEverySecond{100};

}  // namespace

void Node::Parts::list_tasks(Node& node, Disk& disk, const Clock& clock) {
  const auto take_checkpoint = [this] {
    if (!state.is_applying()) {
      checkpoints.poll(state, agreement.digest(), applier.config(), members.founding_data());
    }
  };
  const auto go_on_cutting = [this] {
    if (packing.proposals().is_cutting()) { packing.proposals().tick(); }
  };
  const auto free_space = [this] {
    if (writes.lacks_room()) { trimming.free_space(); }
  };
  const auto hasten_compaction = [this] { packing.proposals().hasten_compaction(writes.quotas().take_pressed()); };

  // --- the log, and what is made from it
  tasks.add([this, &clock] { watch_clock(log_time, clock, life); }, kEveryTick, DependsOn::nothing);
  tasks.add(formation, kEveryTick, DependsOn::nothing);
  tasks.add([this] { recovery.retry_loading(); }, kEverySecond, DependsOn::nothing);
  tasks.add(applier, kEveryTick, DependsOn::state);
  tasks.add(checkpoints, kNever, DependsOn::state);
  tasks.add(take_checkpoint, kEveryTick, DependsOn::state);
  tasks.add(packing.packer(), kEveryTick, DependsOn::state);
  tasks.add(go_on_cutting, kEveryTick, DependsOn::role);
  tasks.add(tiering.terms(), kEveryTick, DependsOn::role);
  if (disk.bucket() != nullptr) { list_bucket_tasks(); }
  tasks.add(tiering.eviction(), kEveryTick, DependsOn::state);
  tasks.add(replica, kEveryTick, DependsOn::log);

  list_member_tasks(node);

  // --- disk space and packs
  tasks.add(free_space, kEvery200Ms, DependsOn::state);
  tasks.add([&node] { node.tend_space(); }, kEvery200Ms, DependsOn::nothing);
  tasks.add([this] { packing.observe_backlog(); }, kEvery200Ms, DependsOn::nothing);
  tasks.add(writes.cluster_backlog(), kEvery200Ms, DependsOn::log);
  tasks.add(packing.purges(), kEvery200Ms, DependsOn::log);
  tasks.add(trimming, kEvery200Ms, DependsOn::state);
  tasks.add(packing.erasure(), kEvery200Ms, DependsOn::state);
  tasks.add(packing.healing(), kEvery200Ms, DependsOn::state);
  tasks.add(packing.resync(), kEverySecond, DependsOn::state);
  tasks.add(packing.reports(), kEvery200Ms, DependsOn::state);
  tasks.add(packing.proposals(), kEvery200Ms, DependsOn::role);
  for (EnvelopeSweep& sweep : packing.sweeps()) { tasks.add(sweep, kNever, DependsOn::role); }
  tasks.add(fetching.timestamps, kEvery200Ms, DependsOn::state);
  tasks.add(writes.quotas(), kEveryTick, DependsOn::state);
  tasks.add(hasten_compaction, kEvery200Ms, DependsOn::role);

  // --- what a leader writes by itself
  tasks.add(std::make_unique<TimeProposals>(state, replica, log_time, clock), kEvery200Ms, DependsOn::role);
  tasks.add(chores.retention, kEverySecond, DependsOn::role);
  tasks.add(std::make_unique<ExpiryProposals>(chores.settings, state, replica, log_time, clock), kEvery200Ms,
            DependsOn::role);
  tasks.add(std::make_unique<IdleRowProposals>(state, replica, log_time, clock), kEverySecond, DependsOn::role);
  tasks.add(std::make_unique<SpentGroupProposals>(state, chores.coordinator, replica, log_time, clock), kEvery50Ms,
            DependsOn::role);
  tasks.add(chores.expiry, kEvery50Ms, DependsOn::role);
  tasks.add(std::make_unique<DeadLetterWriter>(state, replica, fetching.log, log_time, clock, life, own_write(node)),
            kEveryTick, DependsOn::state);
  tasks.add([this] { dispatcher.wake_due(); }, kEveryTick, DependsOn::nothing);
  tasks.add(chores.transactions, kEveryTick, DependsOn::role);
  tasks.add(std::make_unique<ScheduleWriter>(fetching.for_envelopes(*this), replica, packing.schedule_sweep(), log_time,
                                             clock, life, own_write(node)),
            kEveryTick, DependsOn::state);

  list_deadline_tasks();
}

void Node::Parts::list_member_tasks(Node& node) {
  const auto hand_over = [this, &node] {
    if (changes.hand_over()) { node.settle_all(); }
  };
  tasks.add([this] { formation.help_again(); }, kEvery200Ms, DependsOn::log);
  tasks.add([this] { formation.other_clusters().tick(); }, kEvery200Ms, DependsOn::nothing);
  tasks.add([this] { chores.settings.compare(); }, kEvery200Ms, DependsOn::nothing);
  tasks.add([this] { keep_as_others_would(); }, kEvery200Ms, DependsOn::nothing);
  tasks.add(levels, kEvery200Ms, DependsOn::nothing);
  tasks.add([this] { roster.poll(); }, kEvery200Ms, DependsOn::nothing);
  tasks.add(changes, kEvery200Ms, DependsOn::log);
  tasks.add(agreement, kEvery200Ms, DependsOn::log);
  tasks.add([this] { chores.readiness.tick(); }, kEveryTick, DependsOn::log);
  tasks.add([this] { chores.readiness.report(); }, kEvery200Ms, DependsOn::log);
  tasks.add(hand_over, kEvery200Ms, DependsOn::log);
  tasks.add(chores.holds, kEveryTick, DependsOn::log);
}

/// For callers who wait.
void Node::Parts::list_deadline_tasks() {
  tasks.add(writes, kEvery50Ms, DependsOn::nothing);
  tasks.add(dispatcher, kEvery50Ms, DependsOn::nothing);
  tasks.add(chores.coordinator, kEvery50Ms, DependsOn::role);
  tasks.add(reads, kEvery50Ms, DependsOn::nothing);
  tasks.add(fetching.transactions, kEvery50Ms, DependsOn::nothing);
  tasks.add([this] { changes.answer(); }, kEvery50Ms, DependsOn::log);
  tasks.add([this] { agreement.answer(); }, kEvery50Ms, DependsOn::log);
}

void Node::Parts::list_bucket_tasks() {
  tasks.add(packing.bucket().health(), kEveryTick, DependsOn::log);
  tasks.add(packing.bucket().fetches(), kEveryTick, DependsOn::log);
  tasks.add([this] { tiering.check_objects(); }, kEveryTick, DependsOn::state);
  tasks.add(tiering.eviction().census(), kEveryTick, DependsOn::state);
  tasks.add(tiering.lost_packs(), kEveryTick, DependsOn::role);
  tasks.add(tiering, kEveryTick, DependsOn::role);
}

}  // namespace weir::broker
