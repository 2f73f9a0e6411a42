// Those of Kafka's topic configs that have an effect and are no settings of weir (docs/design/kafka.md#configs). They
// are derived from the stored texts, and apply asks only for the policy. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "values/shared_map.hpp"
#include "wire/kafka.hpp"

namespace weir::broker {

inline constexpr const char* kPolicyConfig = "cleanup.policy";
inline constexpr const char* kDeleteRetentionConfig = "delete.retention.ms";
inline constexpr const char* kMinLagConfig = "min.compaction.lag.ms";
inline constexpr const char* kMaxLagConfig = "max.compaction.lag.ms";
inline constexpr const char* kMessageBytesConfig = "max.message.bytes";
inline constexpr const char* kTimestampTypeConfig = "message.timestamp.type";
inline constexpr const char* kTimestampBeforeConfig = "message.timestamp.before.max.ms";
inline constexpr const char* kTimestampAfterConfig = "message.timestamp.after.max.ms";
/// Older versions of Kafka have this one in place of the last two.
inline constexpr const char* kTimestampDifferenceConfig = "message.timestamp.difference.max.ms";

/// Kafka ignores white space around a value.
[[nodiscard]] std::string_view config_text(std::string_view value);
[[nodiscard]] std::optional<std::int64_t> config_number(std::string_view value);

/// No number is above kNumberLimit, which stands for "no limit". So three of them can be added to a time.
struct KafkaConfigs {
  // --- for compaction
  std::optional<std::uint64_t> tombstones_ms = {};  ///< empty = the broker's
  std::uint64_t min_lag_ms = 0;
  std::uint64_t max_lag_ms = kNumberLimit;
  // --- for Kafka's producers
  std::uint64_t batch_bytes_max = kNumberLimit;
  std::uint64_t before_ms_max = kNumberLimit;  ///< how far a timestamp may lie from the broker's clock
  std::uint64_t after_ms_max = kNumberLimit;
  bool has_append_time = false;
  // --- for retention
  bool compacts_and_deletes = false;  ///< the policy `compact,delete`
  friend bool operator==(const KafkaConfigs&, const KafkaConfigs&) = default;

  /// Earlier releases have stored any text. An invalid one counts as not set.
  [[nodiscard]] static KafkaConfigs of(std::span<const wire::NamedBytes> texts);
};

/// Has a row for each topic whose configs are not the defaults. Copies share their rows.
class KafkaConfigTable {
 public:
  struct Row {
    std::string topic;
    KafkaConfigs configs;
  };
  /// The rows whose topics have the same hash.
  using Bucket = std::vector<Row>;

  /// Of a topic, or of one of its partitions. Valid until this copy changes.
  [[nodiscard]] const KafkaConfigs& of(std::string_view partition) const;
  [[nodiscard]] const values::SharedMap<Bucket>& buckets() const { return buckets_; }

  void set(const std::string& topic, const KafkaConfigs& configs);

 private:
  values::SharedMap<Bucket> buckets_;
};

}  // namespace weir::broker
