#include "tests/sim/workload/remover.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/core/names/internal_topics.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/kafka_write.hpp"
#include "tests/sim/workload/key_clients.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kRemovalTimeoutMs = 2'000;
/// Long enough for a purge to end between two faults.
constexpr std::uint32_t kPurgeTimeoutMs = 10'000;

}  // namespace

Remover::Remover(World& world, Dice dice)
    : world_(world), dice_(dice), pause_max_ms_(dice_.chance(1, 2) ? 100 : 600), purges_(dice_.chance(1, 2)) {}

void Remover::start() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(5, pause_max_ms_) * kMillisecond, [this] {
    start();
    if (world_.checkers->model.events().empty()) { return; }
    if (purges_ && dice_.chance(pause_max_ms_, 8'000)) { purge(); }
    const ModelEvent& target = draw_target();
    last_target_ = target.position;
    if (!broker::is_internal(target.topic)) { plan(draw_job(target)); }
  });
}

/// Workers and readers are busy with recent events, and old ones lie in packs.
const ModelEvent& Remover::draw_target() {
  const Model& model = world_.checkers->model;
  const std::vector<ModelEvent>& events = model.events();
  if (last_target_ != 0 && dice_.chance(1, 10)) { return events[last_target_ - 1]; }
  if (!model.keys().empty() && dice_.chance(1, 3)) {
    const auto key = std::next(model.keys().begin(), static_cast<std::ptrdiff_t>(dice_.below(model.keys().size())));
    const std::vector<std::uint64_t>& positions = key->second;
    if (!positions.empty()) {
      return events[positions[positions.size() - 1 - dice_.below(std::min<std::size_t>(positions.size(), 3))] - 1];
    }
  }
  const std::size_t reach = dice_.chance(1, 2) ? 30 : dice_.chance(1, 2) ? 500 : SIZE_MAX;
  return events[events.size() - 1 - dice_.below(std::min(reach, events.size()))];
}

Remover::JobPtr Remover::draw_job(const ModelEvent& target) {
  broker::RemovalQuery::ByOffset at{.offset = Offset{target.offset}, .partition = partition_in(target.topic)};
  const bool guesses = dice_.chance(1, 20);
  if (guesses) { at = {.offset = Offset{target.offset + dice_.below(50)}, .partition = dice_.between(0, 2)}; }
  const Removal removal{.query = {.topic = std::string(topic_in(target.topic)), .events = at},
                        .target = guesses ? 0 : target.position,
                        .begun_at = world_.checkers->model.applied_index()};
  auto job = std::make_shared<Job>(removal, dice_.chance(1, 8));
  // A key of a busy topic has a sixth of its events.
  if (!guesses && !target.key.empty() && dice_.chance(1, target.topic.starts_with("k/") ? 2 : 12)) {
    broker::RemovalQuery::ByKey by_key{.key = target.key};
    if (dice_.chance(2, 3)) { by_key.events_max = dice_.between(1, 30); }
    if (dice_.chance(1, 2)) { by_key.scan_max = dice_.between(10, 300); }
    job->query.events = std::move(by_key);
  }
  return job;
}

void Remover::at_some_node(std::uint32_t delay_ms, std::function<void(SimNode&)> task) {
  if (SimNode* const node = draw_ready_node(world_, dice_)) {
    node->later(delay_ms * kMillisecond, [node, task = std::move(task)] { task(*node); });
  }
}

void Remover::plan(const JobPtr& job) {
  at_some_node(0, [this, job](SimNode& node) {
    job->asked_at = world_.checkers->model.applied_index();
    node.node().plan_removal(job->query, kRemovalTimeoutMs, [this, job](broker::PlannedRemoval plan) {
      // In a later step, when the model has what this one has committed.
      world_.timeline.after(0, [this, job, plan = std::move(plan)] { planned(job, plan); });
    });
  });
}

void Remover::planned(const JobPtr& job, const broker::PlannedRemoval& plan) {
  world_.history.note("removal", job->target, plan ? plan->change.removal.events.size() + 1 : 0);
  if (!plan) { return world_.checkers->removals.refused(*job, plan.error()); }
  world_.checkers->removals.planned(*job, *plan);
  if (job->is_dry_run || plan->change.removal.events.empty()) { return next_page(job, *plan); }
  const bool may_be_overtaken = job->query.topic == kLateKeysTopic && !plan->change.removal.checks_keys;
  may_be_overtaken&& dice_.chance(pause_max_ms_, 3'000) ? overtake(job, *plan) : write(job, *plan);
}

void Remover::overtake(const JobPtr& job, const broker::RemovalPlan& plan) {
  at_some_node(0, [this, job, plan](SimNode& node) {
    node.node().write(
        wire::TopicChange{.topic = job->query.topic, .settings = kCompacted}, kRemovalTimeoutMs,
        [this, job, plan](const wire::Outcome&) { world_.timeline.after(0, [this, job, plan] { write(job, plan); }); });
  });
}

void Remover::write(const JobPtr& job, const broker::RemovalPlan& plan) {
  at_some_node(dice_.chance(1, 8) ? dice_.between(1, 3'000) : 0, [this, job, plan](SimNode& node) {
    node.node().write(plan.change, kRemovalTimeoutMs, [this, job, plan](wire::Outcome outcome) {
      world_.timeline.after(0, [this, job, plan, outcome = std::move(outcome)] {
        world_.checkers->removals.written(plan.change, outcome);
        if (std::holds_alternative<wire::TopicChanged>(outcome)) { next_page(job, plan); }
      });
    });
  });
}

void Remover::next_page(const JobPtr& job, const broker::RemovalPlan& plan) {
  if (!plan.next || world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  std::get<broker::RemovalQuery::ByKey>(job->query.events).rest = plan.next;
  this->plan(job);
}

/// Only the disk of the node that responds is examined: the others may have been replaced since they reported.
void Remover::purge() {
  for (const auto& each : world_.nodes) {
    SimNode& node = *each;
    if (!node.running() || node.raft_status().role != raft::Role::leader) { continue; }
    node.later(0, [this, &node] {
      node.node().purge({}, kPurgeTimeoutMs, [this, &node](const auto& purged) {
        if (!purged || std::ranges::count(purged->erased, node.name()) == 0) { return; }
        node.later(0, [this, &node, index = purged->index] {
          world_.checkers->packs.erased(node.name(), node.image(), world_.checkers->removals.purged(index));
        });
      });
    });
  }
}

}  // namespace weir::sim
