#include "tests/sim/faults.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <utility>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_network.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

constexpr std::array<std::uint32_t, 4> kPausesMaxMs{600, 1'200, 2'400, 4'800};
constexpr std::array<std::uint32_t, 4> kShortReigns{0, 0, 2, 6};
/// What was read from a damaged pack has reached the core strand after this time, even that of a paused node.
constexpr std::uint64_t kDamageEchoUs = 6 * kSecond;
/// The same for an error while a snapshot is loaded.
constexpr std::uint64_t kLateFaultUs = 6 * kSecond;
constexpr std::uint32_t kTenYearsS = 315'360'000;

}  // namespace

Faults::Faults(World& world, Dice dice)
    : world_(world),
      dice_(dice),
      pause_max_ms_(kPausesMaxMs[dice_.below(kPausesMaxMs.size())]),
      short_reigns_of_ten_(kShortReigns[dice_.below(kShortReigns.size())]) {
  if (world_.features.has(Feature::old_release)) {
    for (const auto& node : world_.nodes) { node->set_level(wire::kLevelServed); }
  }
}

std::string Faults::text() const {
  return " level=" + to_string(world_.nodes.front()->level()) +
         " faults.pause_max_ms=" + std::to_string(pause_max_ms_) +
         " faults.short_reigns_of_ten=" + std::to_string(short_reigns_of_ten_);
}

void Faults::schedule() {
  world_.timeline.after(dice_.between(20, pause_max_ms_) * kMillisecond, [this] {
    if (!healed_) {
      strike();
      schedule();
    }
  });
}

void Faults::schedule_upgrade() {
  world_.timeline.after(dice_.between(500, 8'000) * kMillisecond, [this] {
    if (!healed_) {
      upgrade_one();
      schedule_upgrade();
    }
  });
}

void Faults::upgrade_one() {
  const auto old =
      std::ranges::find_if(world_.nodes, [](const auto& node) { return node->level() != wire::kLevelKnown; });
  if (old == world_.nodes.end()) { return; }
  SimNode& node = **old;
  ++world_.history.coverage.upgrades;
  world_.history.note("upgrade", node.place());
  world_.history.say([&] { return node.name() + " is upgraded"; });
  node.set_level(wire::kLevelKnown);
  if (node.running()) {
    node.crash();
    start_again(node, dice_.between(5, 400) * kMillisecond);
  }
}

void Faults::strike() {
  SimNode& node = some_node();
  const std::size_t kind = dice_.below(100);
  if (kind < 6) {
    crash(node);
  } else if (kind < 9) {
    drain(node);
  } else if (kind < 20) {
    crash_in_write(node);
  } else if (kind < 26) {
    crash_leader();
  } else if (kind < 29) {
    crash_all();
  } else if (kind < 52) {
    partition();
  } else if (kind < 55) {
    damage_pack(node);
  } else if (kind < 62) {
    world_.network->heal_all();
  } else if (kind < 97) {
    strike_machine(node, kind);
  } else {
    wipe();
  }
}

