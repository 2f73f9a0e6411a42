#include "broker/core/state/tables/groups/dead_letter.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "values/event_marks.hpp"

namespace weir::broker {

std::string_view header_of(const wire::EventView& event, std::string_view name) {
  const auto header = std::ranges::find(event.headers, name, &wire::Header::name);
  return header == event.headers.end() ? std::string_view{} : header->value;
}

void drop_marks(wire::EventView& copy) {
  std::erase_if(copy.headers, [](const wire::Header& header) { return values::is_mark(header.name); });
}

std::optional<PublishedEvent> original_of(wire::EventView letter) {
  const std::string_view digits = header_of(letter, kLetterOffset);
  Offset offset;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), offset.value);
  letter.topic = header_of(letter, kLetterTopic);
  if (error != std::errc{} || end != digits.end() || letter.topic.empty()) { return std::nullopt; }
  letter.id = header_of(letter, kLetterId);
  letter.source = header_of(letter, kLetterSource);
  std::erase_if(letter.headers, [](const wire::Header& header) { return header.name.starts_with(kLetterHeaders); });
  return PublishedEvent{.event = std::move(letter), .offset = offset};
}

PublishedEvent as_published(wire::EventView event, Offset offset) {
  auto original = replayed_group(event.topic) ? original_of(event) : std::nullopt;
  return original ? *std::move(original) : PublishedEvent{.event = std::move(event), .offset = offset};
}

}  // namespace weir::broker
