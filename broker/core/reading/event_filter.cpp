#include "broker/core/reading/event_filter.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "values/event_marks.hpp"
#include "values/stored_header.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] char lowered(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

/// The rows of an event's headers in the columns of its entry.
[[nodiscard]] auto header_rows(const ReadEvent& event) {
  const auto column = event.entry->columns().header_event;
  const auto rows = std::ranges::equal_range(column, event.ordinal);
  return std::views::iota(static_cast<std::uint32_t>(rows.begin() - column.begin()),
                          static_cast<std::uint32_t>(rows.end() - column.begin()));
}

/// Marks, and the broker's notes of a Kafka record, have no name.
[[nodiscard]] values::StoredHeader header_in_row(const ReadEvent& event, std::uint32_t row) {
  const wire::PublishColumns& columns = event.entry->columns();
  const std::string_view stored = columns.header_name.at(row);
  return values::is_mark(stored) ? values::StoredHeader{} : values::read_header(stored, columns.header_value.at(row));
}

}  // namespace

bool EventFilter::matches(const ReadEvent& event) const {
  return matches_key(event.entry->key(event.ordinal)) && matches_source(event.entry->source(event.ordinal)) &&
         matches_headers(event);
}

bool EventFilter::matches_headers(const ReadEvent& event) const {
  const auto is_met = [&event](const Headers::value_type& wanted) {
    const auto value = header_value(event, wanted.first);
    return value && wanted.second.contains(*value);
  };
  return std::ranges::all_of(headers, is_met);
}

std::optional<std::string> EventFilter::single_key() const {
  return keys.size() == 1 && headers.empty() && sources.empty() ? std::optional(*keys.begin()) : std::nullopt;
}

std::size_t EventFilter::bytes() const {
  // The reader, its channel, the index and its shared result may each have a copy of a term.
  constexpr std::size_t kCopies = 4;
  constexpr std::size_t kNodesBytes = 384;
  std::size_t sum = sizeof(EventFilter);
  for (const std::string& key : keys) { sum += kNodesBytes + kCopies * key.size(); }
  for (const std::string& source : sources) { sum += 2 * kNodesBytes + kCopies * source.size(); }
  for (const auto& [name, wanted] : headers) {
    for (const std::string& value : wanted) { sum += 2 * kNodesBytes + kCopies * (name.size() + value.size()); }
  }
  return sum;
}

std::optional<std::string_view> header_value(const ReadEvent& event, std::string_view name) {
  std::optional<std::string_view> value;
  bool has_exact_name = false;
  for (const std::uint32_t row : header_rows(event)) {
    const values::StoredHeader header = header_in_row(event, row);
    if (header.name == name) {
      has_exact_name = true;
    } else if (has_exact_name || !std::ranges::equal(header.name, name, {}, lowered)) {
      continue;
    }
    value = event.entry->columns().header_value.at(row);
    if (header.kind == values::HeaderKind::null) { value.reset(); }
  }
  return value;
}

void for_each_header(const ReadEvent& event, const std::function<void(std::string_view, std::string_view)>& take) {
  std::string name;
  for (const std::uint32_t row : header_rows(event)) {
    name = header_in_row(event, row).name;
    std::ranges::transform(name, name.begin(), lowered);
    if (!name.empty()) { take(name, event.entry->columns().header_value.at(row)); }
  }
}

}  // namespace weir::broker
