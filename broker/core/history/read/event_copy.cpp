#include "broker/core/history/read/event_copy.hpp"

#include <array>
#include <cstdint>
#include <string_view>

#include "values/little_endian.hpp"

namespace weir::broker {
namespace {

constexpr std::array kCopiedFields{&wire::EventView::topic, &wire::EventView::id,           &wire::EventView::source,
                                   &wire::EventView::key,   &wire::EventView::content_type, &wire::EventView::body};

template <class Visit>
void visit_texts(const wire::EventView& event, Visit visit) {
  for (const auto field : kCopiedFields) { visit(event.*field); }
  for (const wire::Header& header : event.headers) {
    visit(header.name);
    visit(header.value);
  }
}

[[nodiscard]] std::string_view take_copied_text(std::string_view& rest) {
  const auto size = little_endian::take<std::uint32_t>(rest);
  const std::string_view text = rest.substr(0, size);
  rest.remove_prefix(size);
  return text;
}

}  // namespace

EventCopy::EventCopy(const wire::EventView& event) {
  std::size_t size = 0;
  visit_texts(event, [&size](std::string_view text) { size += sizeof(std::uint32_t) + text.size(); });
  texts_.reserve(size);
  visit_texts(event, [this](std::string_view text) {
    little_endian::append(texts_, static_cast<std::uint32_t>(text.size()));
    texts_.append(text);
  });
}

wire::EventView EventCopy::view() const {
  wire::EventView event;
  std::string_view rest = texts_;
  for (const auto field : kCopiedFields) { event.*field = take_copied_text(rest); }
  while (!rest.empty()) {
    const std::string_view name = take_copied_text(rest);
    event.headers.push_back({.name = name, .value = take_copied_text(rest)});
  }
  return event;
}

}  // namespace weir::broker
