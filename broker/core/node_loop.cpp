// The loop of a node, from top to bottom: a tick and a turn, the settle that follows an input, and what parts report
// during it. Only Loop::handle calls settle_all().
#include <algorithm>
#include <utility>

#include "broker/core/consensus/clock_watch.hpp"
#include "broker/core/node_parts.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] bool changes_tokens(const wire::Outcome& outcome) {
  const auto* changed = std::get_if<wire::TokenChanged>(&outcome);
  return changed != nullptr && changed->what != wire::TokenWhat::unchanged;
}

}  // namespace

void Node::tick(TickKind kind) {
  ++ticks_;
  parts_->replica.ticks_are(kind);
  parts_->fetching.pace.tick(clock_.steady_us());
  if (const auto& observer = parts_->life.observer()) { observer->tick(); }
  if (parts_->life.has_failed()) { return; }
  parts_->tasks.tick(ticks_);
  loop_.handle([this] {
    parts_->reads.set_staleness(staleness());
    loop_.request_settle();
  });
  if (!parts_->replica.has_begun()) { parts_->reads.settle_barriers(); }
  tick_drain();
}

/// A turn: the next share of apply, the writes that have gathered, and one step of other long work.
void Node::settle() {
  loop_.begin_turn();
  loop_.handle([this] {
    if (parts_->applier.is_cut_short()) { parts_->applier.go_on(); }
  });
  loop_.handle([this] { loop_.request_settle(); });
  parts_->turns.go_on();
}

void Node::settle_all() {
  const auto takes_part = [this] { return parts_->replica.has_begun() && !parts_->life.has_failed(); };
  if (takes_part()) { parts_->packing.report_lack(); }
  while (loop_.take_request() && takes_part()) {
    parts_->reads.ask();
    // Each of the three may give Raft more to do: a new feature level, an entry of waiting writes, a barrier.
    do {
      while (auto output = parts_->replica.next_output()) { carry_out(*output); }
    } while (parts_->levels.raise() || parts_->writes.flush() || parts_->reads.ask());
    parts_->reads.settle_barriers();
  }
  resume_apply_later();
}

/// In the order that Raft requires. next_output() has already written to disk and sent messages; the rest follows here.
void Node::carry_out(raft::Output& output) {
  for (const auto& event : output.events) { happened(event); }
  if (output.commit_to) {
    parts_->applier.commit_to(*output.commit_to);
    resume_apply_later();
  }
  parts_->replica.serve_followers(output);
  for (const auto& confirmed : output.read_states) {
    if (!parts_->chores.readiness.take(confirmed)) { parts_->reads.confirmed(confirmed); }
  }
}

/// Apply stops at the limit of a turn, so that heartbeats and votes get theirs.
void Node::resume_apply_later() {
  if (parts_->applier.is_cut_short()) { loop_.request_turn(); }
}

// --- reports from the parts

void Node::joined(wire::ConfigEntry config, raft::Recovered recovered) {
  parts_->members.begin(std::move(config));
  if (parts_->members.config().cluster_id != parts_->self.cluster_id() && parts_->members.include_self()) {
    parts_->life.fail("this folder belongs to cluster " + parts_->self.cluster_id() + " but its log to " +
                      parts_->members.config().cluster_id + ": weir recover was interrupted; run it again");
    return;
  }
  parts_->replica.begin(parts_->self.raft_config(), std::move(recovered));
  parts_->recovery.restore();
  if (parts_->life.has_failed()) { return; }
  restored();
  if (parts_->life.phase() != Phase::draining) { parts_->changes.take_part(); }
  members_changed();
  parts_->trimming.trim();
  loop_.request_settle();
}

void Node::restored() {
  parts_->log_time.applied(parts_->state.time_ms(), parts_->state.logged_leaps(), clock_);
  parts_->life.tokens_are(parts_->state.tokens());
  parts_->life.revoked_are(parts_->state.revoked());
  parts_->life.senders_are(parts_->state.senders());
  for (const auto& feature : parts_->features) { feature->restored(); }
}

