#include "tests/sim/workload/retrier.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kRetrierTimeoutMs = 2'000;
constexpr const char* kRetriedTopic = "retried";
/// Each batch has an event here, which keeps no key for long.
constexpr const char* kTallyTopic = "tally";
constexpr std::uint64_t kDefaultWindowMs = 300'000;
constexpr std::size_t kRecentRetries = 12;

}  // namespace

Retrier::Retrier(World& world, Dice dice)
    : world_(world),
      dice_(dice),
      window_(dice_.chance(1, 2) ? wire::Setting{} : wire::Setting::of(dice_.between(200, 5'000))),
      count_(wire::Setting::of(dice_.between(1, 12))) {}

void Retrier::start() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(10, 300) * kMillisecond, [this] {
    SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
    if (node.running() && node.ready() && world_.checkers->model.level() >= wire::Level::lasting_ids) {
      node.later(0, [this, &node] { act(node); });
    }
    start();
  });
}

void Retrier::act(SimNode& node) {
  const Model& model = world_.checkers->model;
  if (model.partition_count(kRetriedTopic) == 0 || model.partition_count(kTallyTopic) == 0) { return set_up(node); }
  const std::size_t kind = dice_.below(20);
  world_.history.note("retrier", node.place(), kind);
  if (sent_.empty() || kind < 9) {
    sent_.push_back(kind < 5 ? draw_replacing() : draw_batch());
    submit(node, sent_.back());
  } else if (kind < 11) {
    const wire::IdClaim cancellation{
        .topic = kRetriedTopic, .source = {}, .id = earlier()->name, .action = wire::ClaimAction::release};
    node.node().write(cancellation, kRetrierTimeoutMs, [](const wire::Outcome&) {});
  } else {
    submit(node, earlier());
  }
}

void Retrier::set_up(SimNode& node) {
  const wire::TopicChange retried{.topic = kRetriedTopic,
                                  .settings = {.age_ms = {}, .bytes = {}, .count = count_, .dedup_ms = window_}};
  const wire::TopicChange tally{
      .topic = kTallyTopic,
      .settings = {.age_ms = {}, .bytes = {}, .count = wire::Setting::of(1), .dedup_ms = wire::Setting::of(0)}};
  node.node().write(retried, kRetrierTimeoutMs, [](const wire::Outcome&) {});
  node.node().write(tally, kRetrierTimeoutMs, [](const wire::Outcome&) {});
}

std::shared_ptr<Retrier::Sent> Retrier::draw_replacing() {
  const std::string name = std::string(kDelayedIdPrefix) + "r" + std::to_string(++last_number_);
  const std::string due = broker::due_after(dice_.below(4'000));
  wire::EventView event{.topic = kRetriedTopic, .id = name, .key = dice_.chance(1, 2) ? "ann" : "bob", .body = name};
  event.headers.push_back({values::kReplaceMark, {}});
  wire::PublishBuilder builder;
  builder.add(broker::in_envelope(event, due));
  return std::make_shared<Sent>(Sent{.name = name, .bytes = builder.finish().value()});
}

/// Some of their delayed events have a key by which others replace them.
std::shared_ptr<Retrier::Sent> Retrier::draw_batch() {
  const std::string name = "delayed batch " + std::to_string(++last_number_);
  const std::string tally = "tally of " + name;
  const std::string due = broker::due_after(dice_.below(8'000));
  wire::PublishBuilder builder;
  builder.add({.topic = kTallyTopic, .body = tally});
  builder.add(broker::in_envelope({.topic = kRetriedTopic, .key = dice_.chance(1, 3) ? "ann" : "", .body = name}, due));
  builder.set_request_id(name);
  builder.expect(kTallyTopic, Offset{world_.checkers->model.next_offset(kTallyTopic)});
  return std::make_shared<Sent>(Sent{.name = name, .bytes = builder.finish().value(), .is_batch = true});
}

const std::shared_ptr<Retrier::Sent>& Retrier::earlier() {
  const std::size_t reach = dice_.chance(1, 2) ? kRecentRetries : sent_.size();
  return sent_[sent_.size() - 1 - dice_.below(std::min(reach, sent_.size()))];
}

/// Responses are checked in a later step, when the model has what their step committed.
void Retrier::submit(SimNode& node, const std::shared_ptr<Sent>& sent) {
  const bool is_batch_retry = sent->is_batch && sent->is_acked;
  node.node().write(broker::to_write_request(sent->bytes).value(), kRetrierTimeoutMs,
                    [this, sent, is_batch_retry](const wire::Outcome& outcome) {
                      sent->is_acked = sent->is_acked || std::holds_alternative<wire::Published>(outcome);
                      if (!is_batch_retry) { return; }
                      world_.timeline.after(0, [this, sent, outcome] { check_retry(*sent, outcome); });
                    });
}

void Retrier::check_retry(const Sent& batch, const wire::Outcome& outcome) {
  Verdict& verdict = world_.checkers->verdict;
  if (const auto* const published = std::get_if<wire::Published>(&outcome)) {
    ++world_.history.coverage.delayed_batch_retries;
    if (!std::ranges::all_of(published->results, &wire::EventResult::is_duplicate)) {
      verdict.fail("the retry of the " + batch.name + " is stored");
    }
    return;
  }
  const wire::Refused& refused = std::get<wire::Refused>(outcome);
  if (refused.kind == wire::RefusalKind::id_reuse ||
      (refused.kind == wire::RefusalKind::expectation_failed && must_hold_key(batch))) {
    verdict.fail("the retry of the " + batch.name + " is not recognised: " + refused.detail);
  }
}

/// What holds now has held when the retry was applied.
bool Retrier::must_hold_key(const Sent& batch) const {
  const Model& model = world_.checkers->model;
  const ModelDelayed& delayed = *std::ranges::find(model.schedule().all(), batch.name, &ModelDelayed::body);
  const auto is_retained = [&batch](const ModelEvent& event) {
    return event.topic == kRetriedTopic && event.body == batch.name && !event.trimmed_by;
  };
  const std::uint64_t window_ms = window_ == wire::Setting{} ? kDefaultWindowMs : window_.value;
  return model.schedule().waits(delayed) || model.time_ms() <= delayed.due_ms + window_ms ||
         std::ranges::any_of(model.events(), is_retained);
}

}  // namespace weir::sim
