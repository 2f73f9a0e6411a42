// The background work of the kernel: a row for each task, in the order of a tick (docs/design.md#background-tasks).
// Features add their rows behind these, section by section.
#include <memory>

#include "broker/core/consensus/clock_watch.hpp"
#include "broker/core/node_parts.hpp"
#include "broker/core/writing/expiry_proposals.hpp"
#include "broker/core/writing/idle_row_proposals.hpp"
#include "broker/core/writing/time_proposals.hpp"

namespace weir::broker {

void Node::Parts::list_tasks(Node& node, const Clock& clock) {
  tasks.in(Section::clocks).add([this, &clock] { watch_clock(log_time, clock, life); }, kEveryTick, DependsOn::nothing);
  list_log_tasks(tasks.in(Section::log));
  list_member_tasks(tasks.in(Section::members), node.loop_);
  list_storage_tasks(tasks.in(Section::storage), node);
  list_expiry_tasks(tasks.in(Section::expiry), clock);
  tasks.in(Section::writers).add(writes, kEvery50Ms, DependsOn::nothing);
  tasks.in(Section::readers).add(reads, kEvery50Ms, DependsOn::nothing);
  tasks.in(Section::operators).add([this] { changes.answer(); }, kEvery50Ms, DependsOn::log);
  tasks.in(Section::operators).add([this] { agreement.answer(); }, kEvery50Ms, DependsOn::log);
  for (const auto& feature : features) { feature->list_tasks(tasks); }
}

void Node::Parts::list_log_tasks(TaskList::Rows rows) {
  const auto take_checkpoint = [this] {
    if (!state.is_applying()) {
      checkpoints.poll(state, agreement.digest(), applier.config(), members.founding_data());
    }
  };
  const auto go_on_cutting = [this] {
    if (packing.proposals().is_cutting()) { packing.proposals().tick(); }
  };
  rows.add(formation, kEveryTick, DependsOn::nothing);
  rows.add([this] { recovery.retry_loading(); }, kEverySecond, DependsOn::nothing);
  rows.add(applier, kEveryTick, DependsOn::state);
  rows.add(checkpoints, kNever, DependsOn::state);
  rows.add(take_checkpoint, kEveryTick, DependsOn::state);
  rows.add(packing.packer(), kEveryTick, DependsOn::state);
  rows.add(packing.renewal(), kEveryTick, DependsOn::state);
  rows.add(go_on_cutting, kEveryTick, DependsOn::role);
}

void Node::Parts::list_member_tasks(TaskList::Rows rows, Loop& loop) {
  const auto hand_over = [this, &loop] {
    if (changes.hand_over()) { loop.request_settle(); }
  };
  rows.add(replica, kEveryTick, DependsOn::log);
  rows.add([this] { formation.help_again(); }, kEvery200Ms, DependsOn::log);
  rows.add([this] { formation.other_clusters().tick(); }, kEvery200Ms, DependsOn::nothing);
  rows.add([this] { chores.settings.compare(); }, kEvery200Ms, DependsOn::nothing);
  rows.add([this] { keep_as_others_would(); }, kEvery200Ms, DependsOn::nothing);
  rows.add(levels, kEvery200Ms, DependsOn::nothing);
  rows.add([this] { roster.poll(); }, kEvery200Ms, DependsOn::nothing);
  rows.add(changes, kEvery200Ms, DependsOn::log);
  rows.add(agreement, kEvery200Ms, DependsOn::log);
  rows.add([this] { chores.readiness.tick(); }, kEveryTick, DependsOn::log);
  rows.add([this] { chores.readiness.report(); }, kEvery200Ms, DependsOn::log);
  rows.add(hand_over, kEvery200Ms, DependsOn::log);
}

void Node::Parts::list_storage_tasks(TaskList::Rows rows, Node& node) {
  const auto free_space = [this] {
    if (writes.lacks_room()) { trimming.free_space(); }
  };
  const auto hasten_compaction = [this] { packing.proposals().hasten_compaction(writes.quotas().take_pressed()); };
  rows.add(free_space, kEvery200Ms, DependsOn::state);
  rows.add([&node] { node.tend_space(); }, kEvery200Ms, DependsOn::nothing);
  rows.add([this] { packing.observe_backlog(); }, kEvery200Ms, DependsOn::nothing);
  rows.add(writes.cluster_backlog(), kEvery200Ms, DependsOn::log);
  rows.add(packing.purges(), kEvery200Ms, DependsOn::log);
  rows.add(trimming, kEvery200Ms, DependsOn::state);
  rows.add(packing.erasure(), kEvery200Ms, DependsOn::state);
  rows.add(packing.healing(), kEvery200Ms, DependsOn::state);
  rows.add(packing.resync(), kEverySecond, DependsOn::state);
  rows.add(packing.reports(), kEvery200Ms, DependsOn::state);
  rows.add(packing.proposals(), kEvery200Ms, DependsOn::role);
  for (EnvelopeSweep& sweep : packing.sweeps()) { rows.add(sweep, kNever, DependsOn::role); }
  rows.add(writes.quotas(), kEveryTick, DependsOn::state);
  rows.add(hasten_compaction, kEvery200Ms, DependsOn::role);
}

void Node::Parts::list_expiry_tasks(TaskList::Rows rows, const Clock& clock) {
  rows.add(std::make_unique<TimeProposals>(state, replica, log_time, clock), kEvery200Ms, DependsOn::role);
  rows.add([this] { chores.retention.trim(writes.quotas().take_oversized()); }, kEvery200Ms, DependsOn::role);
  rows.add(chores.retention, kEverySecond, DependsOn::role);
  rows.add(std::make_unique<ExpiryProposals>(chores.settings, state, replica, log_time, clock), kEvery200Ms,
           DependsOn::role);
  rows.add(std::make_unique<IdleRowProposals>(state, replica, log_time, clock), kEverySecond, DependsOn::role);
}

}  // namespace weir::broker
