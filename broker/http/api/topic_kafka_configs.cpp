#include "broker/http/api/topic_kafka_configs.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/http/inputs/reader.hpp"
#include "broker/http/text/json_text.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {
namespace {

/// As deep as the other settings may be.
constexpr std::size_t kConfigsDepthMax = 4;

/// How a lower value of a config ends data of a compacted topic.
struct ConfigRisk {
  ConfigLoss loss;
  std::uint64_t (*kept_ms)(const KafkaConfigs& configs, std::uint64_t tombstones_ms);
};

struct ConfigRow {
  std::string_view name;
  std::optional<ConfigRisk> risk;  ///< empty: no change of it ends data
};

constexpr auto kConfigsWithEffect = std::to_array<ConfigRow>({
    {kDeleteRetentionConfig,
     ConfigRisk{
         {"shorter-tombstones", "a lower delete.retention.ms deletes tombstones earlier, and slow readers miss them"},
         [](const KafkaConfigs& configs, std::uint64_t ms) { return configs.tombstones_ms.value_or(ms); }}},
    {kMinLagConfig,
     ConfigRisk{{"shorter-lag", "a lower min.compaction.lag.ms lets compaction delete the history that it has kept"},
                [](const KafkaConfigs& configs, std::uint64_t /*ms*/) { return configs.min_lag_ms; }}},
    {kMaxLagConfig, std::nullopt},  // it hastens only what compaction may do at any time
    {kMessageBytesConfig, std::nullopt},
    {kTimestampTypeConfig, std::nullopt},
    {kTimestampBeforeConfig, std::nullopt},
    {kTimestampAfterConfig, std::nullopt},
    {kTimestampDifferenceConfig, std::nullopt},
    {kPolicyConfig, std::nullopt},  // it acts through the retention in force, whose losses a dry run counts
});
/// The setting `compact` says all that the other policies do.
constexpr const char* kCompactAndDelete = "compact,delete";

[[nodiscard]] bool config_has_effect(std::string_view name) {
  return std::ranges::contains(kConfigsWithEffect, name, &ConfigRow::name);
}

[[nodiscard]] std::vector<wire::NamedBytes> texts_of_configs(const KafkaConfigs& configs) {
  const KafkaConfigs defaults;
  std::vector<wire::NamedBytes> texts;
  const auto add = [&](const char* name, std::uint64_t KafkaConfigs::* number) {
    if (configs.*number != defaults.*number) { texts.push_back({name, std::to_string(configs.*number)}); }
  };
  if (configs.tombstones_ms) { texts.push_back({kDeleteRetentionConfig, std::to_string(*configs.tombstones_ms)}); }
  add(kMinLagConfig, &KafkaConfigs::min_lag_ms);
  add(kMaxLagConfig, &KafkaConfigs::max_lag_ms);
  add(kMessageBytesConfig, &KafkaConfigs::batch_bytes_max);
  add(kTimestampBeforeConfig, &KafkaConfigs::before_ms_max);
  add(kTimestampAfterConfig, &KafkaConfigs::after_ms_max);
  if (configs.has_append_time) { texts.push_back({kTimestampTypeConfig, "LogAppendTime"}); }
  if (configs.compacts_and_deletes) { texts.push_back({kPolicyConfig, kCompactAndDelete}); }
  return texts;
}

[[nodiscard]] std::expected<void, std::string> check_config_text(const wire::NamedBytes& config) {
  if (!config_has_effect(config.name)) {
    std::string known;
    for (const ConfigRow& row : kConfigsWithEffect) { known.append(known.empty() ? "" : ", ").append(row.name); }
    return std::unexpected("kafka_configs has no " + values::quoted(config.name) + "; it takes " + known);
  }
  if (config.name == kPolicyConfig) {
    if (config.bytes == kCompactAndDelete) { return {}; }
    return std::unexpected(config.name + " must be compact,delete here; for the other policies, set compact");
  }
  if (config.name == kTimestampTypeConfig) {
    if (config.bytes == "CreateTime" || config.bytes == "LogAppendTime") { return {}; }
    return std::unexpected(config.name + " must be CreateTime or LogAppendTime, not " + values::quoted(config.bytes));
  }
  const std::int64_t least = config.name == kMaxLagConfig ? 1 : 0;
  if (config_number(config.bytes).value_or(-1) >= least) { return {}; }
  return std::unexpected(config.name + " must be a whole number from " + std::to_string(least) + " on, not " +
                         values::quoted(config.bytes));
}

}  // namespace

std::expected<std::optional<KafkaConfigs>, Failure> parse_kafka_configs(std::string_view body) {
  auto members = members_of_body(body, kConfigsDepthMax);
  if (!members) { return std::unexpected(std::move(members.error())); }
  const auto setting = std::ranges::find(*members, kKafkaConfigsSetting, &JsonMember::name);
  if (setting == members->end()) { return std::nullopt; }
  if (json_kind(setting->value) == JsonKind::null) { return KafkaConfigs{}; }
  if (json_kind(setting->value) != JsonKind::object) {
    return invalid_value(kKafkaConfigsSetting, "an object or null");
  }
  std::vector<wire::NamedBytes> texts;
  for (const auto& [name, value] : json_members(setting->value)) {
    texts.push_back({name, json_as_text(value)});
    if (auto checked = check_config_text(texts.back()); !checked) {
      return std::unexpected(bad_request(std::move(checked.error())));
    }
  }
  return KafkaConfigs::of(texts);
}

std::vector<ConfigLoss> config_losses(const KafkaConfigs& before, const KafkaConfigs& after,
                                      std::uint64_t tombstones_ms) {
  std::vector<ConfigLoss> losses;
  for (const ConfigRow& row : kConfigsWithEffect) {
    if (row.risk && row.risk->kept_ms(after, tombstones_ms) < row.risk->kept_ms(before, tombstones_ms)) {
      losses.push_back(row.risk->loss);
    }
  }
  return losses;
}

std::string with_kafka_configs(std::string settings, const KafkaConfigs& configs) {
  if (configs == KafkaConfigs{}) { return settings; }
  std::string json;
  JsonObject object(json);
  for (const auto& [name, text] : texts_of_configs(configs)) { object.text(name, text); }
  object.end();
  add_last_member(settings, kKafkaConfigsSetting, json);
  return settings;
}

std::vector<wire::NamedBytes> replace_kafka_configs(std::vector<wire::NamedBytes> stored, const KafkaConfigs& configs) {
  std::erase_if(stored, [](const wire::NamedBytes& config) { return config_has_effect(config.name); });
  for (wire::NamedBytes& config : texts_of_configs(configs)) { stored.push_back(std::move(config)); }
  std::ranges::sort(stored, {}, &wire::NamedBytes::name);
  return stored;
}

}  // namespace weir::broker::http
