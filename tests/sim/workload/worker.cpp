#include "tests/sim/workload/worker.hpp"

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

/// Low, so that events die although most workers are well.
constexpr std::uint32_t kDeliveriesMax = 2;
/// Few, so that workers compete for lanes and keys share them.
constexpr std::uint32_t kLanesDrawnMax = 8;

/// A batch of the commit and an event without an id.
[[nodiscard]] broker::WriteRequest with_result(const wire::GroupChange& commit) {
  const std::string body = "L" + std::to_string(commit.lease) + " to " + std::to_string(commit.to.value);
  wire::PublishBuilder builder;
  builder.add({.topic = kResultsTopic, .body = body});
  builder.commit({.group = commit.group, .lease = commit.lease, .position = commit.to});
  return broker::to_write_request(builder.finish().value()).value();
}

}  // namespace

Worker::Worker(World& world, Dice dice)
    : world_(world),
      dice_(dice),
      call_(world, {.broken = [this] { go_on(dice_.between(5, 100)); },
                    .text = [this] { return "a worker with lease L" + std::to_string(held_.lease); }}),
      wants_order_(dice_.chance(1, 4)) {}

void Worker::go_on(std::uint64_t delay_ms) {
  world_.timeline.after(delay_ms * kMillisecond, [this] { attempt(); });
}

