#include "broker/core/state/tables/schedule/envelope.hpp"

#include <charconv>
#include <utility>

namespace weir::broker {
namespace {

/// An envelope's first two headers.
constexpr std::string_view kEnvelopeTopic = "$topic";
constexpr std::string_view kEnvelopeDue = "$due";
constexpr char kRelative = '+';

[[nodiscard]] bool is_envelope(const wire::EventView& event) {
  return event.topic == kScheduleTopic && event.headers.size() >= 2 && event.headers[0].name == kEnvelopeTopic &&
         event.headers[1].name == kEnvelopeDue;
}

}  // namespace

std::string due_after(std::uint64_t delay_ms) {
  return kRelative + std::to_string(delay_ms);
}

std::string due_at(std::uint64_t time_ms) {
  return std::to_string(time_ms);
}

wire::EventView in_envelope(wire::EventView event, std::string_view due) {
  const std::string_view topic = std::exchange(event.topic, kScheduleTopic);
  event.headers.insert(event.headers.begin(),
                       {{.name = kEnvelopeTopic, .value = topic}, {.name = kEnvelopeDue, .value = due}});
  return event;
}

bool is_envelope_header(std::string_view name) {
  return name == kEnvelopeTopic || name == kEnvelopeDue;
}

std::optional<DelayedEvent> open_envelope(wire::EventView envelope, std::uint64_t stored_ms) {
  if (!is_envelope(envelope)) { return std::nullopt; }
  std::string_view due = envelope.headers[1].value;
  const bool is_relative = due.starts_with(kRelative);
  due.remove_prefix(is_relative ? 1 : 0);
  std::uint64_t ms = 0;
  const auto [end, error] = std::from_chars(due.begin(), due.end(), ms);
  envelope.topic = envelope.headers[0].value;
  if (error != std::errc{} || end != due.end() || ms >= kNumberLimit / 2 || envelope.topic.empty() ||
      is_internal(envelope.topic)) {
    return std::nullopt;
  }
  envelope.headers.erase(envelope.headers.begin(), envelope.headers.begin() + 2);
  return DelayedEvent{
      .event = std::move(envelope), .due_ms = ms + (is_relative ? stored_ms : 0), .is_timed = !is_relative};
}

std::string_view destination(const wire::EventView& event) {
  if (event.topic == kStagingTopic) { return values::whole_topic(event.key); }
  return is_envelope(event) ? event.headers[0].value : values::whole_topic(event.topic);
}

}  // namespace weir::broker
