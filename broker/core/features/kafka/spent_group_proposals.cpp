#include "broker/core/features/kafka/spent_group_proposals.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "broker/core/features/kafka/kafka_listings.hpp"
#include "wire/kafka_entry.hpp"

namespace weir::broker {
namespace {

/// Beyond these, groups make way. The last tenth is for those that come before the removals are applied.
constexpr std::size_t kCrowdedGroups = kKafkaGroupsMax / 10 * 9;
constexpr std::size_t kCrowdedGroupBytes = kKafkaGroupBytesMax / 10 * 9;
/// They are applied in one turn of the core strand, in a few milliseconds.
constexpr std::size_t kRemovalsPerEntry = 512;

[[nodiscard]] std::size_t removals_wanted(const KafkaGroups& groups) {
  const std::size_t count = groups.all().size();
  const std::size_t excess =
      groups.saved_bytes() > kCrowdedGroupBytes ? count : count - std::min(count, kCrowdedGroups);
  return std::min({excess, groups.spent().size(), kRemovalsPerEntry});
}

}  // namespace

/// Apply removes a group whatever offsets it has. So the entry goes to the end of the log in the same turn in which the
/// state and all entries before it were checked, and does not wait among the writes of clients.
void SpentGroupProposals::tick() {
  if (!replica_.leads() || state_.applied_index() < proposed_ || !replica_.is_in_own_term(state_.applied_index())) {
    return;
  }
  const std::size_t wanted = removals_wanted(state_.kafka().groups);
  const auto in_flight = wanted > 0 && replica_.raft().would_append(0) ? names_in_flight() : std::nullopt;
  if (!in_flight) { return; }
  wire::KafkaEntry entry;
  for (const auto& [since_ms, name] : state_.kafka().groups.spent()) {
    if (in_flight->contains(name) || coordinator_.phase_of(name) || has_staged_offsets(state_, name)) { continue; }
    entry.changes.push_back({.action = wire::KafkaAction::remove_group, .name = name});
    if (entry.changes.size() == wanted) { break; }
  }
  if (entry.changes.empty()) { return; }
  entry.time_ms = log_time_.next(clock_.wall_ms(), clock_.steady_us());
  // If it is refused, a later tick finds these groups again.
  proposed_ = replica_.propose(raft::Command::kafka, wire::encode(entry)).value_or(raft::Index{});
}

std::optional<std::set<std::string>> SpentGroupProposals::names_in_flight() const {
  const raft::Index first = state_.is_applying() ? state_.applied_index() : state_.applied_index().next();
  const raft::Index last = replica_.raft().last_index();
  std::set<std::string> names;
  if (first > last) { return names; }
  const std::vector<raft::Entry> entries = replica_.raft().tail(first, last, SIZE_MAX);
  if (entries.empty()) { return std::nullopt; }
  for (const raft::Entry& entry : entries) {
    if (entry.command != raft::Command::kafka) { continue; }
    auto decoded = wire::decode_kafka(entry.data);
    if (!decoded) { return std::nullopt; }
    for (wire::KafkaChange& change : decoded->changes) { names.insert(std::move(change.name)); }
  }
  return names;
}

}  // namespace weir::broker
