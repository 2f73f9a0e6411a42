#include "tests/sim/limping.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace weir::sim {
namespace {

constexpr std::array<std::uint32_t, 3> kLimpingFlushUs{1'500, 35'000, 300'000};
constexpr std::array<std::uint64_t, 3> kLimpingDelayUs{500, 15'000, 75'000};
constexpr std::array<std::uint64_t, 3> kLimpingBytesPerS{0, 2'500'000, 250'000};
/// Enough for several elections in a row on the worst hardware.
constexpr std::uint64_t kStoreUsMax = 30 * kSecond;
/// The default of raft.stale_after_ms, a probe's interval, and some slack.
constexpr std::uint64_t kFrozenUsMax = 6 * kSecond;
constexpr std::size_t kBacklogEvents = 24;
constexpr std::size_t kBacklogEventBytes = 100'000;

/// Those with `consistency=stale`, and without marking them.
bool serves_reads(SimNode& node) {
  return node.running() && !node.node().is_stale() && node.node().status().caught_up;
}

/// A member that was away needs a snapshot.
void keep_no_entries(broker::NodeConfig& config) {
  config.log_entries_kept = 0;
  config.checkpoints.applied_bytes = 3 * kBacklogEventBytes;
}

}  // namespace

Limping::Limping(const Settings& settings)
    : dice_(~settings.seed), script_(settings, dice_.chance(1, 4) ? 5 : 3, keep_no_entries) {
  script_.world.on_leader = [this](SimNode& /*node*/) { ++elections_; };
  draw_hardware();
}

void Limping::draw_hardware() {
  // Often all are alike, as in one data centre.
  const auto drawer = [this](const auto& values) {
    return [this, &values, same = dice_.chance(1, 2), first = dice_.below(values.size())] {
      return values[same ? first : dice_.below(values.size())];
    };
  };
  const auto flush_us = drawer(kLimpingFlushUs);
  const auto delay_us = drawer(kLimpingDelayUs);
  const auto bytes_per_s = drawer(kLimpingBytesPerS);
  for (const auto& node : script_.world.nodes) {
    flush_us_.push_back(flush_us());
    slow_down(*node);
    hardware_ += " " + node->name() + ".flush_us=" + std::to_string(flush_us_.back());
    for (std::size_t other = 0; other < node->place(); ++other) {
      const LinkShape shape{.delay_us = delay_us(), .bytes_per_s = bytes_per_s()};
      script_.world.network->shape(node->place(), other) = shape;
      script_.world.network->shape(other, node->place()) = shape;
      hardware_ += " " + script_.node(other).name() + "-" + node->name() + "=" + std::to_string(shape.delay_us) +
                   "us," + std::to_string(shape.bytes_per_s) + "B/s";
    }
  }
}

void Limping::slow_down(SimNode& node) {
  node.disk().slow_down(flush_us_[node.place()]);
  node.clock().set_rate(1'000);
}

void Limping::start(SimNode& node) {
  node.start();
  slow_down(node);
}

std::string Limping::run() {
  const Verdict& verdict = script_.world.checkers->verdict;
  watch_readiness();
  for (const auto chapter : {&Limping::publish_steadily, &Limping::catch_up, &Limping::lose_leader,
                             &Limping::fail_one_way, &Limping::rest}) {
    if (verdict.holds()) { (this->*chapter)(); }
  }
  return verdict.holds() ? "" : verdict.violation() + "; limping with" + hardware_;
}

// --- the chapters

void Limping::publish_steadily() {
  store(1);
  const std::size_t before = elections_;
  for (const std::uint64_t until_us = now_us() + (25 * kSecond); now_us() < until_us;) {
    store(1);
    script_.run_for(200 * kMillisecond);
  }
  // Each hand-over leads to a faster kind of disk.
  const std::size_t kinds = std::set(flush_us_.begin(), flush_us_.end()).size();
  if (elections_ - before >= kinds) {
    fail("changes of leader: " + std::to_string(elections_ - before) + " without a fault");
  }
  if (has_faster_majority(leader())) { fail(leader().name() + " keeps leading with a slow disk"); }
}

void Limping::catch_up() {
  SimNode& away = script_.node((leader().place() + 1) % flush_us_.size());
  away.crash();
  for (std::size_t i = 0; i < kBacklogEvents; ++i) { store(kBacklogEventBytes); }
  script_.run_for(15 * kSecond);
  const std::uint64_t before = script_.world.network->data_bytes_to(away.place());
  const raft::Index needed_index = leader().raft_status().commit_index;
  start(away);
  const auto has_all = [&] { return away.raft_status().applied_index >= needed_index; };
  if (!script_.run_until(has_all, 40 * kSecond)) { return fail("progress: " + away.name() + " does not catch up"); }
  // A snapshot has the earlier, small events too.
  const std::uint64_t needed = (kBacklogEvents * kBacklogEventBytes) + (events_ * 300);
  const std::uint64_t sent = script_.world.network->data_bytes_to(away.place()) - before;
  if (sent * 10 > needed * 12) {
    fail(away.name() + " needs " + std::to_string(needed) + " bytes, and is sent " + std::to_string(sent));
  }
}

void Limping::lose_leader() {
  SimNode& lost = leader();
  lost.crash();
  store(1);
  start(lost);
  if (!script_.run_until([&lost] { return is_ready(lost); }, kStoreUsMax)) {
    fail("progress: " + lost.name() + " does not get ready");
  }
}

void Limping::fail_one_way() {
  SimNode& victim = dice_.chance(1, 2) ? leader() : script_.node(dice_.below(flush_us_.size()));
  victim_ = &victim;
  const std::size_t kind = dice_.below(4);
  constexpr std::array kKinds{" is not heard", " hears nothing", " is cut off", " has a frozen disk"};
  hardware_ += "; " + victim.name() + kKinds[kind];
  if (kind == 3) { victim.disk().stall(3'600 * kSecond); }
  for (std::size_t other = 0; other < flush_us_.size(); ++other) {
    if (other == victim.place()) { continue; }
    script_.world.network->shape(victim.place(), other).swallows = kind == 0;
    script_.world.network->shape(other, victim.place()).swallows = kind == 1;
    if (kind == 2) { script_.world.network->cut(victim.place(), other); }
  }
  for (const std::uint64_t until_us = now_us() + (25 * kSecond); now_us() < until_us;) {
    store(1);
    script_.run_for(200 * kMillisecond);
  }
  if (is_ready(victim)) { fail("ready means current: " + victim.name() + " stays ready"); }
  if (serves_reads(victim)) { fail("reads are current: " + victim.name() + " still serves them"); }
}

void Limping::rest() {
  script_.run_for(5 * kSecond);
  const std::size_t before = elections_;
  script_.run_for(20 * kSecond);
  if (elections_ != before) { fail("changes of leader: a quiet cluster holds an election"); }
  for (const auto& node : script_.world.nodes) {
    if (node.get() != victim_ && !is_ready(*node)) { fail(node->name() + " is not ready, although it has no fault"); }
  }
}

// --- what they share

void Limping::store(std::size_t bytes) {
  const std::string id = "e" + std::to_string(++events_);
  for (const std::uint64_t until_us = now_us() + kStoreUsMax; now_us() < until_us;) {
    SimNode& node = script_.node(dice_.below(flush_us_.size()));
    if (!node.running() || &node == victim_) { continue; }
    const std::string answer = script_.ask(node, id, std::string(bytes, 'x'), 5'000);
    if (answer.starts_with("stored") || answer.starts_with("duplicate") || !script_.world.checkers->verdict.holds()) {
      return;
    }
    script_.run_for(100 * kMillisecond);
  }
  fail("progress: a majority can talk and flush, and stores nothing");
}

SimNode& Limping::leader() {
  SimNode* found = script_.world.nodes.front().get();
  const auto has_one = [&] {
    raft::Term term;
    for (const auto& node : script_.world.nodes) {
      if (!node->running() || node->raft_status().role != raft::Role::leader || node->raft_status().term < term) {
        continue;
      }
      found = node.get();
      term = node->raft_status().term;
    }
    return term != raft::Term{};
  };
  if (!script_.run_until(has_one, kStoreUsMax)) { fail("progress: no leader is elected"); }
  return *found;
}

/// Whether a majority of the others stores an entry in far less time than this node's own disk.
bool Limping::has_faster_majority(const SimNode& node) {
  std::size_t faster = 0;
  for (std::size_t other = 0; other < flush_us_.size(); ++other) {
    if (other == node.place()) { continue; }
    const std::uint64_t longest_us =
        2 * (flush_us_[other] + script_.world.network->shape(node.place(), other).delay_us);
    faster += 5 * longest_us < flush_us_[node.place()] && flush_us_[node.place()] == kLimpingFlushUs.back() ? 1 : 0;
  }
  return 2 * faster > flush_us_.size();
}

void Limping::watch_readiness() {
  Moment now{.at_us = now_us(), .committed = script_.world.checkers->raft.committed_count()};
  for (const auto& node : script_.world.nodes) {
    now.applied.push_back(node->running() ? node->raft_status().applied_index : raft::Index{});
  }
  for (; !moments_.empty() && moments_.front().at_us + kFrozenUsMax <= now.at_us; moments_.pop_front()) {
    for (const auto& node : script_.world.nodes) {
      const raft::Index applied = now.applied[node->place()];
      const bool is_frozen =
          applied == moments_.front().applied[node->place()] && applied.value < moments_.front().committed;
      if (is_frozen && is_ready(*node)) { fail("ready means current: " + node->name() + " is ready, and frozen"); }
      if (is_frozen && serves_reads(*node)) { fail("reads are current: " + node->name() + " serves them, frozen"); }
    }
  }
  moments_.push_back(std::move(now));
  script_.world.timeline.after(500 * kMillisecond, [this] { watch_readiness(); });
}

void Limping::fail(const std::string& what) {
  script_.world.checkers->verdict.fail(what);
}

}  // namespace weir::sim