void Faults::strike_machine(SimNode& node, std::size_t kind) {
  if (kind < 74 && node.running()) {
    ++world_.history.coverage.pauses;
    node.pause(dice_.between(20, 2'000) * kMillisecond);
    // It is served before the messages that tell the node what it has missed.
    world_.checkers->clients.read_at(node);
  } else if (kind < 84 && node.running()) {
    ++world_.history.coverage.stalls;
    world_.history.note("stall", node.place());
    world_.history.say([&] { return node.name() + "'s disk stalls"; });
    node.disk().stall(dice_.between(50, 3'000) * kMillisecond);
  } else if (kind < 86 && node.running()) {
    ++world_.history.coverage.full_disks;
    world_.history.note("full", node.place());
    world_.history.say([&] { return node.name() + "'s disk is full"; });
    node.disk().fill(dice_.between(50, 3'000) * kMillisecond);
  } else if (kind < 89 && node.running()) {
    ++world_.history.coverage.disk_errors;
    node.disk().fail_next();
    // A supervisor restarts the process.
    world_.timeline.after(dice_.between(500, 2'500) * kMillisecond, [this, &node, boot = node.boot()] {
      const bool same = node.running() && node.boot() == boot;
      // A flush that was under way when the faults ended may still fail.
      if (same && (!healed_ || node.node().status().phase == broker::Phase::failed)) { crash(node); }
    });
  } else {
    jump_clock();
  }
}

void Faults::crash(SimNode& node) {
  if (node.running()) {
    ++world_.history.coverage.crashes;
    node.crash();
    start_again(node, dice_.between(5, dice_.chance(1, 3) ? 4'000 : 400) * kMillisecond);
  }
}

void Faults::crash_in_snapshot(SimNode& node) {
  node.disk().when_in_snapshot([this, &node, boot = node.boot()] {
    if (!healed_ && node.boot() == boot) { crash(node); }
  });
}

void Faults::crash_in_build(SimNode& node) {
  node.disk().when_building([this, &node, boot = node.boot()] {
    // Also while the pack is taken into use, and what it has replaced is being removed.
    world_.timeline.after(dice_.chance(1, 2) ? 0 : dice_.between(0, 400'000), [this, &node, boot] {
      if (!healed_ && node.boot() == boot) { crash(node); }
    });
  });
}

void Faults::cuts_overtaken(SimNode& node) {
  if (healed_ || !dice_.chance(1, 2)) { return; }
  world_.timeline.after(0, [this, &node, boot = node.boot()] {
    if (!healed_ && node.boot() == boot) { crash(node); }
  });
}

void Faults::crash_in_write(SimNode& node) {
  if (!node.running()) { return; }
  if (dice_.chance(1, 4)) { return crash_in_build(node); }
  if (dice_.chance(1, 2)) { return crash_in_snapshot(node); }
  // During a long flush, several writes gather for the next one, which is then torn between them.
  const std::uint64_t gather_us = dice_.chance(2, 3) ? dice_.between(20, 300) * kMillisecond : 1;
  node.disk().stall(gather_us);
  world_.timeline.after(gather_us - 1, [this, &node, boot = node.boot()] {
    if (!healed_ && node.running() && node.boot() == boot) {
      node.disk().when_flushing([this, &node, boot] {
        if (!healed_ && node.boot() == boot) { crash(node); }
      });
    }
  });
}

void Faults::drain(SimNode& node) {
  if (!node.running() || node.node().status().phase == broker::Phase::draining) { return; }
  ++world_.history.coverage.drains;
  node.later(0, [this, &node] {
    if (healed_) { return; }
    node.node().drain(dice_.between(100, 2'000), [this, &node, boot = node.boot()] {
      world_.timeline.after(0, [this, &node, boot] {
        if (node.running() && node.boot() == boot) {
          node.crash();
          start_again(node, dice_.between(5, 400) * kMillisecond);
        }
      });
    });
  });
}

void Faults::start_again(SimNode& node, std::uint64_t delay_us) {
  world_.timeline.after(delay_us, [&node] {
    if (!node.running()) { node.start(); }
  });
}

void Faults::crash_all() {
  for (const auto& node : world_.nodes) { crash(*node); }
}

void Faults::crash_leader() {
  if (SimNode* node = leader()) {
    ++world_.history.coverage.leader_crashes;
    crash(*node);
  }
}

SimNode* Faults::leader() const {
  SimNode* latest = nullptr;
  raft::Term term;
  for (const auto& node : world_.nodes) {
    if (!node->running()) { continue; }
    const RaftStatus status = node->raft_status();
    if (status.role == raft::Role::leader && status.term > term) {
      latest = node.get();
      term = status.term;
    }
  }
  return latest;
}

// --- the network

void Faults::cut_both(std::size_t a, std::size_t b) {
  world_.network->cut(a, b);
  world_.network->cut(b, a);
}

void Faults::isolate(std::size_t node) {
  for (std::size_t other = 0; other < world_.nodes.size(); ++other) {
    if (other != node) { cut_both(node, other); }
  }
}

void Faults::isolate_leader() {
  if (const SimNode* node = leader()) {
    ++world_.history.coverage.isolated_leaders;
    isolate(node->place());
  }
}

void Faults::elected(SimNode& node) {
  if (healed_ || world_.nodes.size() == 1 || !dice_.chance(short_reigns_of_ten_, 10)) { return; }
  ++world_.history.coverage.short_reigns;
  world_.timeline.after(dice_.between(0, 30'000), [this, &node, boot = node.boot()] {
    if (healed_ || !node.running() || node.boot() != boot) { return; }
    if (dice_.chance(1, 2)) { return crash(node); }
    isolate(node.place());
    world_.timeline.after(dice_.between(200, 2'000) * kMillisecond, [this] { world_.network->heal_all(); });
  });
}

/// FAULTS 11: one node sees both halves, which do not see each other.
void Faults::bridge() {
  ++world_.history.coverage.bridges;
  for (std::size_t a = 1; a < world_.nodes.size(); ++a) {
    for (std::size_t b = a + 1; b < world_.nodes.size(); ++b) {
      if (a % 2 != b % 2) { cut_both(a, b); }
    }
  }
}

void Faults::cut_one_way() {
  ++world_.history.coverage.one_way_cuts;
  const std::size_t node = dice_.below(world_.nodes.size());
  const bool deaf = dice_.chance(1, 2);
  for (std::size_t other = 0; other < world_.nodes.size(); ++other) {
    if (other != node && dice_.chance(3, 4)) {
      deaf ? world_.network->cut(other, node) : world_.network->cut(node, other);
    }
  }
}

void Faults::partition() {
  if (world_.nodes.size() == 1) { return; }
  ++world_.history.coverage.partitions;
  const std::size_t kind = dice_.below(7);
  world_.history.note("partition", kind);
  world_.history.say([kind] { return "partition of kind " + std::to_string(kind); });
  if (kind < 1) {
    isolate(dice_.below(world_.nodes.size()));
  } else if (kind < 4) {
    isolate_leader();
  } else if (kind < 5) {
    bridge();
  } else {
    cut_one_way();
  }
  world_.timeline.after(dice_.between(100, 5'000) * kMillisecond, [this] { world_.network->heal_all(); });
}

// --- clocks and disks

/// One clock is wrong from now on, or all of them are, as with a bad time server.
void Faults::jump_clock() {
  ++world_.history.coverage.clock_jumps;
  if (world_.timeline.now_us() >= next_glitch_us_ && dice_.chance(1, 2)) { return glitch_clocks(); }
  const auto seconds =
      static_cast<std::int64_t>(dice_.chance(1, 2) ? dice_.between(1, 100) : dice_.between(1, kTenYearsS));
  const std::int64_t offset_ms = dice_.chance(1, 2) ? seconds * 1'000 : -seconds * 1'000;
  world_.history.say([offset_ms] { return "clocks are set to an error of " + std::to_string(offset_ms) + " ms"; });
  if (dice_.chance(4, 5)) { return some_node().clock().set_wall(offset_ms); }
  for (const auto& node : world_.nodes) { node->clock().set_wall(offset_ms); }
}

/// Most clocks jump ahead, and back a moment later.
void Faults::glitch_clocks() {
  const auto ms = static_cast<std::int64_t>(kGlitchMsMin + (std::uint64_t{dice_.between(0, kTenYearsS)} * 1'000));
  world_.history.say([ms] { return "clocks jump ahead by " + std::to_string(ms) + " ms for a moment"; });
  for (const auto& node : world_.nodes) { node->clock().set_glitch(dice_.chance(5, 6) ? ms : 0); }
  next_glitch_us_ = world_.timeline.now_us() + (kSimJumpHoldMs * kMillisecond);
  world_.timeline.after(dice_.between(20, kGlitchLastsMsMax) * kMillisecond, [this] {
    for (const auto& node : world_.nodes) { node->clock().set_glitch(0); }
  });
}

/// The other members may be too few, or far ahead. So the bit flips back after a while, unless the file was replaced.
void Faults::damage_pack(SimNode& node) {
  const PackDisk::Files& files = node.image().packs().files;
  if (files.empty() || world_.with_damaged_pack != nullptr) { return; }
  const auto file = std::next(files.begin(), static_cast<std::ptrdiff_t>(dice_.below(files.size())))->second;
  const std::uint64_t place = dice_.below(file->size());
  ++world_.history.coverage.damaged_packs;
  world_.history.note("damage", node.place(), file->number(), place);
  world_.history.say([&] { return node.name() + "'s pack " + std::to_string(file->number()) + " is damaged"; });
  file->flip_bit(place);
  world_.with_damaged_pack = &node;
  world_.had_damaged_pack.insert(&node);
  node.later(dice_.between(0, 3'000) * kMillisecond, [&node, file] {  // the scrub
    if (file->is_rotten()) { node.node().pack_damaged(file->number(), {storage::Errc::damaged, "a bit is flipped"}); }
  });
  world_.timeline.after(dice_.between(3'000, 12'000) * kMillisecond, [this, &node, file, place] {
    file->mend(place);
    world_.timeline.after(kDamageEchoUs, [this, &node] {
      world_.with_damaged_pack = nullptr;
      if (node.running() && node.node().status().phase == broker::Phase::failed) { crash(node); }
    });
  });
}

/// A disk may be lost only if a majority of those named by CONFIG remains; that of a node that never was a member is no
/// loss. Empty nodes with the same peers would found a new cluster, so one must have data.
bool Faults::may_wipe(const SimNode& node) const {
  if (node.is_empty() || world_.checkers->raft.committed_count() == 0 || !world_.checkers->raft.may_lose(node)) {
    return false;
  }
  // Nodes that know of their loss do not found a cluster, but whether they know is drawn only when the disk is lost.
  const auto is_empty_then = [&](const SimNode& each) {
    return each.place() == node.place() || (each.is_empty() && !each.knows_of_loss());
  };
  const auto would_found = [&](const SimNode& each) {
    return is_empty_then(each) && std::ranges::all_of(world_.nodes, [&](const auto& peer) {
             return is_empty_then(*peer) || std::ranges::find(each.peers(), peer->name()) == each.peers().end();
           });
  };
  return std::ranges::none_of(world_.nodes, [&](const auto& each) { return would_found(*each); });
}

void Faults::wipe() {
  SimNode& node = some_node();
  if (!may_wipe(node)) { return; }
  ++world_.history.coverage.wipes;
  if (node.running()) { node.crash(); }
  node.wipe();
  start_again(node, dice_.between(5, 1'000) * kMillisecond);
}

void Faults::heal() {
  healed_ = true;
  world_.network->heal_all();
  world_.network->calm_down();
  world_.calm_disks = true;
  for (const auto& node : world_.nodes) {
    const auto phase = node->running() ? node->node().status().phase : broker::Phase::failed;
    const bool is_old = node->level() != wire::kLevelKnown;
    node->set_level(wire::kLevelKnown);
    if (node->running() && (is_old || phase == broker::Phase::failed || phase == broker::Phase::draining)) {
      node->crash();
    }
    if (!node->running()) { node->start(); }
    node->resume();
    node->disk().calm_down();
    // A fault of the disk that struck before may stop the node only now. Its supervisor restarts it.
    world_.timeline.after(kLateFaultUs, [this, &node] {
      if (node->running() && node->node().status().why.ends_with(kFaultOnRequest)) { crash(*node); }
    });
  }
}

}  // namespace weir::sim
