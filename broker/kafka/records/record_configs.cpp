#include "broker/kafka/records/record_configs.hpp"

#include <algorithm>
#include <string>

namespace weir::broker::kafka {

std::expected<void, Refusal> RecordConfigs::check_batch(std::size_t bytes) const {
  if (bytes <= topic.batch_bytes_max) { return {}; }
  return refused(Error::message_too_large, "the record batch has " + std::to_string(bytes) +
                                               " bytes, and the topic's " + kMessageBytesConfig + " is " +
                                               std::to_string(topic.batch_bytes_max));
}

std::expected<void, Refusal> RecordConfigs::settle_time(std::int64_t& time_ms) const {
  if (topic.has_append_time) { time_ms = -1; }
  if (time_ms < 0) { return {}; }
  const auto time = static_cast<std::uint64_t>(time_ms);
  const bool is_before = time < now_ms;
  const std::uint64_t limit_ms = is_before ? topic.before_ms_max : topic.after_ms_max;
  if (limit_ms == kNumberLimit || (is_before ? now_ms - time : time - now_ms) <= limit_ms) { return {}; }
  return refused(Error::invalid_timestamp, "the timestamp " + std::to_string(time_ms) + " is more than " +
                                               std::to_string(limit_ms) + " ms " + (is_before ? "before" : "after") +
                                               " the broker's time, " + std::to_string(now_ms) + " (" +
                                               (is_before ? kTimestampBeforeConfig : kTimestampAfterConfig) + ")");
}

/// The row of a producer has no times, so a repeated batch has none either.
std::int64_t append_time(const KafkaConfigs& topic, std::span<const wire::EventResult> results) {
  if (!topic.has_append_time || results.empty()) { return -1; }
  const std::uint64_t time_ms = std::ranges::max(results, {}, &wire::EventResult::time_ms).time_ms;
  return time_ms == 0 ? -1 : static_cast<std::int64_t>(time_ms);
}

}  // namespace weir::broker::kafka
