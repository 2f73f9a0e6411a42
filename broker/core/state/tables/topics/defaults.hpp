// Settings for all topics that match a pattern (docs/api/topics.md#defaults-for-a-pattern).
// A value whose copies share their rows: no thread rule. Deterministic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/core/names/topic.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/topics/inheritance.hpp"
#include "wire/outcome.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

/// Each new topic is compared with all patterns.
inline constexpr std::size_t kDefaultsMax = 256;

class Defaults {
 public:
  struct Row {
    Pattern pattern;
    wire::TopicSettings settings;
    wire::SenderSettings senders;
    wire::Quota quota = {};
  };

  /// The most specific pattern comes first.
  [[nodiscard]] const std::vector<Row>& rows() const { return *rows_; }
  /// Null if this pattern has no defaults.
  [[nodiscard]] const Row* find(std::string_view pattern) const;
  /// 0 while there are none.
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  [[nodiscard]] bool has_quotas() const { return has_quotas_; }
  /// Whether a quota of bytes covers this topic or partition.
  [[nodiscard]] bool limits_bytes_of(std::string_view topic) const {
    return std::ranges::any_of(rows(),
                               [topic](const Row& row) { return row.quota.bytes != 0 && row.pattern.matches(topic); });
  }

  // --- A topic's settings in force: each that it does not set itself comes from the first pattern that does.
  [[nodiscard]] wire::TopicSettings in_force(std::string_view topic, const wire::TopicSettings& own) const;
  [[nodiscard]] wire::SenderSettings in_force(std::string_view topic, wire::SenderSettings own) const;
  /// effective_settings(), which also say what retention a compacted topic has.
  [[nodiscard]] wire::TopicSettings effective(std::string_view topic, const wire::TopicSettings& own,
                                              const KafkaConfigs& configs) const;
  [[nodiscard]] SettingLayers layers(std::string_view topic, const wire::TopicSettings& own) const;

  /// Does what a TOPIC entry asks of a pattern.
  wire::Outcome change(const wire::TopicChange& asked);

  void save(ImageWriter& image) const;
  /// False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  void replace(std::vector<Row> rows);

  std::shared_ptr<const std::vector<Row>> rows_ = std::make_shared<const std::vector<Row>>();
  std::uint64_t digest_ = 0;
  bool has_quotas_ = false;
};

}  // namespace weir::broker
