#include "broker/core/state/tables/kafka/kafka_configs.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "values/checksum.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

constexpr KafkaConfigs kDefaultKafkaConfigs;

[[nodiscard]] std::string_view stored_config(std::span<const wire::NamedBytes> texts, std::string_view name) {
  const auto found = std::ranges::find(texts, name, &wire::NamedBytes::name);
  return found == texts.end() ? std::string_view() : config_text(found->bytes);
}

}  // namespace

std::string_view config_text(std::string_view value) {
  constexpr std::string_view kBlanks = " \t\r\n";
  value.remove_prefix(std::min(value.size(), value.find_first_not_of(kBlanks)));
  return value.substr(0, value.find_last_not_of(kBlanks) + 1);
}

std::optional<std::int64_t> config_number(std::string_view value) {
  std::string_view text = config_text(value);
  if (text.starts_with('+') && !text.starts_with("+-")) { text.remove_prefix(1); }
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc{} && end == text.end() ? std::optional(number) : std::nullopt;
}

KafkaConfigs KafkaConfigs::of(std::span<const wire::NamedBytes> texts) {
  const auto number = [texts](std::string_view name, std::int64_t least) -> std::optional<std::uint64_t> {
    const auto stored = config_number(stored_config(texts, name));
    if (!stored || *stored < least) { return std::nullopt; }
    return std::min(static_cast<std::uint64_t>(*stored), kNumberLimit);
  };
  // As in Kafka, a side without a limit of its own has that of the older config.
  const auto side = [&number](std::string_view name) {
    const std::uint64_t own = number(name, 0).value_or(kNumberLimit);
    return own < kNumberLimit ? own : number(kTimestampDifferenceConfig, 0).value_or(kNumberLimit);
  };
  const std::string_view policy = stored_config(texts, kPolicyConfig);
  return {.tombstones_ms = number(kDeleteRetentionConfig, 0),
          .min_lag_ms = number(kMinLagConfig, 0).value_or(0),
          .max_lag_ms = number(kMaxLagConfig, 1).value_or(kNumberLimit),
          .batch_bytes_max = number(kMessageBytesConfig, 0).value_or(kNumberLimit),
          .before_ms_max = side(kTimestampBeforeConfig),
          .after_ms_max = side(kTimestampAfterConfig),
          .has_append_time = stored_config(texts, kTimestampTypeConfig) == "LogAppendTime",
          .compacts_and_deletes = policy.contains("compact") && policy.contains("delete")};
}

const KafkaConfigs& KafkaConfigTable::of(std::string_view partition) const {
  const std::string_view topic = values::whole_topic(partition);
  const Bucket* const bucket = buckets_.empty() ? nullptr : buckets_.find(xxh3(topic));
  if (bucket == nullptr) { return kDefaultKafkaConfigs; }
  const auto row = std::ranges::find(*bucket, topic, &Row::topic);
  return row == bucket->end() ? kDefaultKafkaConfigs : row->configs;
}

void KafkaConfigTable::set(const std::string& topic, const KafkaConfigs& configs) {
  const std::uint64_t hash = xxh3(topic);
  const Bucket* const known = buckets_.find(hash);
  Bucket bucket = known == nullptr ? Bucket() : *known;
  std::erase_if(bucket, [&topic](const Row& row) { return row.topic == topic; });
  if (configs != kDefaultKafkaConfigs) { bucket.push_back({.topic = topic, .configs = configs}); }
  if (bucket.empty()) {
    buckets_.erase(hash);
  } else {
    buckets_.put(hash, std::move(bucket));
  }
}

}  // namespace weir::broker