void Node::happened(const raft::Event& event) {
  if (const auto* changed = std::get_if<raft::RoleChanged>(&event)) {
    role_changed(*changed);
  } else if (const auto* leader = std::get_if<raft::LeaderChanged>(&event)) {
    if (leader->leader != raft::kNobody) { ++counters_.consensus.leader_changes; }
    leader_heard_us_ = clock_.steady_us();
    parts_->reads.leader_changed();
    parts_->writes.leader_is(leader->leader);
  } else if (const auto* adopted = std::get_if<raft::ConfigurationAdopted>(&event)) {
    configuration_adopted(adopted->index);
  } else if (std::holds_alternative<raft::LogTruncated>(event)) {
    ++counters_.consensus.truncations;
  } else if (std::holds_alternative<raft::MessageRefused>(event)) {
    ++counters_.messages_refused;
  }
  if (const raft::NodeId known = parts_->replica.raft().leader(); known != raft::kNobody) {
    parts_->log_time.leader_is(known);
    // An unset clock refuses writes, and the leader has just told the time: that must not wait for the next tick.
    if (parts_->log_time.status().is_unset) { watch_clock(parts_->log_time, clock_, parts_->life); }
    parts_->life.cluster_time_is(parts_->log_time.cluster_ms(clock_));
    catch_up();
  }
  parts_->life.happened(event);
}

/// Writes come last: their responses must not reach what a task has begun in its former role.
void Node::role_changed(const raft::RoleChanged& changed) {
  parts_->tasks.role_changed();
  if (changed.leader != raft::kNobody) { parts_->reads.leader_changed(); }
  for (const auto& feature : parts_->features) { feature->role_is(changed.role); }
  if (changed.role == raft::Role::leader) {
    ++counters_.consensus.leader_changes;
    parts_->writes.leader_is(parts_->self.id());
    return;
  }
  if (changed.role == raft::Role::candidate) { ++counters_.consensus.elections_started; }
  parts_->writes.leader_is(changed.leader);
  parts_->writes.leadership_lost();
}

/// After a start, the node must apply the log after its newest checkpoint, and what was written while it was down.
/// Only a barrier tells when that is done: before the leader's first entry is committed, the known commit index may be
/// an old one.
void Node::catch_up() {
  if (std::exchange(catching_up_, true)) { return; }
  parts_->reads.barrier(UINT64_MAX, [this](bool all_applied) {
    if (all_applied) { parts_->chores.readiness.caught_up(); }
  });
  loop_.request_settle();
}

void Node::applied(const DecodedEntry& entry, Applied& applied) {
  ++counters_.entries_applied;
  counters_.events_stored += applied.stored;
  counters_.events_duplicate += applied.duplicates;
  if (const auto* events = entry.publish()) { counters_.disk.framed_bytes += events->columns().body.framed_bytes(); }
  parts_->fetching.pace.applied(applied.outcomes.size(), entry.data_bytes);
  parts_->log_time.applied(parts_->state.time_ms(), parts_->state.logged_leaps(), clock_);
  if (entry.level() != nullptr) {
    parts_->levels.check();
    parts_->life.progress("the cluster is at feature level " + to_string(parts_->state.level()) +
                          ": older releases of weir can no longer join");
  }
  parts_->formation.other_clusters().applied(entry.index, entry.command);
  parts_->trimming.applied(entry);
  parts_->agreement.applied(entry, applied);
  if (parts_->life.has_failed()) {
    return;  // the state is wrong, so it must be neither saved nor used for answers
  }
  parts_->chores.retention.applied(entry, applied);
  parts_->fetching.keys.applied(entry);
  parts_->writes.quotas().applied(entry, applied);
  if (entry.token() != nullptr && std::ranges::any_of(applied.outcomes, changes_tokens)) {
    parts_->life.tokens_are(parts_->state.tokens());
  }
  if (entry.token() != nullptr && std::ranges::any_of(entry.token()->changes, &wire::TokenChange::is_revocation)) {
    parts_->life.revoked_are(parts_->state.revoked());
  }
  if (entry.topic() != nullptr || !applied.removed.empty()) { parts_->life.senders_are(parts_->state.senders()); }
  for (const auto& feature : parts_->features) { feature->applied(entry, applied); }
  // This comes before any answer, because a client that is answered may call again at once.
  parts_->checkpoints.applied(parts_->state, parts_->agreement.digest(), entry, parts_->applier.config(),
                              parts_->members.founding_data());
  parts_->writes.applied(entry, applied.outcomes);
  parts_->reads.applied(entry, applied);
  for (const auto& feature : parts_->features) { feature->responded(entry); }
}

