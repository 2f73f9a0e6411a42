#include "broker/core/state/tables/topics/inheritance.hpp"

#include <algorithm>

#include "broker/core/state/tables/kafka/kafka_configs.hpp"

namespace weir::broker {

wire::TopicSettings merged_settings(const SettingLayers& layers) {
  wire::SettingSlots all;
  for (const wire::TopicSettings& layer : layers) {
    const wire::SettingSlots given = layer.all();
    for (const auto& row : values::kSlottedSettings) {
      const bool counts = row.scope == values::TopicSetting::inherited || &layer == &layers.front();
      if (counts && all[row.slot] == wire::Setting{}) { all[row.slot] = given[row.slot]; }
    }
  }
  wire::TopicSettings settings = wire::TopicSettings::of(all);
  if (settings.compact == true && settings.dedup_ms == wire::Setting{}) {
    settings.dedup_ms = wire::Setting::of(kCompactedDedupMs);
  }
  return settings;
}

wire::TopicSettings effective_settings(SettingLayers layers, const KafkaConfigs& configs) {
  const auto deciding = std::ranges::find_if(layers, [](const auto& layer) { return layer.compact.has_value(); });
  if (deciding != layers.end() && deciding->compact == true && !configs.compacts_and_deletes) {
    for (wire::Setting* const limit : {&deciding->age_ms, &deciding->bytes, &deciding->count}) {
      if (*limit == wire::Setting{}) { *limit = wire::Setting::of(0); }
    }
  }
  return merged_settings(layers);
}

}  // namespace weir::broker
