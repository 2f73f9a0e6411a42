#include "tests/sim/holders.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "broker/core/features/held_keys/held_keys.hpp"
#include "values/checksum.hpp"

namespace weir::sim {
namespace {

constexpr std::size_t kHolderCount = 12;
constexpr std::size_t kHolderSteps = 4;
constexpr const char* kOnlineTopic = "online";
constexpr std::uint64_t kHolderLookUs = 50 * kMillisecond;
/// The last report of a key may be this much older than the end of its connection.
constexpr std::uint64_t kReportAgeUsMax = 1'300 * kMillisecond;

/// Whether the key has got a value after this position.
bool is_overtaken(const Model& model, const std::string& key, Position position) {
  return std::ranges::any_of(model.events(), [&](const ModelEvent& event) {
    return event.key == key && event.position > position.value && !event.is_tombstone;
  });
}

}  // namespace

Holders::Holders(const Settings& settings)
    : dice_(xxh3("holders of keys", settings.seed)),
      ttl_us_(dice_.between(5'000, 7'000) * kMillisecond),
      script_(settings, dice_.chance(1, 5) ? 5 : 3, [](broker::NodeConfig&) {}) {
  users_.reserve(kHolderCount);
  while (users_.size() < kHolderCount) { users_.push_back({.key = "user-" + std::to_string(users_.size())}); }
  for (const auto& node : script_.world.nodes) { start(*node); }
}

std::string Holders::run() {
  const auto is_raised = [](const auto& node) { return node->node().state().level() >= wire::Level::held_keys; };
  if (!script_.run_until([&] { return std::ranges::all_of(script_.world.nodes, is_raised); })) {
    fail("the level does not rise");
  }
  gather();
  stay_idle();
  for (std::size_t count = 0; count < kHolderSteps && is_sound(); ++count) {
    step();
    gather();
  }
  return is_sound() ? "" : script_.world.checkers->verdict.violation() + "; among holders, after" + story_;
}

// --- the chapters

void Holders::step() {
  const std::size_t kind = dice_.below(9);
  if (kind < 2) { return kill(script_.leader()); }
  if (kind < 3) { return kill(script_.follower()); }
  if (kind < 5) { return restart_each(); }
  if (kind < 6) { return freeze_all(); }
  if (kind < 7) { return cut_off(dice_.chance(1, 2) ? script_.leader() : script_.follower()); }
  if (kind < 8) { return jump_clocks(); }
  close_some();
}

void Holders::stay_idle() {
  story_ += " idling";
  const std::uint64_t before = script_.world.checkers->raft.committed_count();
  pass(2 * ttl_us_);
  if (script_.world.checkers->raft.committed_count() != before) { fail("held keys append to the log"); }
}

void Holders::close_some() {
  story_ += " closes";
  for (User& user : users_) {
    if (dice_.chance(1, 3)) {
      disconnect(user);
      user.silent_since_us = now_us();
    } else if (dice_.chance(1, 2)) {
      publish(user);
    }
  }
  pass(2 * ttl_us_);
}

void Holders::kill(SimNode& node) {
  story_ += " a kill of " + node.name();
  counts_.leader_kills += node.raft_status().role == raft::Role::leader ? 1 : 0;
  node.crash();
  for (User& user : users_) {
    if (user.node != &node) { continue; }
    disconnect(user);
    if (dice_.chance(1, 2)) {
      user.silent_since_us = now_us();
    } else {
      script_.world.timeline.after(dice_.between(0, 1'500) * kMillisecond, [this, &user] { connect(user); });
    }
  }
  pass(2 * ttl_us_);
  start(node);
}

/// Users follow the goaway of their node.
void Holders::restart_each() {
  story_ += " a rolling restart";
  ++counts_.rolling_restarts;
  const auto move_users_from = [this](const SimNode& node) {
    for (User& user : users_) {
      if (user.node == &node) { connect(user, &node); }
    }
  };
  for (const auto& each : script_.world.nodes) {
    SimNode& node = *each;
    const auto is_drained = std::make_shared<bool>(false);
    node.later(0, [&node, is_drained] { node.node().drain(1'000, [is_drained] { *is_drained = true; }); });
    move_users_from(node);
    if (!script_.run_until([&is_drained] { return *is_drained; })) { fail(node.name() + " does not drain"); }
    node.crash();
    move_users_from(node);  // a retry may have come back
    pass(dice_.between(0, 2'000) * kMillisecond);
    start(node);
    pass(dice_.between(1'000, 3'000) * kMillisecond);
  }
  pass(ttl_us_ + kSecond);
}

/// As when their host is suspended. The leader wakes first, with no report that is younger than the ttl.
void Holders::freeze_all() {
  story_ += " a freeze";
  ++counts_.freezes;
  const SimNode& leader = script_.leader();
  const std::uint64_t frozen_us = ttl_us_ + kSecond;
  for (const auto& node : script_.world.nodes) {
    node->pause(frozen_us + (node.get() == &leader ? 0 : 100 * kMillisecond));
  }
  pass(frozen_us + ttl_us_);
}

/// Its users ignore the goaway of their stale node. So they leave, and learn of that when it has caught up.
void Holders::cut_off(SimNode& node) {
  story_ += " a partition of " + node.name();
  script_.isolate(node);
  for (User& user : users_) {
    if (user.node == &node) { user.silent_since_us = now_us(); }
  }
  pass(2 * ttl_us_);
  script_.world.network->heal_all();
  const auto is_unaware = [&node](const User& user) { return user.node == &node && user.held.has_value(); };
  if (!script_.run_until([&] { return std::ranges::none_of(users_, is_unaware); }, 30 * kSecond)) {
    fail(node.name() + " does not tell its users that their keys have expired");
  }
}

/// Log time follows, and every key looks a day overdue.
void Holders::jump_clocks() {
  story_ += " a jump of the clocks";
  constexpr std::int64_t kDayMs = 86'400'000;
  for (const auto& node : script_.world.nodes) { node->clock().set_wall(node->clock().offset_max_ms() + kDayMs); }
  pass((kSimJumpHoldMs * kMillisecond) + ttl_us_ + (2 * kSecond));
}

// --- users

void Holders::connect(User& user, const SimNode* avoided) {
  disconnect(user);
  while (user.node == nullptr || user.node == avoided || !user.node->running()) {
    user.node = &script_.node(dice_.below(script_.world.nodes.size()));
  }
  publish(user);
}

void Holders::publish(User& user) {
  const std::string ttl = std::to_string(ttl_us_ / kMillisecond);
  const std::string body = user.key + " at attempt " + std::to_string(++user.attempt);
  wire::PublishBuilder builder;
  builder.add({.topic = kOnlineTopic, .key = user.key, .headers = {{values::kTtlMark, ttl}}, .body = body});
  const broker::WriteRequest request = broker::to_write_request(builder.finish().value()).value();
  SimNode& node = *user.node;
  node.later(0, [this, &user, &node, request, attempt = user.attempt] {
    node.node().write(request, 1'000, [this, &user, attempt](const wire::Outcome& outcome) {
      if (attempt != user.attempt) { return; }
      if (const auto* const published = std::get_if<wire::Published>(&outcome)) {
        return acknowledged(user, published->results.front());
      }
      script_.world.timeline.after(100 * kMillisecond, [this, &user, attempt] {
        if (attempt == user.attempt) { connect(user); }
      });
    });
  });
}

void Holders::acknowledged(User& user, const wire::EventResult& stored) {
  broker::Node& node = user.node->node();
  if (user.held) { node.feature<broker::HeldKeys>().release(*user.held); }
  user.held = stored.position;
  const std::uint64_t due_ms = stored.time_ms + (ttl_us_ / kMillisecond);
  node.feature<broker::HeldKeys>().hold(
      {.topic = kOnlineTopic, .key = user.key, .position = stored.position, .due_ms = due_ms},
      [this, &user, attempt = user.attempt, position = stored.position](broker::HoldLoss loss) {
        if (attempt != user.attempt) { return; }  // its own publish is the cause
        user.held.reset();
        // A publish that it gave up on was stored late. As in the JavaScript client, it takes the key back.
        if (loss == broker::HoldLoss::taken && is_overtaken(model(), user.key, position)) { return publish(user); }
        ++counts_.lost_holds;
        if (!user.silent_since_us || loss != broker::HoldLoss::ended) { fail(user.key + " loses its hold"); }
      });
}

void Holders::disconnect(User& user) {
  ++user.attempt;
  SimNode* const node = std::exchange(user.node, nullptr);
  if (const auto held = std::exchange(user.held, std::nullopt); held && node->running()) {
    node->later(0, [node, held] { node->node().feature<broker::HeldKeys>().release(*held); });
  }
}

void Holders::gather() {
  check();
  for (User& user : users_) {
    if (user.node != nullptr && !user.silent_since_us) { continue; }
    if (user.is_listed) { fail("the key of " + user.key + " outlasts its connection by two ttl"); }
    user.silent_since_us.reset();
    connect(user);
  }
  const auto holds = [](const User& user) { return user.held.has_value(); };
  if (!script_.run_until([&] { return std::ranges::all_of(users_, holds); })) { fail("a user cannot connect"); }
  pass(2 * kSecond);
}

// --- the cluster

void Holders::start(SimNode& node) {
  const auto is_on_time = [&node] {
    const std::uint64_t second_us = node.clock().duration_us(kSecond);
    return second_us > 980 * kMillisecond && second_us < 1'020 * kMillisecond;
  };
  while (!node.running() || !is_on_time()) {
    if (node.running()) { node.crash(); }
    node.start();
  }
}

void Holders::pass(std::uint64_t us) {
  for (const std::uint64_t end_us = now_us() + us; is_sound() && now_us() < end_us;) {
    script_.run_for(std::min(kHolderLookUs, end_us - now_us()));
    check();
  }
}

void Holders::check() {
  for (; checked_events_ < model().events().size(); ++checked_events_) {
    const ModelEvent& event = model().events()[checked_events_];
    User& user = *std::ranges::find(users_, event.key, &User::key);
    user.is_listed = !event.is_tombstone;
    if (!event.is_tombstone) { continue; }
    ++counts_.leaves;
    if (!user.silent_since_us) { return fail(user.key + " leaves although it is connected"); }
    if (now_us() + kReportAgeUsMax < *user.silent_since_us + ttl_us_) { return fail(user.key + " leaves early"); }
  }
  for (const User& user : users_) {
    if (user.is_listed && user.silent_since_us && now_us() >= *user.silent_since_us + (2 * ttl_us_)) {
      return fail("the key of " + user.key + " outlasts its connection by two ttl");
    }
  }
}

}  // namespace weir::sim
