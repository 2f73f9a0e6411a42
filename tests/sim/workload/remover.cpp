#include "tests/sim/workload/remover.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/core/features/removal/removal.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/kafka_write.hpp"
#include "tests/sim/workload/key_clients.hpp"
#include "tests/sim/workload/request.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kRemovalTimeoutMs = 2'000;
/// Long enough for a purge to end between two faults.
constexpr std::uint32_t kPurgeTimeoutMs = 10'000;
constexpr std::size_t kPeople = 8;
/// One key whose events all have a ttl: the removal of its latest one must pass the timer on.
constexpr std::string_view kHeartbeatTopic = "e/heartbeats";
static_assert(kHeartbeatTopic.starts_with(kEndingPrefix));

[[nodiscard]] bool has_heartbeats(const World& world) {
  return world.features.has(Feature::endings) && world.checkers->model.level() >= wire::Level::selected_removals;
}

}  // namespace

Remover::Remover(World& world, Dice dice)
    : world_(world), dice_(dice), pause_max_ms_(dice_.chance(1, 2) ? 100 : 600), purges_(dice_.chance(1, 2)) {}

void Remover::start() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(5, pause_max_ms_) * kMillisecond, [this] {
    start();
    if (world_.checkers->model.events().empty()) { return; }
    if (purges_ && dice_.chance(pause_max_ms_, 8'000)) { purge(); }
    publish();
    if (dice_.chance(1, 3)) { replay(); }
    const ModelEvent& target = draw_target();
    last_target_ = target.position;
    if (!broker::is_internal(target.topic)) { plan(draw_job(target)); }
  });
}