void Node::run_applied() {
  parts_->replica.applied(parts_->state.applied_index());
  if (Observer* observer = parts_->life.close_observer()) {
    observer->applied(parts_->state.applied_index(), parts_->state.last_position());
  }
  parts_->reads.settled();
  for (const auto& feature : parts_->features) { feature->run_applied(); }
  parts_->changes.answer();
  loop_.request_settle();
}

/// Raft has adopted the configuration in this entry, and the node follows.
void Node::configuration_adopted(raft::Index index) {
  const raft::Raft& raft = parts_->replica.raft();
  // If another one followed in the same turn, Raft may still fall back to this one.
  const bool is_in_force = index == raft.configuration_index();
  auto taken = parts_->members.remember_from(raft, index);
  if (taken && is_in_force) { taken = parts_->members.follow(index, parts_->state.applied_index()); }
  if (!taken) {
    parts_->life.fail(taken.error());
  } else if (is_in_force) {
    members_changed();
  }
}

void Node::members_changed() {
  parts_->levels.look_again();
  parts_->keep_as_others_would();
  parts_->roster.dial();
  parts_->formation.help_all();
  if (parts_->life.phase() == (parts_->members.include_self() ? Phase::waiting : Phase::running)) {
    parts_->changes.take_part();
  }
}

/// A snapshot was installed. All parts see a jump forward, as if everything in between had been applied at once.
/// Readers are woken only when the entries behind the snapshot have had their effects.
void Node::skipped(raft::Index reached, raft::Entry config) {
  loop_.handle([&] {
    restored();
    parts_->fetching.log.installed();
    parts_->fetching.keys.installed();
    parts_->writes.skipped(reached);
    parts_->reads.forget_topics();
    parts_->changes.skipped(reached);
    parts_->tasks.installed();
    parts_->applier.resume(std::move(config));
  });
  loop_.handle([this] {
    parts_->reads.wake_all();
    run_applied();
  });
}

/// Runs right after this node has failed.
void Node::stopped(const std::string& why) {
  if (parts_->replica.has_begun()) { parts_->replica.halt(); }
  parts_->tasks.stop("this node stopped: " + why);
}

// --- a leader hands over

/// Hands leadership over once when the disk fills up, and again only if the others are known to have room. Otherwise
/// leadership would go round in a circle if all disks are full.
void Node::tend_space() {
  FollowerRoom& followers = parts_->writes.follower_room();
  followers.tend();
  const storage::DiskSpace space = parts_->writes.room();
  const bool has_room = space == storage::DiskSpace::enough;
  const bool has_changed = parts_->writes.saw_room(space);
  if (has_changed) {
    parts_->trimming.free_space_anew();
    parts_->life.notice(has_room ? "there is room on the disk again: events are taken"
                                 : "the disk has no room for more events: they are refused until there is");
  }
  if (has_room || !parts_->replica.leads()) { return; }
  const auto successor = followers.take_successor();
  if (successor || has_changed) {
    parts_->replica.transfer_leadership(successor.value_or(raft::kNobody));
    loop_.request_settle();
  }
}

void Node::drain(std::uint32_t timeout_ms, std::move_only_function<void()> done) {
  if (parts_->life.phase() == Phase::running || parts_->life.phase() == Phase::forming ||
      parts_->life.phase() == Phase::waiting) {
    parts_->life.enter(Phase::draining, "shutting down");
  }
  drain_ = Drain{.deadline_us = clock_.deadline_us(timeout_ms), .handed_over = false, .done = std::move(done)};
  tick_drain();
}

void Node::tick_drain() {
  if (!drain_) { return; }
  const bool alone = !parts_->replica.has_begun() || parts_->replica.raft().configuration().voters.size() == 1;
  if (parts_->writes.pending() == 0 && !alone && !drain_->handed_over) {
    drain_->handed_over = true;
    loop_.handle([this] {
      parts_->replica.transfer_leadership();
      loop_.request_settle();
    });
  }
  const bool finished = parts_->writes.pending() == 0 && (alone || !parts_->replica.leads());
  if (finished || parts_->life.has_failed() || clock_.steady_us() >= drain_->deadline_us) {
    auto done = std::move(drain_->done);
    drain_.reset();
    done();
  }
}

}  // namespace weir::broker
