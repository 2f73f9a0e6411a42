#include "broker/core/node_parts.hpp"

#include <algorithm>
#include <utility>

#include "raft/check.hpp"

namespace weir::broker {

Node::Parts::Parts(Node& node, NodeConfig config, storage::Identity identity, raft::Recovered log, Disk& disk,
                   PeerNetwork& network, Clock& clock, Founding founding, NodeEvents events,
                   const FeatureList& feature_list)
    : self(std::move(config), std::move(identity), log),
      life(std::move(events), [&node](const std::string& why) { node.stopped(why); }),
      members(self),
      log_time(clock.jump_hold_ms()),
      turns([&node] { node.loop_.request_turn(); }, self.config().looks_per_turn),
      replica({.heartbeat_ms = self.config().heartbeat_ms,
               .disk_stall_timeout_ms = self.config().disk_stall_timeout_ms,
               .snapshot_piece_bytes = self.config().snapshot_piece_bytes},
              disk, network, clock, log_time, life, node.loop_, replica_hooks()),
      applier(state, self.config().entry_cache_bytes, self.config().looks_per_turn, replica, disk, life, node.loop_,
              applier_hooks(node)),
      checkpoints(disk, self.config().checkpoints, life, checkpoint_hooks(node)),
      roster(self, members, replica, state, network, clock, life),
      formation(self, members, roster, replica, network, clock, life,
                {.create_cluster = std::move(founding),
                 .founded = node.loop_.handler([&node](const wire::ConfigEntry& latest, raft::Recovered founded) {
                   node.joined(latest, std::move(founded));
                 })}),
      levels(self, members, roster, replica, state, log_time, clock, life),
      changes(self, members, roster, levels, replica, state, clock, life),
      agreement(self, members, roster, replica, applier, state, log_time, clock, life),
      trimming(self, state, checkpoints, replica, disk, clock, life),
      recovery(self, members, state, agreement, levels, applier, checkpoints, disk, life, std::move(log),
               {.started = node.loop_.handler([&node](wire::ConfigEntry latest, raft::Recovered read) {
                  node.joined(std::move(latest), std::move(read));
                }),
                .skipped = [&node](raft::Index reached,
                                   raft::Entry in_force) { node.skipped(reached, std::move(in_force)); }}),
      packing(for_packs(disk, network, clock)),
      fetching(*this, disk, clock),
      reads(self, members, state, replica, fetching.log, fetching.keys, turns, clock, life),
      writes(self, state, replica, levels, changes, roster, fetching.log, fetching.packs, packing.backlog(), log_time,
             network, disk, clock, life,
             {.dispatch = [this](WriteJob job) { serve(std::move(job)); },
              .why_unfit = [this] { return why_writes_refused(); }}),
      chores(*this, network, clock),
      backup(self, members, state, replica, agreement.digest(), disk, life),
      kernel(for_features(node, disk, network, clock)),
      tasks(node.loop_, [this] { return stage(); }) {
  log_time.watch(clock);  // it is believed as it is now
  for (const auto make : feature_list) { features.push_back(make(kernel)); }
  list_tasks(node, clock);
}

std::string Node::Parts::why_writes_refused() {
  if (agreement.digest().dispute()) { return agreement.dispute_text(); }
  return log_time.status().is_unset ? std::string(kClockUnset) : formation.other_clusters().why_writes_refused();
}

void Node::Parts::keep_as_others_would() {
  const PackLimits& own = self.config().packs;
  packing.proposals().pause_compaction(chores.settings.is_retention_paused());
  if (const auto ms = chores.settings.longest_ms("compact.tombstones", own.tombstones_ms)) {
    packing.proposals().keep_tombstones_for(*ms);
  }
  if (const auto ms = chores.settings.longest_ms("bucket.delete_after", own.bucket.delete_after_ms)) {
    packing.bucket().keep_objects_for(*ms);
  }
}

TaskList::Stage Node::Parts::stage() const {
  using enum TaskList::Stage;
  if (life.has_failed()) { return failed; }
  if (!replica.has_begun()) { return without_log; }
  return life.is_installing() ? installing : ready;
}

Packing::Uses Node::Parts::for_packs(Disk& disk, PeerNetwork& network, const Clock& clock) {
  return {.self = self,
          .life = life,
          .members = members,
          .log_time = log_time,
          .state = state,
          .turns = turns,
          .replica = replica,
          .checkpoints = checkpoints,
          .roster = roster,
          .trimming = trimming,
          .disk = disk,
          .network = network,
          .clock = clock,
          .room = [this] { return writes.room(); },
          .has_busy_publishers = [this] { return fetching.pace.is_busy(); },
          .wants_frames = [this] { return writes.cluster_backlog().wants_frames(); },
          .trimmed_to = [this](raft::Index index) { return chores.retention.erase_to(index); }};
}

Node::Parts::Fetching::Fetching(Parts& parts, Disk& disk, const Clock& clock)
    : pace(parts.self.config().packs.old_reads_bytes_per_s),
      packs(parts.state, disk, parts.packing.bucket(), parts.turns, parts.self.config().packs.cache_bytes,
            parts.packing.trouble()),
      log(parts.state, parts.applier.cache(), disk, packs, pace, parts.turns,
          [&parts](const storage::Error& error) {
            // While a snapshot is being installed, readers may ask for entries that the new log no longer has.
            if (!parts.life.is_installing()) { parts.life.fail(error); }
          }),
      keys(parts.state, log, disk, parts.turns, parts.self.config().packs.key_bytes),
      listings(parts.state, parts.log_time, clock, parts.turns, packs) {}

Node::Parts::Chores::Chores(Parts& parts, PeerNetwork& network, const Clock& clock)
    : readiness({.self = parts.self,
                 .members = parts.members,
                 .roster = parts.roster,
                 .replica = parts.replica,
                 .state = parts.state,
                 .network = network,
                 .life = parts.life,
                 .refuses_writes = [&parts] { return !parts.why_writes_refused().empty(); }}),
      settings(parts.self, parts.members, parts.roster, parts.life),
      retention(parts.self, settings, parts.state, parts.replica, parts.fetching.log, parts.fetching.packs,
                parts.packing.proposals(), parts.packing.sweeps(), parts.log_time, clock) {}

Kernel Node::Parts::for_features(Node& node, Disk& disk, PeerNetwork& network, const Clock& clock) {
  const auto write = [&node](WriteRequest request, std::uint32_t timeout_ms, OutcomeDone done) {
    node.write(std::move(request), timeout_ms, std::move(done));
  };
  return {
      .disk = disk,
      .network = network,
      .clock = clock,
      .self = self,
      .life = life,
      .members = members,
      .roster = roster,
      .settings = chores.settings,
      .changes = changes,
      .replica = replica,
      .log_time = log_time,
      .state = state,
      .agreement = agreement,
      .checkpoints = checkpoints,
      .trimming = trimming,
      .packing = packing,
      .backup = backup,
      .reading = {.state = state, .log = fetching.log, .packs = fetching.packs, .pace = fetching.pace, .turns = turns},
      .reads = reads,
      .listings = fetching.listings,
      .writes = writes,
      .write = write,
      .loop = node.loop_};
}

void Node::Parts::serve(WriteJob job) {
  const bool is_served = std::ranges::any_of(features, [&job](const auto& feature) { return feature->serve(job); });
  WEIR_CHECK(is_served);
}

Replica::Hooks Node::Parts::replica_hooks() {
  return {
      .may_send = [this](const raft::Message& message) { return may_send(roster.table(), roster.local(), message); },
      .stamp = [this](raft::Message& message) { agreement.stamp(message); },
      .before_install = [this](std::move_only_function<void()> install) { checkpoints.when_idle(std::move(install)); },
      .installing =
          [this](const raft::Snapshot& snapshot) {
            tasks.install();
            recovery.installing(snapshot);
          },
      .installed = [this] { recovery.installed(); },
      .has_waiting_clients = [this] { return reads.has_waiting_clients() || writes.pending() > 0; }};
}

Applier::Hooks Node::Parts::applier_hooks(Node& node) {
  return {.applied = [&node](const DecodedEntry& entry, Applied& applied) { node.applied(entry, applied); },
          .settled = [&node] { node.run_applied(); },
          .stalled =
              [this, &node] {
                // The other members can apply new entries in the meantime.
                replica.transfer_leadership();
                node.loop_.request_settle();
              },
          .pack_trouble = [this](const PackError& failure) { packing.trouble(Blocks::node)(failure); }};
}

Checkpoints::Hooks Node::Parts::checkpoint_hooks(Node& node) {
  return {.saved =
              [this, &node] {
                ++node.counters_.checkpoints_saved;
                trimming.trim();
              },
          .ids_bytes = [this] { return state.ids().index().memory_bytes(); },
          .ids_moved = node.loop_.handler([this](storage::IdRuns runs) {
            state.take_id_runs(std::move(runs));
            applier.go_on();
          }),
          .in_turns = [this](Turns::Step step) { turns.begin(std::move(step)); }};
}

}  // namespace weir::broker
