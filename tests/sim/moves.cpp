#include "tests/sim/moves.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/core/features/admin/admin.hpp"
#include "values/checksum.hpp"

namespace weir::sim {
namespace {

constexpr std::size_t kMoveSteps = 8;
constexpr std::size_t kMoveSpares = 2;
/// Enough for several elections, and for dialling three addresses in turn.
constexpr std::uint64_t kSettleUsMax = 40 * kSecond;
/// Shorter than the time from catching up to the promotion usually is.
constexpr std::uint64_t kSettleLookUs = 40 * kMillisecond;

void readmit(broker::NodeConfig& config) {
  config.readmission = broker::Readmission::automatic;
}

}  // namespace

Moves::Moves(const Settings& settings)
    : dice_(xxh3("moves of members", settings.seed)),
      script_(settings, dice_.chance(1, 4) ? 5 : 3, readmit, kMoveSpares) {
  for (const auto& node : script_.world.nodes) {
    const bool is_spare = node->place() + kMoveSpares >= script_.world.nodes.size();
    (is_spare ? spares_ : members_).push_back(node.get());
    if (is_spare) { node->crash(); }
  }
}

std::string Moves::run() {
  settle();
  for (std::size_t count = 0; count < kMoveSteps && holds(); ++count) {
    publish();
    step();
    settle();
  }
  return script_.world.checkers->verdict.violation();
}

// --- the steps

void Moves::step() {
  const std::size_t place = dice_.below(members_.size());
  SimNode& node = *members_[place];
  const std::size_t kind = dice_.below(10);
  if (kind < 2) { return move({&node}); }
  if (kind < 4) { return move({&node, members_[(place + 1) % members_.size()]}); }
  if (kind < 6) { return wipe(node); }
  if (kind < 7) { return return_to_snapshot(node); }
  replace(node);
}

/// Two that move at once may learn only from CONFIG where the other is.
void Moves::move(const std::vector<SimNode*>& nodes) {
  for (SimNode* node : nodes) {
    ++counts_.moves;
    node->crash();
    change_address(*node);
  }
  script_.run_for(dice_.between(0, 2'000) * kMillisecond);
  for (SimNode* node : nodes) {
    if (dice_.chance(1, 3)) { update_peers(*node); }
    node->start();
  }
  if (nodes.size() == 1) { return; }
  // Only the leader records an address, so the operator hands leadership to a member that both can find.
  const auto has_moved = [&nodes](const SimNode* node) { return std::ranges::count(nodes, node) > 0; };
  const SimNode* const stayed = *std::ranges::find_if_not(members_, has_moved);
  wait_until_none([&]() -> std::string {
    if (script_.world.network->are_connected(nodes.front()->place(), nodes.back()->place())) { return {}; }
    if (SimNode* const asked = leader(); has_moved(asked)) {
      asked->later(0, [asked, stayed] {
        std::ignore = asked->node().feature<broker::Admin>().transfer_leadership(stayed->name());
      });
      script_.run_for(kSecond);
    }
    return nodes.front()->name() + " does not find " + nodes.back()->name();
  });
}

/// It copies a log that has the former addresses. On another machine, it needs `peers` to find the others.
void Moves::wipe(SimNode& node) {
  ++counts_.wipes;
  node.crash();
  node.wipe();
  const bool moves = dice_.chance(1, 2);
  if (moves) { change_address(node); }
  if (moves || dice_.chance(1, 2)) { update_peers(node); }
  node.start();
}

/// The snapshot may be from before another member has moved.
void Moves::return_to_snapshot(SimNode& node) {
  node.crash();
  const SimDisk snapshot = node.image();
  node.start();
  settle();
  SimNode* const other = members_[dice_.below(members_.size())];
  if (other != &node && holds()) {
    move({other});
    settle();
  }
  publish();
  settle();
  // The leader reports what the node has acknowledged.
  script_.run_for(kSecond);
  if (!holds()) { return; }
  ++counts_.snapshots;
  script_.world.alarms_expected = true;
  node.crash();
  node.put_back(snapshot);
  node.start();
  wait_until_none([&node] {
    return node.node().status().phase == broker::Phase::failed ? "" : node.name() + " keeps an older copy";
  });
  node.crash();
  node.wipe();  // as storage::condemn_folder does
  node.start();
  script_.world.alarms_expected = false;
}

/// The new member comes first, so it can only take the address of an earlier one.
void Moves::replace(SimNode& node) {
  ++counts_.replacements;
  SimNode*& spare = spares_[dice_.below(spares_.size())];
  members_.push_back(spare);
  change_address(*spare);
  update_peers(*spare);
  spare->start();
  change_members(broker::MemberAction::add, *spare);
  settle();
  change_members(broker::MemberAction::remove, node);
  script_.run_for(dice_.between(0, 1'000) * kMillisecond);
  node.crash();
  node.wipe();
  free_addresses_.push_back(node.address());
  node.move_to("");
  std::erase(members_, &node);
  spare = &node;
}

// --- what they are made of

void Moves::change_address(SimNode& node) {
  std::string address = "host" + std::to_string(++serial_) + ":7401";
  if (!free_addresses_.empty() && dice_.chance(2, 3)) {
    ++counts_.reused_addresses;
    address = free_addresses_[dice_.below(free_addresses_.size())];
    std::erase(free_addresses_, address);
  }
  if (!node.address().empty()) { free_addresses_.push_back(node.address()); }
  node.move_to(address);
}

void Moves::update_peers(SimNode& node) {
  std::vector<std::string> names;
  names.reserve(members_.size());
  for (const SimNode* member : members_) { names.push_back(member->name()); }
  node.set_peers(std::move(names));
}

void Moves::change_members(broker::MemberAction action, const SimNode& node) {
  wait_until_none([&]() -> std::string {
    if (script_.kind_of(node).has_value() == (action == broker::MemberAction::add)) { return {}; }
    SimNode* const asked = leader();
    return asked == nullptr ? "no leader" : "changing " + node.name() + ": " + script_.change(*asked, action, node);
  });
}

void Moves::publish() {
  const std::string body = "event " + std::to_string(++serial_);
  wait_until_none([&] {
    const std::string answer = script_.ask(*members_[dice_.below(members_.size())], body, body);
    return answer.starts_with("stored") || answer.starts_with("duplicate") ? "" : "a write is " + answer;
  });
}

// --- the checks

void Moves::settle() {
  wait_until_none([this] {
    std::string missing;
    for (SimNode* node : members_) {
      if (const std::string own = what_is_missing(*node); !own.empty()) { missing = node->name() + " " + own; }
    }
    return missing;
  });
}

std::string Moves::what_is_missing(SimNode& node) {
  const broker::NodeStatus status = node.node().status();
  if (!status.is_ready()) { return "is not ready: " + status.why + "; " + status.contact.missing_because; }
  const auto own = std::ranges::find(status.members, node.id(), &broker::MemberStatus::node);
  if (own->kind != wire::MemberKind::voter) { fail(node.name() + " is ready, and does not vote"); }
  const RaftChecker& raft = script_.world.checkers->raft;
  if (status.applied_index.value != raft.committed_count() || status.last_index != status.applied_index) {
    return "lags";
  }
  if (!is_voter(*raft.config(), node.id(), node.incarnation())) { return "is no voter"; }
  const std::string& recorded = find_member(*raft.config(), node.id())->raft_address;
  if (recorded != node.address()) { return "is at " + node.address() + ", and CONFIG says " + recorded; }
  const SimNetwork& network = *script_.world.network;
  for (const SimNode* other : members_) {
    if (other != &node && !network.are_connected(node.place(), other->place())) { return "misses " + other->name(); }
  }
  for (const SimNode* other : spares_) {
    const bool is_member = std::ranges::count(members_, other) > 0;
    if (!is_member && network.dials(node.place(), other->place())) { return "still dials " + other->name(); }
  }
  return {};
}

void Moves::wait_until_none(const std::function<std::string()>& missing) {
  const std::uint64_t end_us = script_.world.timeline.now_us() + kSettleUsMax;
  while (holds()) {
    const std::string left = missing();
    if (left.empty()) { return; }
    if (script_.world.timeline.now_us() > end_us) { fail(left); }
    script_.run_for(kSettleLookUs);
  }
}

SimNode* Moves::leader() const {
  const auto found = std::ranges::find_if(
      members_, [](const SimNode* node) { return node->raft_status().role == raft::Role::leader; });
  return found == members_.end() ? nullptr : *found;
}

}  // namespace weir::sim
