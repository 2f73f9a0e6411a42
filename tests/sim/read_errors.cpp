#include "tests/sim/read_errors.hpp"

#include <algorithm>
#include <chrono>
#include <set>

#include "storage/file.hpp"
#include "storage/quarantine.hpp"

namespace weir::sim {
namespace {

constexpr std::size_t kOutages = 2;
/// Enough to take a copy back, to set it aside again, and to be readmitted.
constexpr std::uint64_t kReturnUsMax = 60 * kSecond;
constexpr std::uint64_t kSuperviseUs = 50 * kMillisecond;

/// Leaders read from their disks for members that lag.
void keep_little_in_memory(broker::NodeConfig& config) {
  config.readmission = broker::Readmission::automatic;
  config.entry_cache_bytes = 200;
}

}  // namespace

ReadErrors::ReadErrors(const Settings& settings)
    : dice_(Dice(settings.seed).split().split()),
      script_(settings, dice_.chance(1, 4) ? 5 : 3, keep_little_in_memory),
      machines_(script_.world.nodes.size()) {
  script_.world.alarms_expected = true;
}

std::string ReadErrors::run() {
  supervise();
  expect_everything();
  for (std::size_t count = 0; count < kOutages && holds(); ++count) {
    suffer_outage();
    expect_everything();
  }
  return script_.world.checkers->verdict.violation();
}

/// Often one member is down meanwhile, and lacks the latest events.
void ReadErrors::suffer_outage() {
  SimNode& lagging = script_.node(dice_.below(machines_.size()));
  const bool is_down = dice_.chance(2, 3);
  if (is_down) { lagging.crash(); }
  publish_for(kSecond);
  std::uint64_t end_us = now_us();
  for (Machine& machine : machines_) {
    machine = {};
    if (dice_.chance(1, 3)) { continue; }
    machine.fails_from_us = now_us() + (dice_.chance(1, 2) ? 0 : dice_.between(0, 4'000) * kMillisecond);
    machine.fails_until_us = machine.fails_from_us + (dice_.between(100, 9'000) * kMillisecond);
    end_us = std::max(end_us, machine.fails_until_us);
  }
  if (is_down) {
    script_.world.timeline.after(dice_.between(0, 8'000) * kMillisecond, [&lagging] { lagging.start(); });
  }
  publish_for(end_us - now_us() + (2 * broker::Quarantine::kPatienceUs));
}

void ReadErrors::publish_for(std::uint64_t us) {
  for (const std::uint64_t end_us = now_us() + us; holds() && now_us() < end_us;) {
    SimNode& node = script_.node(dice_.below(machines_.size()));
    const std::string body = "event " + std::to_string(published_.size());
    if (node.running()) { published_.emplace_back(body, script_.publish(node, body, body)); }
    script_.run_for(dice_.between(20, 300) * kMillisecond);
  }
}

void ReadErrors::expect_everything() {
  const auto is_back = [this] {
    return std::ranges::all_of(script_.world.nodes, [this](const auto& node) { return is_whole(*node); });
  };
  for (const std::uint64_t end_us = now_us() + kReturnUsMax; holds() && !is_back();) {
    if (now_us() > end_us) { fail("the cluster does not return by itself"); }
    script_.run_for(kSuperviseUs);
  }
  std::set<std::string> acknowledged;
  for (const auto& [body, answer] : published_) {
    if (answer->starts_with("stored")) { acknowledged.insert(body); }
  }
  for (const auto& node : script_.world.nodes) {
    if (!holds()) { return; }
    std::vector<std::string> bodies = script_.read(*node);
    std::ranges::sort(bodies);
    if (!std::ranges::includes(bodies, acknowledged)) { fail(node->name() + " lacks acknowledged events"); }
  }
}

bool ReadErrors::is_whole(SimNode& node) const {
  const RaftChecker& raft = script_.world.checkers->raft;
  return node.running() && node.node().status().is_ready() && raft.config() != nullptr &&
         is_voter(*raft.config(), node.id(), node.incarnation()) &&
         node.raft_status().applied_index.value == raft.committed_count();
}

bool ReadErrors::reads_fail(const SimNode& node) const {
  const Machine& machine = machines_[node.place()];
  return now_us() >= machine.fails_from_us && now_us() < machine.fails_until_us;
}

void ReadErrors::supervise() {
  for (const auto& node : script_.world.nodes) {
    if (node->running()) { supervise(*node); }
  }
  script_.world.timeline.after(kSuperviseUs, [this] { supervise(); });
}

void ReadErrors::supervise(SimNode& node) {
  Machine& machine = machines_[node.place()];
  const broker::NodeStatus status = node.node().status();
  if (status.phase == broker::Phase::failed) {
    if (!status.why.contains(storage::kUnreadableText)) { fail(node.name() + " stops: " + status.why); }
    node.crash();
    return read_again(node, 1);
  }
  // The files of a new generation are in the page cache.
  if (reads_fail(node) && !machine.set_aside) {
    node.disk().fail_reads();
    const bool scrubs = dice_.chance(1, 5);
    if (scrubs) {
      node.later(0, [&node] { node.node().stop_damaged({storage::Errc::damaged, storage::kUnreadableText}); });
    }
  } else {
    node.disk().heal_reads();
  }
  if (!machine.quarantine) { return; }
  switch (machine.quarantine->next(status, now_us())) {
    case broker::Quarantine::Step::none:
      break;
    case broker::Quarantine::Step::verify:
      verify(node);
      break;
    case broker::Quarantine::Step::take_back:
      take_back(node);
      break;
    case broker::Quarantine::Step::set_aside:
      ++counts_.too_late;
      node.crash();
      set_aside(node);
      break;
  }
}

void ReadErrors::read_again(SimNode& node, int count) {
  const std::chrono::microseconds pause = storage::kRereadPause;
  script_.world.timeline.after(static_cast<std::uint64_t>(pause.count()), [this, &node, count] {
    if (!reads_fail(node)) {
      ++counts_.passed;
      node.start();
    } else if (count < storage::kRereadsMax) {
      read_again(node, count + 1);
    } else {
      set_aside(node);
    }
  });
}

void ReadErrors::verify(SimNode& node) {
  node.later(dice_.between(1, 2'000) * kMillisecond, [this, &node] {
    using Finding = broker::Quarantine::Finding;
    std::optional<broker::Quarantine>& quarantine = machines_[node.place()].quarantine;
    if (quarantine) { quarantine->verified(reads_fail(node) ? Finding::unreadable : Finding::whole, now_us()); }
  });
}

void ReadErrors::set_aside(SimNode& node) {
  Machine& machine = machines_[node.place()];
  machine.set_aside = node.image();
  machine.quarantine.emplace(broker::Quarantine::Copy::set_aside, now_us());
  node.wipe();
  SimDisk empty = node.image();
  empty.mark_as_lost();
  node.put_back(empty);
  node.start();
}

void ReadErrors::take_back(SimNode& node) {
  node.crash();
  if (node.image().last_index() > raft::Index{1}) {
    fail(node.name() + " goes back to a copy that lacks what it has acknowledged since");
  }
  Machine& machine = machines_[node.place()];
  // Otherwise it was admitted in the last moment (storage::take_back_quarantined).
  if (node.is_empty()) {
    ++counts_.taken_back;
    machine.set_aside->mark_as_lost();
    node.put_back(*std::exchange(machine.set_aside, std::nullopt));
    machine.quarantine.emplace(broker::Quarantine::Copy::taken_back, now_us());
  }
  node.start();
}

}  // namespace weir::sim
