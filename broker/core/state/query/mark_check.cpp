#include "broker/core/state/query/mark_check.hpp"

#include <string>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "values/event_marks.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

/// Null if the marks fit the event.
[[nodiscard]] const char* misfit_mark(const wire::PublishView& events, std::uint32_t ordinal) {
  const bool is_delayed = events.topics()[events.topic_number(ordinal)] == kScheduleTopic;
  const std::string_view key = events.key(ordinal);
  const auto ttl = events.mark(ordinal, values::kTtlMark);
  if (events.mark(ordinal, values::kLastMark) && (is_delayed || ttl)) {
    return "the last event of a topic has neither a delay nor a ttl";
  }
  if (events.mark(ordinal, values::kReplaceMark) && (!is_delayed || key.empty())) {
    return "replace needs a delay and a key";
  }
  if (!ttl) { return nullptr; }
  if (!values::ttl_ms_of(*ttl)) { return "a ttl is 1 ms to 366 days"; }
  if (key.empty() || key.size() > kTimedKeyBytesMax) { return "a ttl needs a key of at most 1,024 bytes"; }
  const bool is_tombstone =
      events.body_size(ordinal) == 0 && events.event(ordinal).content_type == wire::kTombstoneType;
  return is_tombstone ? "a tombstone has no ttl" : nullptr;
}

}  // namespace

std::optional<wire::Refused> MarkCheck::check(const Tables& tables, const wire::PublishView& events,
                                              std::uint32_t ordinal) {
  using wire::RefusalKind;
  const std::string_view topic = destination(events, ordinal);
  if (topic != open_ && (closing_.contains(topic) || tables.topics.is_closed(topic))) {
    return wire::refusal(RefusalKind::topic_closed, "topic '" + std::string(topic) + "' is closed; nothing was stored");
  }
  open_ = topic;
  if (events.columns().header_count() == 0) { return std::nullopt; }
  if (const char* const why = misfit_mark(events, ordinal)) { return wire::refusal(RefusalKind::malformed, why); }
  if (events.mark(ordinal, values::kLastMark)) {
    if (tables.topics.partition_count(topic) > 1) {
      return wire::refusal(RefusalKind::conflict,
                           "topic '" + std::string(topic) + "' has partitions, and cannot be closed");
    }
    if (is_internal(topic)) {
      return wire::refusal(RefusalKind::malformed, "the broker's own topics cannot be closed");
    }
    closing_.insert(std::exchange(open_, {}));
  }
  if (!events.mark(ordinal, values::kTtlMark)) { return std::nullopt; }
  const auto known = tables.topics.find(topic);
  if (known && tables.key_timers.find(*known, events.key(ordinal)) != nullptr) { return std::nullopt; }
  timer_bytes_ += KeyTimers::bytes_of(events.key(ordinal));
  return tables.key_timers.refuse(timer_bytes_);
}

}  // namespace weir::broker
