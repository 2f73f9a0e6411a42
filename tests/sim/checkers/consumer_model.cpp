#include "tests/sim/checkers/consumer_model.hpp"

#include <algorithm>
#include <ranges>

namespace weir::sim {
namespace {

constexpr std::uint64_t kWeekMs = 604'800'000;

/// Who holds what. A static member counts by its instance id, because it gets a new member id when it returns.
[[nodiscard]] std::map<std::string, std::string> holdings_in(const wire::KafkaGeneration& generation) {
  std::map<std::string, std::string> holdings;
  for (const wire::KafkaMember& member : generation.members) {
    holdings[member.instance_id.empty() ? member.id : member.instance_id] = member.assignment;
  }
  return holdings;
}

[[nodiscard]] wire::KafkaResult standing_of(const wire::KafkaCommitter& committer,
                                            const wire::KafkaGeneration& generation) {
  using enum wire::KafkaResult;
  if (committer.generation < 0 && generation.members.empty()) { return done; }
  if (committer.generation > generation.number) { return rebalancing; }
  wire::KafkaResult result = unknown_member;
  for (const wire::KafkaMember& member : generation.members) {
    if (member.id == committer.member_id) { return committer.generation == generation.number ? done : old_generation; }
    if (!member.instance_id.empty() && member.instance_id == committer.instance_id) { result = fenced_instance; }
  }
  return result;
}

}  // namespace

wire::Outcome ConsumerModel::apply(const wire::KafkaChange& change, raft::Term term, std::uint64_t time_ms) {
  if (change.action == wire::KafkaAction::rebalance) {
    if (change.term != term) {
      ++deposed_count_;
      return wire::KafkaChanged{.result = wire::KafkaResult::deposed};
    }
    rebalance(change, time_ms);
    return wire::KafkaChanged{};
  }
  if (change.action == wire::KafkaAction::commit) { return wire::KafkaChanged{.result = commit(change, time_ms)}; }
  const auto group = groups_.find(change.name);
  if (group == groups_.end()) { return wire::refusal(wire::RefusalKind::no_group, {}); }
  if (!group->second.generation.members.empty()) {
    return wire::KafkaChanged{.result = wire::KafkaResult::has_members};
  }
  for (const wire::KafkaOffset& each : change.offsets) { group->second.offsets.erase(each.partition); }
  if (change.action == wire::KafkaAction::remove_group) { groups_.erase(group); }
  return wire::KafkaChanged{};
}

void ConsumerModel::rebalance(const wire::KafkaChange& change, std::uint64_t time_ms) {
  Group& group = groups_[change.name];
  const wire::KafkaGeneration& next = change.generation;
  const std::string what = "generation " + std::to_string(next.number) + " of group " + change.name;
  if (next.number < group.generation.number) {
    verdict_.fail(what + " follows generation " + std::to_string(group.generation.number));
  } else if (next.number == group.generation.number && holdings_in(next) != holdings_in(group.generation)) {
    verdict_.fail(what + " has two assignments");
  } else if (holdings_in(next).size() != next.members.size()) {
    verdict_.fail(what + " has a member twice");
  }
  ++(next.number == group.generation.number && !next.members.empty() ? coverage_.static_returns : coverage_.rebalances);
  group.generation = next;
  group.used_ms = time_ms;
  rebalances_.emplace_back(change.name, next);
}

wire::KafkaResult ConsumerModel::commit(const wire::KafkaChange& change, std::uint64_t time_ms) {
  const wire::KafkaResult result = standing_of(change.committer, generation(change.name));
  ++(result == wire::KafkaResult::done ? coverage_.offset_commits : coverage_.fenced_commits);
  if (result != wire::KafkaResult::done) { return result; }
  Group& group = groups_[change.name];
  group.used_ms = time_ms;
  for (const wire::KafkaOffset& each : change.offsets) { group.offsets.insert_or_assign(each.partition, each); }
  return result;
}

bool ConsumerModel::store_offset(const std::string& group, const wire::KafkaOffset& offset) {
  if (!groups_.contains(group)) { return false; }
  groups_.at(group).offsets.insert_or_assign(offset.partition, offset);
  return true;
}

void ConsumerModel::forget_topic(const std::string& topic) {
  for (auto& [name, group] : groups_) {
    std::erase_if(group.offsets,
                  [&topic](const auto& each) { return each.first.substr(0, each.first.find('$')) == topic; });
  }
}

void ConsumerModel::end_idle(std::uint64_t time_ms) {
  const auto oldest = std::ranges::min_element(groups_, {}, [](const auto& named) {
    return std::pair(!named.second.generation.members.empty(), named.second.used_ms);
  });
  if (oldest != groups_.end() && oldest->second.generation.members.empty() &&
      oldest->second.used_ms + kWeekMs < time_ms) {
    groups_.erase(oldest);
  }
}

wire::KafkaGeneration ConsumerModel::generation(const std::string& group) const {
  const auto known = groups_.find(group);
  return known == groups_.end() ? wire::KafkaGeneration{} : known->second.generation;
}

void ConsumerModel::check_assigned(const std::string& group, const wire::KafkaCommitter& member,
                                   const std::string& assignment) const {
  for (const auto& [name, generation] : rebalances_ | std::views::reverse) {
    if (name != group || generation.number != member.generation) { continue; }
    const auto stored = std::ranges::find(generation.members, member.member_id, &wire::KafkaMember::id);
    if (stored != generation.members.end() && stored->assignment == assignment) { return; }
  }
  verdict_.fail("a member of generation " + std::to_string(member.generation) + " receives the assignment '" +
                assignment + "', which is not in the log");
}

bool ConsumerModel::has_groups_of(const broker::LocalState& state) const {
  const broker::KafkaGroups& groups = state.kafka().groups;
  return std::ranges::equal(groups.all(), groups_, [&groups](const auto& theirs, const auto& own) {
    return theirs.first == own.first && theirs.second.generation == own.second.generation &&
           std::ranges::equal(groups.offsets(own.first), own.second.offsets | std::views::values);
  });
}

}  // namespace weir::sim
