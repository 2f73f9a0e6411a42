#include "broker/core/state/tables/schedule/key_timers.hpp"

#include "broker/core/state/saving/schema_row.hpp"
#include "broker/core/state/tables/topics/topics.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] bool has_lost_its_event(const Topics& topics, const KeyTimers::Row& row) {
  const Topic whole = topics[row.first.first];
  const KeyTimers::Timer& timer = row.second;
  if (!timer.partition && whole.partitions > 1) { return false; }
  const auto partition = topics.find(values::partition_name(whole.name, timer.partition.value_or(0)));
  return partition && timer.position <= topics[*partition].removed_to;
}

}  // namespace

bool KeyTimers::has_any_of(TopicId topic) const {
  const auto row = table_.rows().lower_bound(Key(topic, ""));
  return row != table_.rows().end() && row->first.first == topic;
}

std::optional<wire::Refused> KeyTimers::refuse(std::uint64_t bytes) const {
  if (bytes_ + bytes <= bytes_max_) { return std::nullopt; }
  wire::Refused refused = wire::refusal(wire::RefusalKind::quota,
                                        std::to_string(queue_.size()) +
                                            " keys have a ttl, and there is no room for more"
                                            "; nothing was stored: wait until some have expired, or delete some",
                                        values::Reason::ttl_table_full);
  refused.names_no_event = true;
  return refused;
}

void KeyTimers::put(const Key& key, const Timer& timer) {
  erase(key);
  table_.put(key, timer);
  enqueue(*table_.rows().find(key));
}

void KeyTimers::enqueue(const Row& row) {
  queue_.emplace(std::pair(row.second.due_ms(), row.second.position), &row);
  bytes_ += bytes_of(row.first.second);
}

void KeyTimers::erase(const Key& key) {
  const Timer* const timer = table_.find(key);
  if (timer == nullptr) { return; }
  queue_.erase({timer->due_ms(), timer->position});
  bytes_ -= bytes_of(key.second);
  table_.erase(key);
}

void KeyTimers::hand_over(const Queue::key_type& place, Position heir, std::uint16_t heir_partition) {
  const auto queued = queue_.find(place);
  if (queued == queue_.end()) { return; }
  auto [key, timer] = *queued->second;
  timer.position = heir;
  timer.partition = heir_partition;
  heir == Position{} ? erase(key) : put(key, timer);
}

bool KeyTimers::drop_cancelled(std::size_t looks) {
  for (; !cancelled_.empty(); cancelled_.pop_back()) {
    while (has_any_of(cancelled_.back())) {
      if (looks-- == 0) { return false; }
      erase(Key(table_.rows().lower_bound(Key(cancelled_.back(), ""))->first));
    }
  }
  return true;
}

bool KeyTimers::drop_erased(const Topics& topics, std::size_t budget) {
  if (!erasure_from_) { return true; }
  for (auto row = table_.rows().lower_bound(*erasure_from_); row != table_.rows().end();) {
    if (budget-- == 0) {
      erasure_from_ = row->first;
      return false;
    }
    if (const Row& seen = *row++; has_lost_its_event(topics, seen)) { erase(Key(seen.first)); }
  }
  erasure_from_.reset();
  return true;
}

/// Without a partition, it is the row of version 10.
void KeyTimers::Timer::compared(ImageWriter& image, const Key& key) const {
  image.number(static_cast<std::uint32_t>(key.first.value));
  image.sized_text(key.second);
  for (const std::uint64_t each : {position.value, stored_ms, ttl_ms}) { image.number(each); }
  if (partition) { image.number(*partition); }
}

void KeyTimers::Timer::save(ImageWriter& image, const Key& key) const {
  RowWriter writer;
  const auto text = writer.text(key.second);
  writer.finish(schema::CreateKeyTimer(writer.builder(), static_cast<std::uint32_t>(key.first.value), text,
                                       position.value, stored_ms, ttl_ms, partition),
                image);
}

KeyTimers::Key KeyTimers::Timer::restore(ImageReader& image) {
  if (image.version() >= kVersionOfLevel7) {
    RowReader reader;
    const auto* const row = reader.read<schema::KeyTimer>(image);
    if (row == nullptr) { return {}; }
    *this = {.position = Position{row->position()},
             .stored_ms = row->stored_ms(),
             .ttl_ms = row->ttl_ms(),
             .partition = row->partition()};
    return {TopicId{row->topic()}, std::string(text_in_row(row->key()))};
  }
  const TopicId topic{image.u32()};
  Key key(topic, image.text(image.u16()));
  for (std::uint64_t* const each : {&position.value, &stored_ms, &ttl_ms}) { *each = image.u64(); }
  return key;
}

bool KeyTimers::restore(ImageReader& image) {
  if (!table_.restore(image)) { return false; }
  for (const Row& row : table_.rows()) { enqueue(row); }
  return queue_.size() == table_.rows().size();
}

}  // namespace weir::broker