/// The workers' group reads these topics.
void Remover::publish() {
  wire::PublishBuilder builder;
  for (std::size_t left = dice_.between(1, 3); left > 0; --left) {
    const std::string body = "said " + std::to_string(++published_);
    const std::string source = "user" + std::to_string(dice_.below(kPeople));
    const std::string subject = "user" + std::to_string(dice_.below(kPeople));
    const wire::EventView event{.topic = dice_.chance(1, 2) ? "people" : "a/people",
                                .source = source,
                                .key = key_for(body),
                                .headers = {{kSubjectHeader, subject}},
                                .body = body};
    const std::string due = broker::due_after(dice_.below(2'000));
    builder.add(world_.features.has(Feature::delays) && dice_.chance(1, 3) ? broker::in_envelope(event, due) : event);
  }
  if (has_heartbeats(world_)) {
    const std::string body = "beat " + std::to_string(++published_);
    builder.add({.topic = kHeartbeatTopic, .key = "ann", .headers = {{values::kTtlMark, "1500"}}, .body = body});
  }
  at_some_node(0, [request = broker::to_write_request(builder.finish().value()).value()](SimNode& node) {
    node.node().write(request, kRemovalTimeoutMs, [](const wire::Outcome& /*outcome*/) {});
  });
}

/// As POST /v1/groups/{group}/replay does, for a group whose workers never come.
void Remover::replay() {
  at_some_node(0, [this](SimNode& node) {
    if (node.node().state().level() < wire::kLevelServed) { return; }
    const Offset last_removal = broker::last_removal(node.node().state());
    const broker::ReadState newest{.after = node.node().state().last_position(),
                                   .direction = broker::Direction::backward};
    node.node().read(broker::selector_of({kDeadTopic}), newest, {.events_max = 2},
                     [this, last_removal](const auto& letters) {
                       if (!letters || letters->events.empty()) { return; }
                       const std::string topic = broker::replay_topic("absent");
                       wire::PublishBuilder builder;
                       for (const broker::ReadEvent& letter : letters->events) {
                         const std::string id = std::to_string(letter.position.value);
                         wire::EventView copy = letter.view();
                         copy.topic = topic;
                         copy.id = id;
                         builder.add(copy);
                       }
                       builder.expect(broker::kLastRemovalName, last_removal);
                       const auto request = broker::to_write_request(builder.finish().value()).value();
                       at_some_node(dice_.between(0, 300), [request](SimNode& writer) {
                         writer.node().write(request, kRemovalTimeoutMs, [](const wire::Outcome& /*outcome*/) {});
                       });
                     });
  });
}

/// Workers and readers are busy with recent events, and old ones lie in packs.
const ModelEvent& Remover::draw_target() {
  const Model& model = world_.checkers->model;
  const std::vector<ModelEvent>& events = model.events();
  if (last_target_ != 0 && dice_.chance(1, 10)) { return events[last_target_ - 1]; }
  if (has_heartbeats(world_) && dice_.chance(1, 5)) {
    const auto recent = events | std::views::reverse | std::views::take(500);
    const auto beat = std::ranges::find(recent, kHeartbeatTopic, &ModelEvent::topic);
    if (beat != recent.end()) { return *beat; }
  }
  if (const std::uint64_t letters = model.next_offset(kDeadTopic); letters > 0 && dice_.chance(1, 8)) {
    return events[model.event_at(kDeadTopic, Offset{letters - 1})->original - 1];
  }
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
  const Model& model = world_.checkers->model;
  auto job = std::make_shared<Removal>(
      Removal{.query = {.topic = std::string(topic_in(target.topic)), .events = at, .is_dry_run = dice_.chance(1, 8)},
              .target = guesses ? 0 : target.position,
              .begun_at = model.applied_index(),
              .reaches_copies = model.level() >= wire::Level::selected_removals});
  // A key of a busy topic has a sixth of its events.
  const bool by_key = !target.key.empty() && dice_.chance(1, target.topic.starts_with("k/") ? 2 : 12);
  if (!guesses && (by_key || (!target.subject.empty() && dice_.chance(3, 4)))) { draw_filter(job->query, target); }
  if (dice_.chance(2, 3)) { job->query.events_max = dice_.between(1, 30); }
  if (dice_.chance(1, 2)) { job->query.scan_max = dice_.between(10, 300); }
  return job;
}

void Remover::draw_filter(broker::RemovalQuery& query, const ModelEvent& target) {
  broker::EventFilter filter;
  if (!target.source.empty() && dice_.chance(1, 2)) { filter.sources = {target.source, "nobody"}; }
  if (!target.subject.empty() && (filter.is_empty() || dice_.chance(1, 4))) {
    filter.headers[std::string(kSubjectHeader)] = {target.subject};
  }
  if (!filter.is_empty() && dice_.chance(1, 2)) { query.topic = dice_.chance(1, 2) ? "**" : "a/*"; }
  if (!target.key.empty() && (filter.is_empty() || dice_.chance(1, 4))) { filter.keys = {target.key}; }
  if (target.topic.starts_with("k/") && dice_.chance(1, 4)) {
    query.topic = "k/*";
    filter.keys.insert(target.key + 'k');
  }
  query.events = std::move(filter);
}

void Remover::at_some_node(std::uint32_t delay_ms, std::function<void(SimNode&)> task) {
  if (SimNode* const node = draw_ready_node(world_, dice_)) {
    node->later(delay_ms * kMillisecond, [node, task = std::move(task)] { task(*node); });
  }
}

void Remover::plan(const JobPtr& job) {
  at_some_node(0, [this, job](SimNode& node) {
    job->asked_at = world_.checkers->model.applied_index();
    node.node().feature<broker::Removal>().plan(
        job->query, kRemovalTimeoutMs, [this, job](broker::PlannedRemoval plan) {
          // In a later step, when the model has what this one has committed.
          world_.timeline.after(0, [this, job, plan = std::move(plan)] { planned(job, plan); });
        });
  });
}

void Remover::planned(const JobPtr& job, const broker::PlannedRemoval& plan) {
  world_.history.note("removal", job->target, plan ? plan->change.removal.events.size() + 1 : 0);
  if (!plan) { return world_.checkers->removals.refused(*job, plan.error()); }
  world_.checkers->removals.planned(*job, *plan);
  if (job->query.is_dry_run || !plan->needs_write()) { return next_page(job, plan->next); }
  const bool may_be_overtaken = job->query.topic == kLateKeysTopic && !plan->change.removal.events.empty();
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
        const auto* const changed = std::get_if<wire::TopicChanged>(&outcome);
        if (changed != nullptr) { next_page(job, plan.rest_after(*changed)); }
      });
    });
  });
}

void Remover::next_page(const JobPtr& job, const std::optional<broker::RemovalCursor>& rest) {
  if (!rest || world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  job->query.rest = rest;
  plan(job);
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
