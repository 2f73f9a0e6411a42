// The effects of a change of topics that a dry run names, as it cannot count them (docs/api/topics.md#dry-runs).
// Pure: no thread rule.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "broker/http/api/topic_kafka_configs.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

class UncountedEffects {
 public:
  /// Both are the settings in force.
  void add_change(const wire::TopicSettings& before, const wire::TopicSettings& after);
  /// Only what concerns events that have yet to come.
  void add_future(const wire::TopicSettings& after);
  void add_shorter_dedup() { effects_.insert(Effect::shorter_dedup); }
  void add_removal() { effects_.insert(Effect::removal); }
  void add_of_configs(const std::vector<ConfigLoss>& losses) { of_configs_.append_range(losses); }
  /// An array; empty if there is no such effect.
  [[nodiscard]] std::string json() const;

 private:
  enum class Effect : std::uint8_t { compaction, expiry, shorter_dedup, expiry_ends_dedup, removal };

  std::set<Effect> effects_;
  std::vector<ConfigLoss> of_configs_;
};

}  // namespace weir::broker::http
