#include "broker/core/features/kafka/coordinator.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/state/apply/digest.hpp"

namespace weir::broker {
namespace {

constexpr std::uint32_t kStoreTimeoutMs = 5000;
/// With a tick every 50 ms, a new leader has all groups within two seconds.
constexpr std::size_t kGroupsOpenedPerTick = 256;
/// So much of a client's id stands at the front of its member's id, for people who read lists of members.
constexpr std::size_t kClientIdShownMax = 64;

/// Clients retry while spent groups are about to make way (SpentGroupProposals).
[[nodiscard]] ConsumerError error_of_full_table(const KafkaGroups& groups) {
  return groups.spent().empty() ? ConsumerError::table_full : ConsumerError::unavailable;
}

[[nodiscard]] ConsumerError error_of_store(const wire::Outcome& outcome, const KafkaGroups& groups) {
  if (const auto* changed = std::get_if<wire::KafkaChanged>(&outcome)) {
    return changed->result == wire::KafkaResult::done ? ConsumerError::none : ConsumerError::not_coordinator;
  }
  const wire::RefusalKind kind = std::get<wire::Refused>(outcome).kind;
  if (kind == wire::RefusalKind::quota) { return error_of_full_table(groups); }
  const bool is_final = kind == wire::RefusalKind::conflict || kind == wire::RefusalKind::malformed;
  return is_final ? ConsumerError::invalid_name : ConsumerError::unavailable;
}

}  // namespace

Coordinator::Coordinator(const StateView& state, const Replica& replica, const Clock& clock, std::uint64_t boot_nonce,
                         OwnWrite write)
    : state_(state), replica_(replica), clock_(clock), boot_nonce_(boot_nonce), write_(std::move(write)) {}

bool Coordinator::is_current() const {
  return replica_.leads() && replica_.is_in_own_term(state_.applied_index());
}

void Coordinator::take(ConsumerCall call, ConsumerDone done) {
  if (const ConsumerError error = check(call); error != ConsumerError::none) { return done({.error = error}); }
  const auto desk = open(call.group);
  const bool needs_id = call.action == ConsumerAction::join && call.member.id.empty();
  const std::string new_id = needs_id ? new_member_id(call.member.client_id) : std::string();
  desk->second.group.take(std::move(call), new_id, std::move(done), now_ms());
  settle(desk);
}

ConsumerError Coordinator::check(const ConsumerCall& call) const {
  if (!replica_.leads()) { return ConsumerError::not_coordinator; }
  if (!is_current()) { return ConsumerError::unavailable; }
  if (call.action != ConsumerAction::join) { return ConsumerError::none; }
  // What the log would refuse later is refused now.
  wire::KafkaChange alone{.action = wire::KafkaAction::rebalance,
                          .name = call.group,
                          .generation = {.protocol_type = call.protocol_type, .members = {call.member}}};
  alone.generation.members.front().id = "new";
  if (alone.broken_rule() != nullptr || state_.groups().find(call.group) != nullptr) {
    return ConsumerError::invalid_name;
  }
  const bool has_desk = desks_.contains(call.group) || desks_.size() < kKafkaGroupsMax;
  const bool has_memory = bytes_ + call.member.bytes() <= kKafkaGroupBytesMax;
  if (!has_desk || !has_memory) { return ConsumerError::table_full; }
  const KafkaGroups& groups = state_.kafka().groups;
  return groups.has_room_for(call.group) ? ConsumerError::none : error_of_full_table(groups);
}

Coordinator::Desks::iterator Coordinator::open(const std::string& name) {
  if (const auto desk = desks_.find(name); desk != desks_.end()) { return desk; }
  const KafkaGroups::Group none;
  const KafkaGroups::Group* const stored = state_.kafka().groups.find(name);
  return desks_.emplace(name, Desk{.group = Rebalance((stored == nullptr ? none : *stored).generation, now_ms())})
      .first;
}

void Coordinator::open_stored() {
  const auto& all = state_.kafka().groups.all();
  auto group = all.upper_bound(*opened_to_);
  for (std::size_t left = kGroupsOpenedPerTick; left > 0 && group != all.end(); --left, ++group) {
    if (!group->second.generation.members.empty()) { static_cast<void>(open(group->first)); }
    opened_to_ = group->first;
  }
  if (group == all.end()) { opened_to_.reset(); }
}

void Coordinator::tick() {
  if (!is_current()) { return; }
  if (opened_to_) { open_stored(); }
  const std::uint64_t now = now_ms();
  std::vector<std::string> due;
  for (const auto& [name, desk] : desks_) {
    if (desk.group.wake_ms() <= now) { due.push_back(name); }
  }
  for (const std::string& name : due) {
    if (const auto desk = desks_.find(name); desk != desks_.end()) {
      desk->second.group.tick(now);
      settle(desk);
    }
  }
}

void Coordinator::settle(Desks::iterator desk) {
  const std::string name = desk->first;
  Rebalance& group = desk->second.group;
  Rebalance::Effects effects = group.take_effects();
  bytes_ -= std::exchange(desk->second.bytes, group.bytes());
  bytes_ += desk->second.bytes;
  if (group.is_over()) { desks_.erase(desk); }
  if (effects.store) { store(name, *std::move(effects.store), effects.store_number); }
  for (auto& [done, reply] : effects.replies) { done(std::move(reply)); }
}

void Coordinator::store(const std::string& name, wire::KafkaGeneration generation, std::uint64_t store_number) {
  wire::KafkaChange change{.action = wire::KafkaAction::rebalance,
                           .name = name,
                           .term = replica_.raft().current_term(),
                           .generation = std::move(generation)};
  write_(std::move(change), kStoreTimeoutMs, scope().guard([this, name, store_number](const wire::Outcome& outcome) {
    if (const auto desk = desks_.find(name); desk != desks_.end()) {
      desk->second.group.stored(store_number, error_of_store(outcome, state_.kafka().groups), now_ms());
      settle(desk);
    }
  }));
}

void Coordinator::stop(const std::string& /*why*/) {
  scope().cancel();
  reset();
}

void Coordinator::reset() {
  opened_to_ = std::string();
  bytes_ = 0;
  for (auto& [name, desk] : std::exchange(desks_, {})) {
    desk.group.abandon(ConsumerError::not_coordinator);
    for (auto& [done, reply] : desk.group.take_effects().replies) { done(std::move(reply)); }
  }
}

std::optional<KafkaPhase> Coordinator::phase_of(std::string_view group) const {
  const auto desk = desks_.find(group);
  return desk == desks_.end() ? std::nullopt : std::optional(desk->second.group.phase());
}

std::string Coordinator::new_member_id(std::string_view client_id) {
  const auto is_plain = [](char c) { return c > ' ' && c < '\x7f'; };
  const std::string_view shown = client_id.substr(0, kClientIdShownMax);
  return std::string(shown.begin(), std::ranges::find_if_not(shown, is_plain)) + '-' + digest_text(boot_nonce_) + '-' +
         digest_text(replica_.raft().current_term().value) + digest_text(++last_member_);
}

}  // namespace weir::broker
