// All checks that run during a simulation. One thread.
#pragma once

#include "tests/sim/checkers/bucket_checker.hpp"
#include "tests/sim/checkers/budget_checker.hpp"
#include "tests/sim/checkers/client_checker.hpp"
#include "tests/sim/checkers/clock_checker.hpp"
#include "tests/sim/checkers/eviction_checker.hpp"
#include "tests/sim/checkers/group_model.hpp"
#include "tests/sim/checkers/index_checker.hpp"
#include "tests/sim/checkers/live_checker.hpp"
#include "tests/sim/checkers/message_checker.hpp"
#include "tests/sim/checkers/model.hpp"
#include "tests/sim/checkers/pack_checker.hpp"
#include "tests/sim/checkers/raft_checker.hpp"
#include "tests/sim/checkers/read_checker.hpp"
#include "tests/sim/checkers/removal_checker.hpp"
#include "tests/sim/checkers/verdict.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class Checkers {
 public:
  explicit Checkers(World& world)
      : groups(verdict, world.history.coverage),
        intents(verdict),
        model(verdict, groups, intents, world.history.coverage),
        raft(world, verdict,
             [this, &world](const raft::Entry& entry) {
               world.history.coverage.digests_compared += entry.command == raft::Command::digest ? 1 : 0;
               world.history.coverage.token_entries += entry.command == raft::Command::token ? 1 : 0;
               model.apply(entry);
               bucket.committed();
               clocks.committed(entry, model.time_ms());
             }),
        messages(verdict),
        indexes(verdict),
        budgets(verdict),
        clocks(world, verdict),
        clients(world, verdict, model, raft),
        readers(verdict, model),
        live(verdict, model),
        removals(verdict, model, world.history.coverage),
        packs(verdict, model, world.history.coverage),
        evictions(world, verdict, model),
        bucket(world, verdict, model, raft, packs) {}

  void started(SimNode& node) {
    raft.started(node);
    clocks.started(node);
    live.started(node);
  }
  void given(const SimNode& node, const broker::DiskWrite& write) { raft.given(node, write); }
  void durable(const SimNode& node) { raft.durable(node); }
  void raft_event(const SimNode& node, const raft::Event& event) {
    raft.raft_event(node, event);
    const auto* changed = std::get_if<raft::RoleChanged>(&event);
    if (changed != nullptr && changed->role == raft::Role::leader) { bucket.elected(node); }
  }
  void sent(const SimNode& node, const wire::PeerMessage& message) {
    if (const auto* raft_message = std::get_if<raft::Message>(&message)) { messages.sent(node, *raft_message); }
  }
  /// Called before the request has its effect.
  void requested(SimNode& node, const BucketRequest& request, BucketFault fault) {
    bucket.request(node, request, fault);
    evictions.request(node, request, fault);
  }
  void ticked(SimNode& node) {
    raft.ticked(node);
    bucket.ticked(node);
    budgets.ticked(node);
  }
  /// Called after each event on this node. Commits first: answers and reads of the same event are compared with them.
  void after(SimNode& node) {
    raft.after(node);
    clients.after();
    groups.after();
    readers.after();
    packs.after(node);
    bucket.after(node);
    indexes.after(node);
    if (!node.running()) { return; }
    live.after(node);
    model.schedule().check(node.name(), node.node().state());
    model.check(node.name(), node.node().state());
  }

  Verdict verdict;
  GroupModel groups;
  IntentChecker intents;
  Model model;
  RaftChecker raft;
  MessageChecker messages;
  IndexChecker indexes;
  BudgetChecker budgets;
  ClockChecker clocks;
  ClientChecker clients;
  ReadChecker readers;
  LiveChecker live;
  RemovalChecker removals;
  PackChecker packs;
  EvictionChecker evictions;
  BucketChecker bucket;
};

}  // namespace weir::sim
