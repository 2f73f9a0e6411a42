#include "tests/sim/wrong_clocks.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/sim/workload/kafka_write.hpp"

namespace weir::sim {
namespace {

// A node's steady clock runs at half to twice the true speed, and its grace with it.
constexpr std::uint64_t kGraceUsMin = kSimJumpHoldMs * kMillisecond / 2;
constexpr std::uint64_t kGraceUsMax = kSimJumpHoldMs * kMillisecond * 2;
/// Longer than the wrong boots and the watch that follows them.
constexpr std::uint64_t kWrongClocksKeptMs = 70'000;
/// For an election, and a few looks of the leader.
constexpr std::uint64_t kDeletionUsMax = 10 * kSecond;
constexpr std::int64_t kWrongHourMs = 3'600'000;
constexpr std::int64_t kWrongMonthMs = kWrongHourMs * 24 * 30;
/// 0 stands for a clock that is not set.
constexpr std::array<std::int64_t, 6> kBootErrorsMs{10 * kWrongHourMs / 60, 2 * kWrongHourMs, kWrongMonthMs,
                                                    12 * kWrongMonthMs,     -kWrongMonthMs,   0};
constexpr const char* kIdleGroup = "idle";
constexpr const char* kDelayedTopic = "later";
constexpr const char* kTimedTopic = "timed";

void keep_briefly(broker::NodeConfig& config) {
  config.retention.age_ms = kWrongClocksKeptMs;
}

}  // namespace

WrongClocks::WrongClocks(const Settings& settings)
    : dice_(settings.seed ^ kWallStartMs), script_(settings, dice_.chance(1, 3) ? 1 : 3, keep_briefly) {
  model().set_default_limits({.age_ms = kWrongClocksKeptMs});
}

std::string WrongClocks::run() {
  const Verdict& verdict = script_.world.checkers->verdict;
  for (const auto chapter :
       {&WrongClocks::store, &WrongClocks::boot_wrong, &WrongClocks::live_with_lead, &WrongClocks::stay_off_for_a_month,
        &WrongClocks::age_as_usual, &WrongClocks::correct_and_restart}) {
    if (verdict.holds()) { (this->*chapter)(); }
  }
  return verdict.holds() ? "" : verdict.violation() + "; with wrong clocks at the boots of" + boots_;
}

bool WrongClocks::write(const broker::WriteRequest& request) {
  const auto is_done = std::make_shared<bool>(false);
  SimNode& leader = script_.leader();
  leader.later(0, [&leader, request, is_done] {
    leader.node().write(request, 1'000, [is_done](const wire::Outcome& outcome) {
      *is_done = !std::holds_alternative<wire::Refused>(outcome);
    });
  });
  return script_.run_until([&is_done] { return *is_done; });
}

bool WrongClocks::prepare() {
  wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
  change.settings.dedup_ms = {.kind = wire::Setting::Kind::value, .value = kWrongClocksKeptMs};
  const std::string due = broker::due_after(kWrongHourMs);
  wire::PublishBuilder builder;
  builder.add(broker::in_envelope({.topic = kDelayedTopic, .body = "late"}, due));
  return write(change) && write(broker::to_write_request(builder.finish().value()).value());
}

bool WrongClocks::is_delivered() const {
  return model().schedule().count_of(kDelayedTopic) == 0;
}

void WrongClocks::store() {
  const bool is_raised = script_.run_until([this] { return model().level() == wire::kLevelKnown; });
  const std::string id = next_id();
  if (!is_raised || !prepare() || script_.ask(script_.leader(), id, id) != "stored 0") {
    return fail("the first event is not stored");
  }
  const auto is_committed = std::make_shared<bool>(false);
  write_checked(script_.world, script_.leader(),
                {.action = wire::KafkaAction::commit, .name = kIdleGroup, .offsets = {{"t", Offset{1}}}},
                [is_committed](const wire::Outcome& outcome) {
                  *is_committed = std::holds_alternative<wire::KafkaChanged>(outcome);
                });
  if (!script_.run_until([&is_committed] { return *is_committed; })) { fail("the offset is not committed"); }
}

std::vector<SimNode*> WrongClocks::draw_machines() {
  const std::size_t count = script_.world.nodes.size();
  const std::size_t first = dice_.below(count);
  std::vector<SimNode*> machines(dice_.chance(1, 2) ? count : 1 + dice_.below(count));
  for (std::size_t i = 0; i < machines.size(); ++i) { machines[i] = &script_.node((first + i) % count); }
  return machines;
}

