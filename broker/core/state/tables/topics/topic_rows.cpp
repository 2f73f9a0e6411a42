#include "broker/core/state/tables/topics/topic_rows.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "values/varint.hpp"

namespace weir::broker {
namespace {

constexpr unsigned kShrunkHasHoles = 8;
constexpr unsigned kShrunkHasOnlyRemovals = 16;

/// Reads a number that this table has written, so it is whole.
[[nodiscard]] std::uint64_t next_varint(const char*& next) {
  std::uint64_t number = 0;
  next += values::read_varint(next, values::kVarintBytesMax, number);
  return number;
}

/// All that a removal does not reset, besides flags.
[[nodiscard]] auto lasting_numbers(Topic& topic) {
  return std::array{&topic.first_offset.value,
                    &topic.removed_to.value,
                    &topic.claims_before.value,
                    &topic.last_position.value,
                    &topic.bytes,
                    &topic.dedup.ids_from_ms,
                    &topic.tombstones_to.value,
                    &topic.dates.removed_at.value,
                    &topic.dates.tombstones_at.value,
                    &topic.dates.compacted_after.value,
                    &topic.created_at.value,
                    &topic.created_after.value,
                    &topic.since_ms,
                    &topic.used_ms};
}

}  // namespace

void TopicRows::add(TopicId topic, const Topic& row) {
  auto whole = std::make_unique<Topic>(row);
  whole->name = store(topic, row.name, {});
  name_bytes_ += row.name.size();
  whole_.set(topic, std::move(whole));
}

Topic& TopicRows::change(TopicId topic) {
  if (!whole_[topic]) { whole_.set(topic, std::make_unique<Topic>(unpack(topic))); }
  return *whole_[topic];
}

void TopicRows::shrink(TopicId topic) {
  Topic row = (*this)[topic];
  std::string numbers;
  values::append_varint(numbers, row.end_flags() | (row.has_holes ? kShrunkHasHoles : 0) |
                                     (row.has_only_removals ? kShrunkHasOnlyRemovals : 0));
  for (const std::uint64_t* const number : lasting_numbers(row)) { values::append_varint(numbers, *number); }
  values::append_varint(numbers, row.settings.expire_ms.value_or(0));
  store(topic, row.name, numbers);
  whole_.erase(topic);
}

void TopicRows::erase(TopicId topic) {
  const std::string_view name = (*this)[topic].name;
  name_bytes_ -= name.size();
  by_name_.erase({name, topic});
  whole_.erase(topic);
  texts_.erase(topic);
}

Topic TopicRows::unpack(TopicId topic) const {
  const char* next = texts_[topic].get();
  if (next == nullptr) { return {.first_offset = Offset{kNumberLimit}, .removed = true}; }
  const std::uint64_t name_size = next_varint(next);
  Topic row{.name = {next, name_size}, .removed = true};
  next += name_size;
  const std::uint64_t flags = next_varint(next);
  row.set_end_flags(flags);
  row.has_holes = (flags & kShrunkHasHoles) != 0;
  row.has_only_removals = (flags & kShrunkHasOnlyRemovals) != 0;
  for (std::uint64_t* const number : lasting_numbers(row)) { *number = next_varint(next); }
  if (const std::uint64_t expire_ms = next_varint(next)) { row.settings.expire_ms = expire_ms; }
  return row;
}

std::string_view TopicRows::store(TopicId topic, std::string_view name, std::string_view numbers) {
  std::string size;
  values::append_varint(size, name.size());
  auto text = std::make_unique_for_overwrite<Bytes>(size.size() + name.size() + numbers.size());
  char* const begin = std::ranges::copy(size, text.get()).out;
  std::ranges::copy(numbers, std::ranges::copy(name, begin).out);
  const std::string_view copy(begin, name.size());
  by_name_.put({copy, topic});
  texts_.set(topic, std::move(text));
  return copy;
}

}  // namespace weir::broker
