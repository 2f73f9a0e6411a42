// The status and the counters of a node.
#include <algorithm>
#include <iterator>

#include "broker/core/members/peer_advice.hpp"
#include "broker/core/node_parts.hpp"

namespace weir::broker {

namespace {

void append(std::string& reason, const std::string& more) {
  if (!reason.empty() && !more.empty()) { reason += "; "; }
  reason += more;
}

void count_runs(const storage::IdRuns& runs, IdCounters& ids) {
  for (const auto& run : runs) {
    ++ids.runs;
    ids.in_runs += run->size();
    ids.filter_bytes += run->memory_bytes();
    ids.run_bytes += run->disk_bytes();
  }
}

void count_packs(const LocalState& state, const Disk& disk, PackCounters& packs) {
  if (const auto store = disk.packs()) {
    packs.files = store->files().size();
    packs.bytes = store->bytes();
  }
  packs.events = state.shelf()->packs.events();
  packs.to_build = state.local_packs().jobs().size();
}

}  // namespace

NodeStatus Node::status() const {
  NodeStatus status;
  status.phase = parts_->life.phase();
  status.why = parts_->life.why();
  status.name = parts_->self.name();
  status.node = parts_->self.id();
  status.cluster_id = parts_->self.cluster_id();
  status.applied_index = parts_->state.applied_index();
  status.position = parts_->state.last_position();
  status.caught_up = parts_->chores.readiness.has_caught_up();
  status.contact.is_joining = parts_->chores.readiness.is_joining();
  status.compared_index = parts_->agreement.digest().compared_index();
  status.level = parts_->levels.status();
  status.writes_refused = parts_->why_writes_refused();
  status.warnings.is_second_cluster =
      !status.writes_refused.empty() && !parts_->agreement.digest().dispute() && !parts_->log_time.status().is_unset;
  status.warnings.other_clusters = parts_->formation.other_clusters().warnings();
  status.warnings.settings = parts_->chores.settings.warnings();
  status.warnings.durability = parts_->chores.settings.durability_warnings();
  const Roster& roster = parts_->roster;
  const auto dial_errors = [&] { return dial_errors_text(roster.network().unreached(), parts_->members); };
  status.contact.missing_because = no_leader_text(roster.table(), roster.local());
  status.contact.is_other_incarnation = is_refused_as_other_incarnation(roster.table(), roster.local());
  status.warnings.plain_peers = roster.network().plain_peers();
  if (parts_->writes.room() == storage::DiskSpace::nearly_full) {
    status.disk = "the disk is full: this node takes no more events until there is room";
  } else if (parts_->replica.has_begun() && parts_->replica.disk_is_stalled()) {
    status.disk = "the disk hangs: " + parts_->replica.write_under_way_text();
  } else if (const std::string_view why = parts_->packing.packer().lasting_failure(); !why.empty()) {
    status.disk = "packing keeps failing, so the log grows: " + std::string(why);
  }
  status.warnings.clock = parts_->log_time.status();
  status.warnings.is_erasure_late_for_backup = parts_->packing.erasure().is_late_for_backup();
  std::ranges::copy(parts_->packing.healing().without_copy(), std::back_inserter(status.warnings.damaged_packs));
  for (const auto& feature : parts_->features) { feature->add_status(status); }
  if (status.phase == Phase::forming) { append(status.why, dial_errors()); }
  if (!parts_->replica.has_begun()) { return status; }
  const raft::Raft& raft = parts_->replica.raft();
  status.epoch = parts_->members.epoch();
  if (!status.epoch.empty()) { status.ancestors = parts_->members.config().ancestors; }
  status.role = raft.role();
  status.term = raft.current_term();
  if (const auto leader = parts_->members.name_of(raft.leader()); !leader.empty()) { status.leader = leader; }
  if (!status.leader && status.contact.missing_because.empty()) {
    const std::string unreached = parts_->roster.unreached_text();
    status.contact.missing_because = unreached.substr(std::min(unreached.size(), std::string_view("; ").size()));
  }
  if (!status.leader) { append(status.contact.missing_because, dial_errors()); }
  status.commit_index = raft.commit_index();
  status.first_index = disk_.first_index();
  status.last_index = raft.last_index();
  status.durable_index = raft.durable_index();
  if (raft.role() != raft::Role::leader) { status.contact.silent_ms = (clock_.steady_us() - leader_heard_us_) / 1000; }
  status.contact.staleness = parts_->chores.readiness.staleness();
  status.contact.lag_ms = parts_->chores.readiness.lag_ms();
  status.contact.snapshot = raft.snapshot_progress();
  for (const auto& member : parts_->members.all()) { status.members.push_back(member_status(member)); }
  return status;
}

MemberStatus Node::member_status(const wire::Member& member) const {
  const raft::Raft& raft = parts_->replica.raft();
  MemberStatus status{.node = member.node,
                      .name = member.name,
                      .raft_address = member.raft_address,
                      .http_address = member.http_address,
                      .incarnation = member.incarnation,
                      .role = raft::Role::follower,
                      .match_index = std::nullopt,
                      .kind = member.kind,
                      .healthy = std::nullopt,
                      .why = {},
                      .readiness = parts_->chores.readiness.of(member.node)};
  const wire::Hello* connected = parts_->roster.hello_of(member.node);
  if (connected != nullptr && connected->incarnation == member.incarnation) {
    status.http_address = connected->http_address;
    status.raft_address = connected->raft_address;
    status.http_listen = connected->http_listen;
    status.kafka_address = connected->kafka_address;
  }
  if (member.node != parts_->self.id()) { status.connected = connected != nullptr; }
  if (member.node == parts_->self.id()) {
    status.role = raft.role();
    status.snapshot = raft.snapshot_progress();
    status.http_address = parts_->self.config().http_address;
    status.raft_address = parts_->self.config().raft_address;
    status.kafka_address = parts_->self.config().clients.kafka;
  } else if (member.node == raft.leader()) {
    status.role = raft::Role::leader;
  }
  if (const auto* damaged = parts_->agreement.why_damaged(member.node)) {
    status.why = *damaged;
  } else if (const auto* why = why_older_copy(parts_->roster.table(), member)) {
    status.why = "it came back with an older copy of its data: " + *why;
  } else if (const auto other = parts_->formation.other_clusters().cluster_in_place_of(member.node); !other.empty()) {
    status.is_foreign = true;
    status.why = "it is missing: the node at its address belongs to another cluster, " + other;
  }
  if (!status.why.empty()) {
    status.healthy = false;
    return status;
  }
  if (raft.role() != raft::Role::leader) { return status; }
  if (member.node == parts_->self.id()) {
    status.match_index = raft.durable_index();
    status.healthy = true;
    return status;
  }
  const auto views = raft.progress();
  if (const auto view = std::ranges::find(views, member.node, &raft::ProgressView::node); view != views.end()) {
    status.match_index = view->match_index;
    status.snapshot = view->snapshot;
    status.healthy = parts_->roster.is_heard(member.node);
  }
  return status;
}

Counters Node::counters() const {
  Counters counters = counters_;
  counters.requests_refused = parts_->writes.refused();
  counters.snapshots_installed = parts_->recovery.snapshots_installed();
  counters.packs.damaged = parts_->packing.healing().damaged();
  counters.packs.repaired = parts_->packing.healing().healed();
  counters.packs.compared = parts_->packing.comparison().compared();
  counters.packs.differing = parts_->packing.comparison().differing();
  counters.digests_compared = parts_->agreement.comparisons();
  counters.digests_differing = parts_->agreement.differing();
  counters.consensus.slow_disk_hand_overs = parts_->replica.slow_hand_overs().disk;
  counters.consensus.slow_link_hand_overs = parts_->replica.slow_hand_overs().link;
  if (parts_->replica.has_begun()) {
    counters.disk.writes = parts_->replica.disk_writes();
    counters.disk.write_us = parts_->replica.disk_write_us();
    counters.disk.write_us_p99 = parts_->replica.disk_write_us_p99();
  }
  counters.disk.log_bytes = disk_.log_bytes();
  const Scrubbed scrubbed = disk_.scrubbed();
  counters.disk.scrub_bytes = scrubbed.bytes;
  counters.disk.scrub_passes = scrubbed.passes;
  counters.old_reads_waited = parts_->fetching.pace.waited();
  counters.forwarded = parts_->writes.forwarded();
  counters.tables.topics = parts_->state.topics().live_count();
  counters.tables.removed_topics = parts_->state.topics().removed_count();
  counters.tables.forgotten_topics = parts_->state.topics().forgotten().count();
  counters.tables.removed_events = parts_->state.tables().removed_events.rows().size();
  counters.ids.apply = parts_->applier.peaks();
  counters.ids.in_memory = parts_->state.ids().index().size();
  counters.ids.memory_bytes = parts_->state.ids().index().memory_bytes();
  count_runs(parts_->state.ids().runs(), counters.ids);
  count_runs(parts_->state.shelf()->runs, counters.ids);
  counters.ids.forever = parts_->state.ids().forever().size();
  counters.ids.forever_bytes = parts_->state.ids().forever().bytes();
  counters.ids.forever_bytes_max = parts_->state.ids().forever().bytes_max();
  count_packs(parts_->state, disk_, counters.packs);
  counters.packs.built = parts_->packing.packer().packs_built();
  counters.packs.bytes_written = parts_->packing.packer().bytes_written();
  counters.packs.unpacked_bytes = parts_->packing.backlog().bytes();
  counters.packs.unpacked_bytes_max = parts_->packing.backlog().bytes_max();
  counters.packs.backpressure = backpressure();
  if (const std::uint64_t since_ms = parts_->state.packs().unerased_since_ms(); since_ms != 0) {
    const std::uint64_t now_ms = parts_->log_time.now(clock_.wall_ms(), clock_.steady_us());
    counters.packs.unerased_ms = now_ms - std::min(now_ms, since_ms);
  }
  counters.packs.unerased_ms = std::max(counters.packs.unerased_ms, parts_->packing.erasure().busy_ms());
  counters.packs.erase_within_ms = parts_->self.config().packs.erase_within_ms;
  counters.pending_requests = parts_->writes.pending();
  counters.pending_bytes = parts_->writes.pending_bytes();
  counters.waiters = parts_->reads.waiting();
  for (const auto& feature : parts_->features) { feature->add_counters(counters); }
  return counters;
}

}  // namespace weir::broker