/// Each is shorter than the grace. Together they may be longer.
void WrongClocks::boot_once(const std::vector<SimNode*>& machines) {
  const std::int64_t error_ms = kBootErrorsMs[dice_.below(kBootErrorsMs.size())];
  for (SimNode* const machine : machines) {
    machine->crash();
    error_ms == 0 ? machine->clock().unset() : machine->clock().set_glitch(error_ms);
    boots_ += " " + machine->name() + "=" + (error_ms == 0 ? "unset" : std::to_string(error_ms) + "ms");
  }
  for (SimNode* const machine : machines) { machine->start(); }
  script_.run_for(dice_.between(1'000, 2'500) * kMillisecond);
  const std::string id = next_id();
  const Answer answer = script_.publish(*machines.front(), id, id);
  script_.run_for(1'500 * kMillisecond);
  if (error_ms == 0 && machines.size() == script_.world.nodes.size() && *answer != "refused") {
    fail("an event is taken although no clock is set");
  }
}

void WrongClocks::boot_wrong() {
  const std::vector<SimNode*> machines = draw_machines();
  const std::uint64_t began_us = now_us();
  for (std::uint32_t left = dice_.between(1, 4); left > 0; --left) { boot_once(machines); }
  // For a member that keeps running, the majority's clocks have made one leap, with one grace.
  const bool is_believed = machines.size() == 2 && now_us() - began_us + kSecond > kSimJumpHoldMs * kMillisecond;
  for (SimNode* const machine : machines) { machine->clock().set_glitch(0); }
  if (dice_.chance(1, 2)) { script_.crash_and_start(script_.leader()); }
  if (script_.run_until([this] { return is_any_gone(); }, (kSimJumpHoldMs * kMillisecond) + (3 * kSecond))) {
    fail(std::string("clocks that were corrected within the grace have deleted ") +
         (is_group_gone() ? "the offsets of a group" : "events"));
  }
  if (retry_first() != "duplicate 0") { fail("clocks that were corrected within the grace have ended an id"); }
  if (is_delivered() && !is_believed) { fail("clocks that were corrected within the grace have ended a delay"); }
}

/// Log time passes a time of day that is a month away, at almost the pace of the leader's steady clock.
void WrongClocks::live_with_lead() {
  if (model().time_ms() < kWallStartMs + (kWrongMonthMs / 2)) { return; }
  const auto schedule = [this](const char* body) {
    const std::string due = broker::due_at(model().time_ms() + 1);
    wire::PublishBuilder builder;
    builder.add(broker::in_envelope({.topic = kTimedTopic, .body = body}, due));
    return write(broker::to_write_request(builder.finish().value()).value());
  };
  SimNode& leader = script_.leader();
  if (!schedule("first")) { return fail("no event is scheduled during a lead"); }
  const std::uint64_t from_ms = model().time_ms();
  const std::uint64_t from_us = leader.clock().steady_us();
  script_.run_for(2 * kSecond);
  const std::uint64_t passed_ms = (leader.clock().steady_us() - from_us) / kMillisecond;
  if (!schedule("second")) { return fail("no event is scheduled during a lead"); }
  if (model().schedule().count_of(kTimedTopic) != 2) { return fail("a lead has brought a time of day forward"); }
  if (4 * (model().time_ms() - from_ms) < 3 * passed_ms) { fail("a long lead slows log time down"); }
}

void WrongClocks::stay_off_for_a_month() {
  const std::uint64_t true_ms = kWallStartMs + (now_us() / kMillisecond);
  const auto lead_ms = static_cast<std::int64_t>(std::max(model().time_ms(), true_ms) - true_ms);
  for (const auto& node : script_.world.nodes) { node->crash(); }
  for (const auto& node : script_.world.nodes) {
    node->clock().suspend_until(lead_ms + kWrongMonthMs);
    node->start();
  }
  if (script_.run_until([this] { return is_any_gone(); }, kGraceUsMin)) {
    return fail("something is deleted within the grace after a start");
  }
  const auto is_all_gone = [this] {
    return std::cmp_equal(events_gone(), std::ranges::count(model().events(), "t", &ModelEvent::topic)) &&
           is_group_gone() && is_delivered() && model().schedule().count_of(kTimedTopic) == 0;
  };
  if (!script_.run_until(is_all_gone, kGraceUsMax - kGraceUsMin + kDeletionUsMax)) {
    fail("what is a month old outlasts the grace");
  }
  if (!retry_first().starts_with("stored")) { fail("an id that is a month old outlasts the grace"); }
}

void WrongClocks::age_as_usual() {
  const std::string id = next_id();
  if (!script_.ask(script_.leader(), id, id).starts_with("stored")) {
    return fail("no event is stored after the month");
  }
  const auto is_gone = [this] { return model().events().back().removed_by.has_value(); };
  if (script_.run_until(is_gone, (kWrongClocksKeptMs * kMillisecond) - (2 * kSecond))) {
    return fail("right clocks have deleted an event early");
  }
  if (!script_.run_until(is_gone, kDeletionUsMax)) { fail("right clocks do not delete an event on time"); }
}

/// All clocks turn out to be behind. Before or after log time follows their correction, every node forgets it.
void WrongClocks::correct_and_restart() {
  const std::string id = next_id();
  if (!script_.ask(script_.leader(), id, id).starts_with("stored")) { return fail("the last event is not stored"); }
  for (const auto& node : script_.world.nodes) { node->clock().set_glitch(kWrongMonthMs); }
  const std::uint64_t leapt_ms = model().time_ms() + (kWrongMonthMs / 2);
  const std::uint64_t running_us = dice_.chance(1, 2) ? kGraceUsMax + kSecond : 4 * kSecond;
  static_cast<void>(script_.run_until([&] { return model().time_ms() > leapt_ms; }, running_us));
  for (const auto& node : script_.world.nodes) { node->crash(); }
  for (const auto& node : script_.world.nodes) { node->start(); }
  const auto is_gone = [this] { return model().events().back().removed_by.has_value(); };
  if (script_.run_until(is_gone, (kSimJumpHoldMs * kMillisecond) + (3 * kSecond))) {
    return fail("a restart has made a leap count as age");
  }
  if (!script_.ask(script_.leader(), id, id).starts_with("duplicate")) { return fail("a leap has ended an id"); }
  if (!script_.run_until(is_gone, kWrongClocksKeptMs * kMillisecond)) { fail("a leap keeps an event beyond its time"); }
}

std::size_t WrongClocks::events_gone() const {
  const auto is_gone = [](const ModelEvent& event) { return event.topic == "t" && event.removed_by.has_value(); };
  return static_cast<std::size_t>(std::ranges::count_if(model().events(), is_gone));
}

bool WrongClocks::is_group_gone() const {
  return std::ranges::any_of(script_.world.nodes, [this](const auto& node) {
    const auto& state = node->node().state();
    return state.applied_index() == model().applied_index() && state.kafka().groups.find(kIdleGroup) == nullptr;
  });
}

}  // namespace weir::sim
