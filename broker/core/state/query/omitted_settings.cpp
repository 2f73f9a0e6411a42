#include "broker/core/state/query/omitted_settings.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/ports/retention_limits.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/core/state/tables/topics/topic_rules.hpp"

namespace weir::broker {
namespace {

/// How long a topic keeps events and ids. More is longer, and kNumberLimit is no limit.
struct Lifetimes {
  std::uint64_t age_ms = 0;
  std::uint64_t bytes = 0;
  std::uint64_t count = 0;
  bool is_compacted = false;
  bool ids_follow_events = false;
  std::uint64_t ids_min_ms = 0;
  std::uint64_t ids_max_ms = 0;

  [[nodiscard]] bool are_shorter_than(const Lifetimes& other) const {
    const bool loses_events =
        age_ms < other.age_ms || bytes < other.bytes || count < other.count || (is_compacted && !other.is_compacted);
    return loses_events || loses_ids_of(other);
  }
  [[nodiscard]] bool loses_ids_of(const Lifetimes& other) const {
    return !(ids_follow_events && other.ids_follow_events) && ids_min_ms < other.ids_max_ms;
  }
};

[[nodiscard]] Lifetimes lifetimes_of(const wire::TopicSettings& effective, const RetentionLimits& broker) {
  using Kind = wire::Setting::Kind;
  const RetentionLimits limits = limits_of(broker, effective);
  const auto bound = [](std::uint64_t limit) { return limit == 0 ? kNumberLimit : limit; };
  const wire::Setting window = effective.dedup_ms;
  Lifetimes lifetimes{.age_ms = bound(limits.age_ms),
                      .bytes = bound(limits.bytes),
                      .count = bound(limits.count),
                      .is_compacted = effective.compact == true,
                      .ids_follow_events = window.kind == Kind::unset || window.kind == Kind::retained};
  if (lifetimes.ids_follow_events) {
    lifetimes.ids_max_ms = std::max(lifetimes.age_ms, kRetainedWindowMsMin);
    lifetimes.ids_min_ms = limits.bytes == 0 && limits.count == 0 ? lifetimes.ids_max_ms : kRetainedWindowMsMin;
  } else {
    lifetimes.ids_min_ms = lifetimes.ids_max_ms = window.kind == Kind::forever ? UINT64_MAX : window.value;
  }
  return lifetimes;
}

/// The layers of an affected topic. The PUT replaces one of them.
struct Affected {
  SettingLayers layers;
  std::size_t replaced = 0;
  KafkaConfigs configs = {};
};

/// The names of the omitted settings that matter to this topic; empty if it loses nothing by them.
[[nodiscard]] std::string harmful_omissions(const wire::TopicChange& asked, const Affected& topic) {
  const wire::SettingSlots before = topic.layers[topic.replaced].all();
  const RetentionLimits broker{
      .age_ms = asked.omitted.broker_age_ms, .bytes = asked.omitted.broker_bytes, .count = asked.omitted.broker_count};
  const auto keeping = [&](unsigned slots) {
    SettingLayers layers = topic.layers;
    wire::SettingSlots all = asked.applied_to(layers[topic.replaced]).all();
    for (std::size_t slot = 0; slot < all.size(); ++slot) {
      if ((slots & (1U << slot)) != 0) { all[slot] = before[slot]; }
    }
    layers[topic.replaced] = wire::TopicSettings::of(all);
    return lifetimes_of(effective_settings(std::move(layers), topic.configs), broker);
  };
  const Lifetimes after = keeping(0);
  if (!after.are_shorter_than(keeping(asked.omitted.slots))) { return {}; }
  std::string names;
  for (const auto& row : values::kSlottedSettings) {
    if (asked.omitted.has(row) && after.are_shorter_than(keeping(1U << row.slot))) {
      names.append(names.empty() ? "" : " and ").append(row.name);
    }
  }
  return names;
}

/// Checks the topics that match only this pattern and wider ones, and then those that each other pattern shares with
/// it.
[[nodiscard]] std::string harmful_omissions(const wire::TopicChange& asked, const Defaults& defaults,
                                            const Defaults::Row& pattern) {
  std::vector<const Defaults::Row*> wider;
  std::vector<const Defaults::Row*> sharing{&pattern};
  for (const Defaults::Row& row : defaults.rows()) {
    if (&row == &pattern || !row.pattern.overlaps(pattern.pattern)) { continue; }
    (row.pattern.covers(pattern.pattern) ? wider : sharing).push_back(&row);
  }
  wider.push_back(&pattern);
  for (const Defaults::Row* const other : sharing) {
    std::vector<const Defaults::Row*> matching = wider;
    if (other != &pattern) { matching.push_back(other); }
    std::ranges::sort(matching);  // the order of rows()
    Affected topic{.layers = SettingLayers(1)};
    for (const Defaults::Row* const row : matching) {
      if (row == &pattern) { topic.replaced = topic.layers.size(); }
      topic.layers.push_back(row->settings);
    }
    // A topic that opts out of the pattern's compaction inherits its retention.
    for (const std::optional<bool> compact : {std::optional<bool>(), std::optional(false)}) {
      topic.layers.front().compact = compact;
      if (std::string names = harmful_omissions(asked, topic); !names.empty()) { return names; }
    }
  }
  return {};
}

}  // namespace

std::optional<wire::Refused> check_omissions(const wire::TopicChange& asked, const Defaults& defaults,
                                             const std::optional<TopicInfo>& topic) {
  std::string names;
  const Defaults::Row* const pattern = defaults.find(asked.topic);
  if (pattern != nullptr && pattern->is_plan()) { return std::nullopt; }  // it has no setting to lose
  if (pattern != nullptr && topic) {
    const auto matches = [&topic](const Defaults::Row& row) { return row.pattern.matches(topic->name); };
    const auto closer = static_cast<std::size_t>(std::count_if(defaults.rows().data(), pattern, matches));
    names = harmful_omissions(asked, {.layers = defaults.layers(topic->name, topic->settings), .replaced = 1 + closer});
  } else if (pattern != nullptr) {
    names = harmful_omissions(asked, defaults, *pattern);
  } else if (topic) {
    names = harmful_omissions(asked, {.layers = defaults.layers(asked.topic, topic->settings),
                                      .configs = KafkaConfigs::of(asked.kafka_configs.value_or(topic->kafka_configs))});
  }
  if (names.empty()) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::conflict,
                       "without " + names + ", '" + (pattern != nullptr && topic ? topic->name : asked.topic) +
                           "' would keep events or ids for less long; nothing was changed: repeat the setting, reset "
                           "it with null, or use PATCH");
}

std::optional<wire::Refused> check_omissions(const wire::TopicChange& asked, const StateView& state) {
  if (asked.omitted.slots == 0) { return std::nullopt; }
  std::optional<TopicInfo> topic;
  if (const auto known = state.topics().find_live(asked.topic)) {
    topic = state.topics().info(*known);
    topic->kafka_configs = state.kafka().notes.configs(asked.topic);
  }
  return check_omissions(asked, state.topics().defaults(), topic);
}

bool keeps_ids_for_less(const wire::TopicSettings& before, const wire::TopicSettings& after,
                        const RetentionLimits& broker) {
  return lifetimes_of(after, broker).loses_ids_of(lifetimes_of(before, broker));
}

}  // namespace weir::broker