void Worker::attempt() {
  if (retired_) { return; }
  SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
  if (!node.running() || !node.ready()) { return go_on(dice_.between(5, 50)); }
  const std::uint64_t number = call_.begin(node, dice_.between(200, 3'000));
  node.later(dice_.between(0, 500), [this, &node, number] {
    if (call_.is_latest(number)) { send(node, draw(node)); }
  });
}

void Worker::send(SimNode& node, const wire::GroupChange& change) {
  world_.history.note("worker", static_cast<std::uint64_t>(change.action), change.lease, change.to.value);
  const bool has_result = change.action == wire::GroupAction::commit && held_.has_results;
  node.node().write(has_result ? with_result(change) : broker::WriteRequest(change), call_.timeout_ms(),
                    [this, number = call_.number(), change, has_result](const wire::Outcome& outcome) {
                      GroupModel& groups = world_.checkers->groups;
                      has_result ? groups.told_of_result(change, outcome) : groups.told(change, outcome);
                      answered(number, change, outcome);
                    });
}

wire::GroupChange Worker::draw(SimNode& node) {
  if (held_.lease != 0) { return draw_for_lease(); }
  const broker::LocalState& state = node.node().state();
  const broker::Group* const group = state.groups().find(kWorkersGroup);
  if (group == nullptr) {
    // These match the dead letters, which the group must leave out, and not the results.
    return {
        .group = kWorkersGroup, .action = wire::GroupAction::create, .patterns = {"*", "a/*", "c/**", "e/*", "k/*"}};
  }
  if (auto put = draw_put(*group, state)) { return *std::move(put); }
  if (!want_) { want_ = draw_want(); }
  return *want_;
}

std::optional<wire::GroupChange> Worker::draw_put(const broker::Group& group, const broker::LocalState& state) {
  wire::GroupChange put{.group = kWorkersGroup, .action = wire::GroupAction::put};
  if (group.dead_letters.max_deliveries == 0 && dice_.chance(1, 4)) {
    put.dead_letters = wire::DeadLetters{.max_deliveries = kDeliveriesMax, .topic = kDeadTopic};
    return put;
  }
  const bool knows_order = state.level() >= wire::Level::dispatch;
  const bool orders = knows_order && misbehaves(wants_order_ && !group.is_ordered() ? 2 : 150);
  if (!orders && !misbehaves(80)) { return std::nullopt; }
  if (orders && group.is_ordered() && dice_.chance(1, 4)) {
    put.order = wire::GroupOrder{};
  } else if (orders) {
    put.order = wire::GroupOrder{.by = dice_.chance(2, 3) ? wire::OrderBy::key : wire::OrderBy::topic,
                                 .lanes = dice_.between(1, kLanesDrawnMax)};
  }
  if (orders && dice_.chance(1, 4)) { return put; }
  // Near the end of the log, lanes are short, and a claim gets several.
  const std::uint64_t near = dice_.chance(1, 2) ? group.committed().value : state.last_position().value;
  put.start = wire::GroupStart::position;
  put.to = Position{near - std::min<std::uint64_t>(near, dice_.below(20))};
  if (state.dates_losses() && put.to < state.last_position() && dice_.chance(1, 2)) {
    // The cursor of a reader that has just begun.
    put.known_losses = {.to = state.last_position(), .as_of = state.topics().last_loss()};
  }
  return put;
}

wire::GroupChange Worker::draw_want() {
  const std::uint32_t events_max = is_healed_ ? wire::kClaimEventsMax : dice_.chance(1, 8) ? 40 : 6;
  return {.group = kWorkersGroup,
          .action = wire::GroupAction::want,
          .lease_ms = is_healed_ ? 5'000U : dice_.between(100, 2'000),
          .claim_id = dice_.number() | 1U,
          .want = {.events_max = is_healed_ ? events_max : dice_.between(1, events_max),
                   .bytes_max = misbehaves(5) ? dice_.between(1, 200) : 1U << 20U,
                   .wait_ms = dice_.chance(1, 3) ? 0 : dice_.between(1, 500)}};
}

wire::GroupChange Worker::draw_for_lease() {
  if (misbehaves(8)) {
    return {.group = kWorkersGroup,
            .action = wire::GroupAction::renew,
            .lease_ms = dice_.between(100, 2'000),
            .lease = held_.lease};
  }
  if (misbehaves(6)) {
    return {.group = kWorkersGroup,
            .action = wire::GroupAction::nack,
            .lease = held_.lease,
            .delay_ms = dice_.chance(1, 2) ? 0 : dice_.between(1, 1'000),
            .delivered = dice_.chance(1, 3) ? wire::Delivered::uncounted : wire::Delivered::counted};
  }
  const std::vector<std::uint64_t>& events = world_.checkers->groups.events_of(held_.lease);
  const std::span left(std::ranges::upper_bound(events, held_.done_to), events.end());
  const std::uint64_t to = !left.empty() && misbehaves(3) ? left[dice_.below(left.size())] : held_.to;
  return {.group = kWorkersGroup, .action = wire::GroupAction::commit, .to = Position{to}, .lease = held_.lease};
}

void Worker::answered(std::uint64_t number, const wire::GroupChange& asked, const wire::Outcome& outcome) {
  if (!call_.open(number)) { return world_.checkers->verdict.fail("a worker is answered twice"); }
  call_.end();
  Coverage& coverage = world_.history.coverage;
  const auto* changed = std::get_if<wire::GroupChanged>(&outcome);
  const auto* refused = std::get_if<wire::Refused>(&outcome);
  world_.history.note("work", changed != nullptr ? changed->lease : 0,
                      refused != nullptr ? static_cast<std::uint64_t>(refused->kind) : 0);
  const bool hurries = is_healed_ && held_.is_redelivery;
  if (misbehaves(8)) {
    // The response is lost.
  } else if (changed != nullptr && changed->handed_out) {
    return claimed(asked, *changed);
  } else if (refused != nullptr && refused->kind == wire::RefusalKind::lease_lost) {
    ++coverage.leases_lost;
    held_ = {};
  } else if (refused == nullptr && asked.action == wire::GroupAction::commit) {
    ++coverage.commits;
    held_.done_to = std::max(held_.done_to, asked.to.value);
    if (held_.done_to == held_.to && !misbehaves(5)) { held_ = {}; }
  } else if (refused == nullptr && asked.action == wire::GroupAction::renew) {
    ++coverage.renewals;
  } else if (refused == nullptr && asked.action == wire::GroupAction::nack) {
    ++coverage.nacks;
    // Some workers go on with what they have given back.
    if (!misbehaves(5)) { held_ = {}; }
  }
  go_on(hurries ? 1 : dice_.between(5, is_healed_ ? 400 : 150));
}

void Worker::claimed(const wire::GroupChange& asked, const wire::GroupChanged& lease) {
  ++world_.history.coverage.leases;
  want_.reset();
  held_ = {.lease = lease.lease,
           .to = std::ranges::max(lease.handed_out->parts, {}, &wire::GroupPart::to).to.value,
           .done_to = 0,
           .is_redelivery = lease.deliveries > 0,
           .has_results = dice_.chance(1, 2)};
  if (SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())]; node.ready() && !is_healed_) {
    node.later(dice_.between(100, 5'000),
               [this, &node, number = lease.lease, events = *lease.handed_out] { look_for_gap(node, number, events); });
  }
  // Some workers take longer than their lease.
  go_on(misbehaves(3) ? asked.lease_ms + dice_.between(0, 500) : dice_.between(1, is_healed_ ? 5 : 200));
}

void Worker::look_for_gap(SimNode& node, std::uint64_t lease, const wire::HandedOut& events) {
  const broker::LocalState& state = node.node().state();
  const auto beginning = world_.checkers->groups.beginning_for(lease);
  const broker::ReadState from{.after = std::ranges::min(events.parts, {}, &wire::GroupPart::from).from,
                               .known_losses = events.known_losses};
  const bool lags = state.last_position() < from.after || state.topics().last_loss() < from.known_losses.as_of;
  if (!beginning || lags || !state.dates_losses()) { return; }
  const auto awareness = std::make_shared<ReadChecker::Awareness>();
  awareness->began_by = beginning->at;
  awareness->informed_to = beginning->is_dated ? beginning->at : raft::Index{};
  const broker::Selector selector = broker::group_selector(kWorkersGroup, events.patterns, events.dead_letter_topic);
  node.read(selector, from, {.events_max = 5}, [this, &node, selector, from, awareness](const auto& batch) {
    if (!batch) { return; }
    world_.checkers->readers.read("of a lease", selector, from, *batch, node.node().state().applied_index(), awareness);
  });
}

}  // namespace weir::sim
