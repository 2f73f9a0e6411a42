#include "broker/core/features/kafka/kafka_listings.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/core/features/kafka/assignment.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] FoundPartition find_partition(const StateView& state, std::string_view name) {
  const auto [topic, number] = values::split_partition(name);
  const auto id = state.topics().find_live(topic);
  const std::uint32_t count = id ? state.topics()[*id].partitions : 0U;
  const auto expired = id ? std::nullopt : state.topics().find_expired(name);
  if (expired && state.topics()[*expired].may_be_forgotten()) {
    return {.name_kept_ms = state.topics()[*expired].used_ms};
  }
  if (number >= count) { return {.count = count}; }
  PartitionInfo info = state.topics().partition(name);
  info.first_offset = std::max(info.first_offset, state.kafka().notes.deleted_before(name));
  const bool keeps_copied_ids = state.topics()[*id].settings.keeps_copied_ids == true;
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

[[nodiscard]] bool is_only_hole_left(const StateView& state, std::string_view partition, Offset next, Offset end) {
  const LastHoles& holes = state.tables().last_holes;
  const auto topic = holes.rows().empty() ? std::nullopt : state.topics().find(partition);
  const LastHole* const hole = topic ? holes.find(*topic) : nullptr;
  return hole != nullptr && hole->first <= next && hole->end == end;
}

/// Adds to the group what it has left to read of a partition from `next` on, and returns that lag.
std::uint64_t add_lag(const StateView& state, KafkaGroupInfo& group, std::string_view partition,
                      const PartitionInfo& info, Offset next) {
  next = std::clamp(next, info.first_offset, info.next_offset);
  const std::uint64_t lag = is_only_hole_left(state, partition, next, info.next_offset) ? 0 : info.next_offset - next;
  group.lag += lag;
  if (lag > 0) {
    const std::uint64_t since_ms =
        std::max(state.kafka().groups.moved_ms(group.name, partition), stored_by_ms(state, partition, next));
    group.waiting_since_ms = group.waiting_since_ms == 0 ? since_ms : std::min(group.waiting_since_ms, since_ms);
  }
  return lag;
}

/// Without its members and lags.
[[nodiscard]] KafkaGroupInfo outline_group(const Coordinator& coordinator, const std::string& name,
                                           const wire::KafkaGeneration& generation) {
  const KafkaPhase stored = generation.members.empty() ? KafkaPhase::empty : KafkaPhase::stable;
  return {.name = name,
          .phase = coordinator.phase_of(name).value_or(stored),
          .generation = {generation.number, generation.protocol_type, generation.protocol, generation.leader},
          .member_count = generation.members.size()};
}

void add_lags(const StateView& state, KafkaGroupInfo& group, const wire::KafkaGeneration& generation) {
  for (wire::KafkaOffset& commit : state.kafka().groups.offsets(group.name)) {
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
}

/// The first partition after `after` for which a transaction has sent an offset of the group; null if there is none.
[[nodiscard]] const std::string* next_unstable(const StateView& state, const std::string& group,
                                               const std::string& after) {
  const auto& staged = state.tables().staged_offsets.index().by_subject;
  const auto next = staged.upper_bound({{group, after}, UINT64_MAX});
  return next != staged.end() && next->first.first == group ? &next->first.second : nullptr;
}

[[nodiscard]] bool is_unstable(const StateView& state, const StagedOffset::Subject& subject) {
  const auto& staged = state.tables().staged_offsets.index().by_subject;
  const auto first = staged.lower_bound({subject, 0});
  return first != staged.end() && first->first == subject;
}

}  // namespace

FoundPartitions find_partitions(const StateView& state, std::span<const std::string> names) {
  FoundPartitions found{.partitions = {}, .applied = state.last_position()};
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

std::vector<FoundOffset> find_offsets(const StateView& state, const std::string& group,
                                      std::span<const std::string> partitions) {
  std::vector<FoundOffset> found(partitions.size());
  if (state.kafka().groups.find(group) == nullptr) { return found; }
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    if (state.topics().has_partition(partitions[i])) {
      found[i].commit = state.kafka().groups.offset(group, partitions[i]);
    }
    found[i].is_unstable = is_unstable(state, {group, partitions[i]});
  }
  return found;
}

std::vector<std::string> list_offset_partitions(const StateView& state, const std::string& group,
                                                const std::string& after, std::size_t count_max) {
  std::vector<std::string> partitions;
  for (wire::KafkaOffset& commit : state.kafka().groups.offsets(group, after, count_max)) {
    partitions.push_back(std::move(commit.partition));
  }
  const std::string* unstable = next_unstable(state, group, after);
  for (std::size_t left = count_max; left > 0 && unstable != nullptr; --left) {
    partitions.push_back(*unstable);
    unstable = next_unstable(state, group, *unstable);
  }
  std::ranges::sort(partitions);
  partitions.erase(std::ranges::unique(partitions).begin(), partitions.end());
  partitions.resize(std::min(partitions.size(), count_max));
  return partitions;
}

bool has_staged_offsets(const StateView& state, const std::string& group) {
  return next_unstable(state, group, {}) != nullptr;
}

std::optional<KafkaGroupInfo> describe_kafka_group(const StateView& state, const Coordinator& coordinator,
                                                   std::string_view name, Lags lags) {
  const KafkaGroups::Group* const stored = state.kafka().groups.find(name);
  if (stored == nullptr) {
    const auto phase = coordinator.phase_of(name);
    return phase ? std::optional(KafkaGroupInfo{.name = std::string(name), .phase = *phase}) : std::nullopt;
  }
  KafkaGroupInfo group = outline_group(coordinator, std::string(name), stored->generation);
  group.generation.members = stored->generation.members;
  if (lags == Lags::computed) { add_lags(state, group, stored->generation); }
  return group;
}

KafkaGroupPage list_kafka_groups(const StateView& state, const Coordinator& coordinator, const KafkaGroupQuery& query,
                                 std::size_t looks) {
  KafkaGroupPage page;
  const auto& all = state.kafka().groups.all();
  for (auto group = all.lower_bound(query.from); group != all.end(); ++group) {
    if (looks == 0 || page.groups.size() == query.count_max) {
      page.next = group->first;
      break;
    }
    if (query.includes && !query.includes(group->first)) {
      --looks;
      continue;
    }
    page.groups.push_back(outline_group(coordinator, group->first, group->second.generation));
    KafkaGroupInfo& listed = page.groups.back();
    if (query.lags == Lags::computed) { add_lags(state, listed, group->second.generation); }
    looks -=
        std::min(looks, 1 + std::exchange(listed.offsets, {}).size() + std::exchange(listed.uncommitted, {}).size());
  }
  return page;
}

}  // namespace weir::broker
