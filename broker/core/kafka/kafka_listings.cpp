#include "broker/core/kafka/kafka_listings.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/core/kafka/assignment.hpp"
#include "broker/core/kafka/transaction_listings.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] FoundPartition find_partition(const StateView& state, std::string_view name) {
  const auto [topic, number] = values::split_partition(name);
  const auto id = state.topics().find_live(topic);
  const std::uint32_t count = id ? state.topics()[*id].partitions : 0U;
  const auto expired = id || state.level() < wire::Level::lifecycle ? std::nullopt : state.topics().find_expired(name);
  if (expired && state.topics()[*expired].may_be_forgotten()) {
    return {.name_kept_ms = state.topics()[*expired].used_ms};
  }
  if (number >= count) { return {.count = count}; }
  PartitionInfo info = state.topics().partition(name);
  info.first_offset = std::max(info.first_offset, state.kafka().notes.deleted_before(name));
  const bool keeps_copied_ids =
      state.level() < wire::Level::copied_ids || state.topics()[*id].settings.keeps_copied_ids == true;
  return {.count = count,
          .exists = true,
          .info = info,
          .topic = state.topics().uuid(*id),
          .keeps_copied_ids = keeps_copied_ids,
          .is_compacted = state.topics()[*id].settings.compact == true};
}

/// The log time of a retained event. If it is packed, a later time stands for it.
[[nodiscard]] std::uint64_t stored_by_ms(const StateView& state, std::string_view partition, Offset offset) {
  const TopicId topic = *state.topics().find(partition);
  if (const auto part = state.topics().events().part_at(topic, offset)) { return part->time_ms; }
  const PackRows& packs = state.packs().rows();
  const std::uint64_t last_ms = state.topics()[topic].last_time_ms;
  return packs.empty() ? last_ms : std::min(last_ms, packs[packs.size() - 1].last_time_ms);
}

/// Adds to the group what it has left to read of a partition from `next` on, and returns that lag.
std::uint64_t add_lag(const StateView& state, KafkaGroupInfo& group, std::string_view partition,
                      const PartitionInfo& info, Offset next) {
  next = std::clamp(next, info.first_offset, info.next_offset);
  const std::uint64_t lag = info.next_offset - next;
  group.lag += lag;
  if (lag > 0 && state.level() >= wire::Level::kafka_commits) {
    const std::uint64_t since_ms =
        std::max(state.kafka().groups.moved_ms(group.name, partition), stored_by_ms(state, partition, next));
    group.waiting_since_ms = group.waiting_since_ms == 0 ? since_ms : std::min(group.waiting_since_ms, since_ms);
  }
  return lag;
}

/// Without its members.
[[nodiscard]] KafkaGroupInfo outline_group(const StateView& state, const Coordinator& coordinator,
                                           const std::string& name, const wire::KafkaGeneration& generation) {
  const KafkaPhase stored = generation.members.empty() ? KafkaPhase::empty : KafkaPhase::stable;
  KafkaGroupInfo group{
      .name = name,
      .phase = coordinator.phase_of(name).value_or(stored),
      .generation = {generation.number, generation.protocol_type, generation.protocol, generation.leader},
      .member_count = generation.members.size()};
  for (wire::KafkaOffset& commit : state.kafka().groups.offsets(name)) {
    const FoundPartition found = find_partition(state, commit.partition);
    if (!found.exists) { continue; }
    const std::uint64_t lag =
        commit.is_in_range() ? add_lag(state, group, commit.partition, found.info, commit.offset) : 0;
    group.offsets.push_back({.commit = std::move(commit), .lag = lag});
  }
  const auto name_of = [](const CommittedOffset& each) -> const std::string& { return each.commit.partition; };
  for (std::string& partition : assigned_partitions(generation)) {
    const auto committed = std::ranges::equal_range(group.offsets, partition, {}, name_of);
    if (!committed.empty() && committed.front().commit.is_in_range()) { continue; }
    if (const FoundPartition found = find_partition(state, partition); found.exists) {
      const std::uint64_t lag = add_lag(state, group, partition, found.info, Offset{});
      group.uncommitted.push_back({.partition = std::move(partition), .lag = lag});
    }
  }
  return group;
}

}  // namespace

FoundPartitions find_partitions(const StateView& state, std::span<const std::string> names) {
  FoundPartitions found{.partitions = {}, .applied = state.last_position(), .level = state.level()};
  found.partitions.reserve(names.size());
  for (const std::string& name : names) { found.partitions.push_back(find_partition(state, name)); }
  return found;
}

void add_first_offset(const StateView& state, std::string_view partition, wire::Outcome& outcome) {
  auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (auto* const published = std::get_if<wire::Published>(&outcome)) {
    published->first_offset = find_partition(state, partition).info.first_offset;
  } else if (refused != nullptr && refused->kind == wire::RefusalKind::unknown_producer) {
    refused->offset = find_partition(state, partition).info.first_offset;
  }
}

std::vector<std::string> find_topic_names(const StateView& state, std::span<const TopicUuid> ids) {
  std::vector<std::string> names;
  names.reserve(ids.size());
  for (const TopicUuid id : ids) {
    const auto topic = state.topics().find_live(id);
    names.emplace_back(topic ? state.topics()[*topic].name : std::string_view());
  }
  return names;
}

std::optional<KafkaGroupInfo> describe_kafka_group(const StateView& state, const Coordinator& coordinator,
                                                   std::string_view name) {
  const KafkaGroups::Group* const stored = state.kafka().groups.find(name);
  if (stored == nullptr) {
    const auto phase = coordinator.phase_of(name);
    return phase ? std::optional(KafkaGroupInfo{.name = std::string(name), .phase = *phase}) : std::nullopt;
  }
  KafkaGroupInfo group = outline_group(state, coordinator, std::string(name), stored->generation);
  group.generation.members = stored->generation.members;
  group.unstable = unstable_partitions(state.tables(), group.name);
  return group;
}

KafkaGroupPage list_kafka_groups(const StateView& state, const Coordinator& coordinator, std::string_view from,
                                 std::size_t looks) {
  KafkaGroupPage page;
  const auto& all = state.kafka().groups.all();
  for (auto group = all.lower_bound(from); group != all.end(); ++group) {
    if (looks == 0) {
      page.next = group->first;
      break;
    }
    page.groups.push_back(outline_group(state, coordinator, group->first, group->second.generation));
    KafkaGroupInfo& listed = page.groups.back();
    looks -=
        std::min(looks, 1 + std::exchange(listed.offsets, {}).size() + std::exchange(listed.uncommitted, {}).size());
  }
  return page;
}

}  // namespace weir::broker
