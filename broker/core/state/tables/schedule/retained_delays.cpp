#include "broker/core/state/tables/schedule/retained_delays.hpp"

#include <algorithm>
#include <set>

#include "broker/core/state/saving/schema_row.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

void RetainedDelay::compared(ImageWriter& image, const Key& key) const {
  for (const std::uint64_t each : {key.first.value, older.due_ms, older.end.value, newer.due_ms, newer.end.value}) {
    image.number(each);
  }
  image.number(key.second);
}

void RetainedDelay::save(ImageWriter& image, const Key& key) const {
  RowWriter writer;
  writer.finish(schema::CreateRetainedDelay(writer.builder(), static_cast<std::uint32_t>(key.first.value), key.second,
                                            older.due_ms, older.end.value, newer.due_ms, newer.end.value),
                image);
}

RetainedDelay::Key RetainedDelay::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::RetainedDelay>(image);
  if (row == nullptr) { return {}; }
  older = {.due_ms = row->older_due_ms(), .end = Offset{row->older_end()}};
  newer = {.due_ms = row->newer_due_ms(), .end = Offset{row->newer_end()}};
  return {TopicId{row->topic()}, row->partition()};
}

void RetainedDelays::add(const RetainedDelay::Key& key, Offset offset, std::uint64_t due_ms) {
  const RetainedDelay* const known = find(key);
  RetainedDelay row = known == nullptr ? RetainedDelay{} : *known;
  RetainedDelay::Run& run = known == nullptr ? row.older : row.newer;
  run = {.due_ms = run.end == Offset{} ? due_ms : std::min(run.due_ms, due_ms), .end = offset.next()};
  put(key, row);
}

void RetainedDelays::follow(std::span<const wire::Floor> floors, const Schedule& schedule, std::uint64_t now_ms,
                            Topics& topics) {
  if (!topics.has_outlived_ids()) { return; }
  std::set<TopicId> followed;
  for (const wire::Floor& floor : floors) {
    const auto topic = topics.find(values::whole_topic(floor.topic));
    if (topic && topics[*topic].dedup.delays_from_ms != 0) { followed.insert(*topic); }
  }
  const std::uint64_t waiting_ms = schedule.queue().empty() ? now_ms : schedule.queue().begin()->first.first;
  for (const TopicId topic : followed) {
    topics.follow_delays_from(topic, std::min({now_ms, waiting_ms, trim(topic, topics)}));
  }
}

std::uint64_t RetainedDelays::trim(TopicId topic, const Topics& topics) {
  std::uint64_t earliest_ms = UINT64_MAX;
  for (auto each = rows().lower_bound(RetainedDelay::Key(topic, 0));
       each != rows().end() && each->first.first == topic;) {
    const auto [key, row] = *each++;
    const Offset floor = topics.partition(values::partition_name(topics[topic].name, key.second)).first_offset;
    if (row.newer.end > floor) { earliest_ms = std::min(earliest_ms, row.newer.due_ms); }
    if (row.older.end > floor) {
      earliest_ms = std::min(earliest_ms, row.older.due_ms);
    } else if (row.newer.end > floor) {
      put(key, {.older = row.newer});
    } else {
      erase(key);
    }
  }
  return earliest_ms;
}

void RetainedDelays::forget(TopicId topic) {
  for (auto each = rows().lower_bound(RetainedDelay::Key(topic, 0));
       each != rows().end() && each->first.first == topic;) {
    erase(RetainedDelay::Key((each++)->first));
  }
}

}  // namespace weir::broker
