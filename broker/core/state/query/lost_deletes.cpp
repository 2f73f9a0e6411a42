#include "broker/core/state/query/lost_deletes.hpp"

#include <algorithm>
#include <string_view>

#include "broker/core/state/query/partitioning.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"

namespace weir::broker {

std::optional<TopicDeletes> deletes_after(const Tables& tables, const wire::EventView& event, Position position) {
  const auto [name, partition] = values::split_partition(event.topic);
  // A Kafka record's tombstone concerns only its own partition.
  const bool is_record = std::ranges::count(event.headers, values::kCreatedHeader, &wire::Header::name) > 0;
  if (is_record || !wire::is_tombstone(event.content_type, event.body) || tables.topics.partition_count(name) < 2) {
    return std::nullopt;
  }
  const Topic& topic = tables.topics[*tables.topics.find(name)];
  const TopicDeletes* const known = tables.key_deletes.find(name);
  TopicDeletes deletes = known == nullptr ? TopicDeletes{} : *known;
  const bool follows_key = partition == partition_of_key(event.key, topic.partitions);
  const std::uint16_t otherwise = event.key.empty() ? TopicDeletes::kKeyless : TopicDeletes::kPlaced;
  TopicDeletes::Last& last = deletes.last[follows_key ? topic.partitions : otherwise];
  last.any = position;
  if (topic.settings.compact != true) { last.uncompacted = position; }
  return deletes;
}

bool has_erased_key(const Tables& tables, const ReadEvent& event) {
  if (tables.erased_keys.rows().empty()) { return false; }
  const auto topic = tables.topics.find(event.entry->topics()[event.entry->topic_number(event.ordinal)]);
  return topic && tables.erased_keys.find(deleted_key(*topic, event.entry->key(event.ordinal))) != nullptr;
}

bool may_have_lost_delete(const Tables& tables, const ReadEvent& event) {
  const Topics& topics = tables.topics;
  const auto own = values::split_partition(event.entry->topics()[event.entry->topic_number(event.ordinal)]);
  const TopicDeletes* const deletes = tables.key_deletes.find(own.topic);
  if (deletes == nullptr || topics.some_removed_to() <= event.position) { return false; }
  const Topic& topic = topics[*topics.find(own.topic)];
  const auto has_lost_later = [&](std::uint32_t partition) {
    const auto other = topics.find(values::partition_name(own.topic, partition));
    return partition != own.number && other && topics[*other].removed_to > event.position;
  };
  const DeletedKey* const exact =
      tables.deleted_keys.find(deleted_key(*topics.find(own.topic), event.entry->key(event.ordinal)));
  if (exact != nullptr && exact->position > event.position && has_lost_later(exact->partition)) { return true; }
  const auto has_any_lost_later = [&] {
    std::uint32_t partition = 0;
    while (partition < topic.partitions && !has_lost_later(partition)) { ++partition; }
    return partition < topic.partitions;
  };
  return std::ranges::any_of(deletes->last, [&](const auto& row) {
    const auto& [partitions, last] = row;
    // Compaction removes the values of a deleted key before retention takes its tombstone.
    if ((topic.settings.compact == true ? last.uncompacted : last.any) <= event.position) { return false; }
    const std::string_view key = event.entry->key(event.ordinal);
    if (partitions == TopicDeletes::kKeyless) { return key.empty() && has_any_lost_later(); }
    return partitions == TopicDeletes::kPlaced ? has_any_lost_later()
                                               : has_lost_later(partition_of_key(key, partitions));
  });
}

}  // namespace weir::broker
