#include "broker/kafka/apis/topic_configs.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/kafka/apis/topic_config_list.hpp"

namespace weir::broker::kafka {
namespace {

using wire::Setting;
using Texts = std::map<std::string, std::string, std::less<>>;

struct Policy {
  bool compacts = false;
  bool deletes = false;

  [[nodiscard]] std::string text() const {
    if (!compacts) { return "delete"; }
    return deletes ? "compact,delete" : "compact";
  }
};

[[nodiscard]] Policy parse_policy(std::string_view text) {
  const std::vector<std::string_view> words = config_words(text);
  return {.compacts = std::ranges::count(words, "compact") > 0, .deletes = std::ranges::count(words, "delete") > 0};
}

[[nodiscard]] Texts notes_of(const TopicInfo& topic) {
  Texts notes;
  for (const wire::NamedBytes& each : topic.kafka_configs) { notes.emplace(each.name, each.bytes); }
  return notes;
}

/// A compacted topic without limits has either policy. Then it is the one that was set.
[[nodiscard]] Policy policy_of(const TopicInfo& topic, const HttpLimits& limits) {
  if (topic.in_force.compact != true) { return {.deletes = true}; }
  return {.compacts = true,
          .deletes = KafkaConfigs::of(topic.kafka_configs).compacts_and_deletes ||
                     !limits_of(limits.retention, topic.in_force).none()};
}

[[nodiscard]] std::string limit_text(std::uint64_t limit) {
  return limit == 0 ? "-1" : std::to_string(limit);
}

/// The configs that are set for the topic itself. While it is only compacted, its limits are just notes.
[[nodiscard]] Texts own_configs(const TopicInfo& topic, const HttpLimits& limits) {
  Texts own = notes_of(topic);
  const Policy policy = policy_of(topic, limits);
  own.erase(kPolicyConfig);
  if (topic.settings.compact) { own[kPolicyConfig] = policy.text(); }
  if (!policy.deletes) { return own; }
  for (const auto& [name, setting] :
       {std::pair(kRetentionMsConfig, topic.settings.age_ms), {kRetentionBytesConfig, topic.settings.bytes}}) {
    own.erase(name);
    if (setting.kind != Setting::Kind::unset) { own[name] = limit_text(setting.value); }
  }
  return own;
}

[[nodiscard]] Configs reported(const Texts& own, Texts all) {
  for (const auto& [name, value] : own) { all[name] = value; }
  Configs configs;
  for (const auto& [name, value] : all) {
    configs.push_back({.config = {name, value}, .source = own.contains(name) ? kSetForTopic : kSetByDefault});
  }
  return configs;
}

/// Kafka says "no limit" with the highest number that it has.
[[nodiscard]] std::string span_text(std::uint64_t span_ms) {
  return span_ms == kNumberLimit ? std::to_string(INT64_MAX) : std::to_string(span_ms);
}

[[nodiscard]] std::size_t majority_of(std::size_t voters) {
  return (voters / 2) + 1;
}

[[nodiscard]] std::unexpected<Refusal> config_too_long() {
  return refused(Error::invalid_config, "the value of a config has at most 4,096 bytes");
}

[[nodiscard]] std::string edited_list(std::string_view list, const ConfigEdit& edit) {
  const std::string given = edit.config.value.value_or("");
  std::vector<std::string_view> words = config_words(list);
  for (const std::string_view word : config_words(given)) {
    std::erase(words, word);
    if (edit.operation == ConfigEdit::kAppend) { words.push_back(word); }
  }
  std::string text;
  for (const std::string_view word : words) { text.append(text.empty() ? "" : ",").append(word); }
  return text;
}

[[nodiscard]] std::expected<void, Refusal> apply_edit(const ConfigEdit& edit, Policy before, Texts& configs) {
  const auto& [name, value] = edit.config;
  if (edit.operation == ConfigEdit::kDelete || (edit.operation == ConfigEdit::kSet && !value)) {
    configs.erase(name);
    return {};
  }
  if (value.value_or("").size() > wire::kKafkaNoteBytesMax) { return config_too_long(); }
  if (edit.operation == ConfigEdit::kSet) {
    configs[name] = value.value_or("");
  } else if (is_list_config(name) &&
             (edit.operation == ConfigEdit::kAppend || edit.operation == ConfigEdit::kSubtract)) {
    std::string& list = configs.try_emplace(name, name == kPolicyConfig ? before.text() : "").first->second;
    list = edited_list(list, edit);
    if (list.size() > wire::kKafkaNoteBytesMax) { return config_too_long(); }
  } else {
    return refused(Error::invalid_config, "only a list, such as cleanup.policy, can be appended to or subtracted from");
  }
  return {};
}

/// `stored` are those that the topic has now.
[[nodiscard]] std::expected<void, Refusal> check_configs(const Texts& configs, const Texts& stored,
                                                         std::size_t voters) {
  if (configs.size() > wire::kTopicConfigsMax) {
    return refused(Error::invalid_config, "a topic has at most " + std::to_string(wire::kTopicConfigsMax) + " configs");
  }
  std::vector<wire::NamedBytes> all;
  bool has_new_lag = false;
  for (const auto& [name, value] : configs) {
    all.push_back({name, value});
    if (const auto known = stored.find(name); known != stored.end() && known->second == value) { continue; }
    if (auto checked = check_config(name, value); !checked) { return checked; }
    has_new_lag = has_new_lag || name == kMinLagConfig || name == kMaxLagConfig;
    // As in Kafka, more replicas than there are mean all of them.
    const std::size_t majority = majority_of(voters);
    if (name == kMinReplicasConfig && voters > majority &&
        std::cmp_greater(config_number(value).value_or(0), majority)) {
      return refused(Error::invalid_config, "weir acknowledges a write once " + std::to_string(majority) + " of its " +
                                                std::to_string(voters) + " voters have it on disk, so " + name +
                                                " cannot be more");
    }
  }
  if (const KafkaConfigs meant = KafkaConfigs::of(all); has_new_lag && meant.min_lag_ms > meant.max_lag_ms) {
    return refused(Error::invalid_config, std::string(kMinLagConfig) + " must not be above " + kMaxLagConfig);
  }
  return {};
}

/// Kafka's 0 keeps as little as it can. weir's least is 1.
[[nodiscard]] Setting limit_setting(const Texts& configs, const char* name) {
  const auto config = configs.find(name);
  if (config == configs.end()) { return {}; }
  const std::int64_t number = config_number(config->second).value_or(-1);
  if (number < 0 || std::cmp_greater_equal(number, kNumberLimit)) { return {.kind = Setting::Kind::off}; }
  return {.kind = Setting::Kind::value, .value = std::max<std::uint64_t>(1, static_cast<std::uint64_t>(number))};
}

/// Requires valid configs. `otherwise` is the policy that holds if the topic sets none.
[[nodiscard]] wire::TopicChange settings_of(const std::string& topic, const Texts& configs, Policy otherwise) {
  const auto set = configs.find(kPolicyConfig);
  const Policy policy = set == configs.end() ? otherwise : parse_policy(set->second);
  constexpr Setting kOff{.kind = Setting::Kind::off};
  wire::TopicChange change{.topic = topic,
                           .action = wire::TopicAction::change,
                           .settings = {limit_setting(configs, kRetentionMsConfig),
                                        limit_setting(configs, kRetentionBytesConfig), wire::kKept, wire::kKept}};
  // Kafka deletes nothing of a topic that is only compacted, whatever its limits say.
  if (!policy.deletes) { change.settings = {kOff, kOff, kOff, wire::kKept}; }
  if (set != configs.end()) { change.settings.compact = policy.compacts; }
  change.unsets_compact = set == configs.end();
  return change;
}

}  // namespace

Configs topic_configs(const TopicInfo& topic, const HttpLimits& limits, std::size_t voters) {
  const RetentionLimits retention = limits_of(limits.retention, topic.in_force);
  const KafkaConfigs meant = KafkaConfigs::of(topic.kafka_configs);
  Configs configs =
      reported(own_configs(topic, limits), {{kPolicyConfig, policy_of(topic, limits).text()},
                                            {kRetentionMsConfig, limit_text(retention.age_ms)},
                                            {kRetentionBytesConfig, limit_text(retention.bytes)},
                                            {kDeleteRetentionConfig, std::to_string(limits.tombstones_ms)},
                                            {kMinLagConfig, span_text(meant.min_lag_ms)},
                                            {kMaxLagConfig, span_text(meant.max_lag_ms)},
                                            {kMessageBytesConfig, std::to_string(limits.event_bytes_max)},
                                            {kTimestampTypeConfig, "CreateTime"},
                                            {kTimestampBeforeConfig, span_text(meant.before_ms_max)},
                                            {kTimestampAfterConfig, span_text(meant.after_ms_max)},
                                            {kMinReplicasConfig, std::to_string(majority_of(voters))},
                                            {"compression.type", "uncompressed"},
                                            {"unclean.leader.election.enable", "false"}});
  for (DescribeConfigsResponse::Config& each : configs) { each.config = as_reported(std::move(each.config), limits); }
  return configs;
}

Configs broker_configs(const HttpLimits& limits, std::size_t voters) {
  Configs configs = reported({}, {{"log.cleanup.policy", "delete"},
                                  {"log.cleaner.delete.retention.ms", std::to_string(limits.tombstones_ms)},
                                  {"log.retention.ms", limit_text(limits.retention.age_ms)},
                                  {"log.retention.bytes", limit_text(limits.retention.bytes)},
                                  {"log.message.timestamp.type", "CreateTime"},
                                  {"message.max.bytes", std::to_string(limits.event_bytes_max)},
                                  {kMinReplicasConfig, std::to_string(majority_of(voters))},
                                  {"num.partitions", std::to_string(limits.kafka_partitions)}});
  for (DescribeConfigsResponse::Config& config : configs) { config.is_read_only = true; }
  return configs;
}

ConfigValue as_reported(ConfigValue config, const HttpLimits& limits) {
  if (config.name == kMessageBytesConfig &&
      std::cmp_greater(config_number(config.value.value_or("")).value_or(0), limits.event_bytes_max)) {
    config.value = std::to_string(limits.event_bytes_max);
  }
  return config;
}

wire::TopicChange ConfigChange::joined() const {
  wire::TopicChange change = settings.value_or(
      wire::TopicChange{.topic = notes.name, .action = wire::TopicAction::change, .settings = wire::kAllKept});
  change.kafka_configs = notes.configs;
  return change;
}

std::expected<ConfigChange, Refusal> change_configs(const TopicInfo& topic, const std::vector<ConfigEdit>& edits,
                                                    Others others, const HttpLimits& limits, std::size_t voters) {
  const Policy before = policy_of(topic, limits);
  const Texts stored = own_configs(topic, limits);
  Texts configs = others == Others::stay ? stored : Texts{};
  bool concerns_settings = others == Others::go;
  for (const ConfigEdit& edit : edits) {
    if (auto applied = apply_edit(edit, before, configs); !applied) {
      return std::unexpected(std::move(applied.error()));
    }
    const std::string& name = edit.config.name;
    concerns_settings =
        concerns_settings || name == kPolicyConfig || name == kRetentionMsConfig || name == kRetentionBytesConfig;
  }
  if (auto checked = check_configs(configs, stored, voters); !checked) {
    return std::unexpected(std::move(checked.error()));
  }
  ConfigChange change{.settings = {}, .notes = {.action = wire::KafkaAction::configure, .name = topic.name}};
  // A topic that is compacted without saying so itself has that from the defaults of a pattern.
  if (concerns_settings) {
    change.settings = settings_of(topic.name, configs, topic.settings.compact ? Policy{.deletes = true} : before);
  } else if (!KafkaConfigs::of(topic.kafka_configs).compacts_and_deletes) {
    configs.erase(kPolicyConfig);  // it is only derived, and once stored, would let the topic inherit retention
  }
  for (auto& [name, value] : configs) { change.notes.configs.push_back({name, std::move(value)}); }
  return change;
}

}  // namespace weir::broker::kafka
