#include "broker/core/features/admin/capacity.hpp"

#include <iterator>

#include "broker/core/state/query/state_view.hpp"
#include "wire/pattern_limits.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] CapacityUses pattern_capacity(const StateView& state, const Defaults::Row& asked) {
  const Defaults& defaults = state.topics().defaults();
  const Defaults::Row* const known = defaults.find(asked.pattern.text());
  const bool has_plans = state.level() >= wire::Level::tenant_plans;
  if (known != nullptr && (!has_plans || known->is_plan() == asked.is_plan())) { return {}; }
  if (has_plans && asked.is_plan()) {
    return {{.of = "patterns with only a quota", .used = defaults.plan_count(), .limit = wire::kPlansMax}};
  }
  return {{.of = "patterns with defaults",
           .used = defaults.rows().size() + (has_plans ? 0 : defaults.plan_count()),
           .limit = wire::kDefaultsMax}};
}

[[nodiscard]] std::size_t saved_config_bytes(const std::string& topic, const TopicNotes::Row& row) {
  ImageWriter image;
  if (!row.is_empty()) { row.save(image, topic); }
  return image.content().size();
}

}  // namespace

CapacityUses topic_capacity(const StateView& state, const wire::TopicChange& asked, const Defaults& after) {
  if (asked.action == wire::TopicAction::remove) { return {}; }
  if (asked.is_of_pattern()) { return pattern_capacity(state, *after.find(asked.topic)); }
  CapacityUses uses;
  const Senders& senders = state.senders();
  if (senders.of(asked.topic) == wire::SenderSettings{} && senders.after(asked) != wire::SenderSettings{}) {
    uses.push_back(
        {.of = "topics with settings for senders", .used = senders.table()->topics.size(), .limit = kSenderTopicsMax});
  }
  if (!asked.kafka_configs) { return uses; }
  const TopicNotes& notes = state.kafka().notes;
  const Offset deleted_before = notes.deleted_before(asked.topic);
  const std::size_t old_bytes = saved_config_bytes(asked.topic, {notes.configs(asked.topic), deleted_before});
  const std::size_t new_bytes = saved_config_bytes(asked.topic, {*asked.kafka_configs, deleted_before});
  if (new_bytes > old_bytes) {
    uses.push_back({.of = "bytes of Kafka's configs",
                    .needs = new_bytes - old_bytes,
                    .used = notes.table().saved_bytes(),
                    .limit = kTopicNoteBytesMax});
  }
  return uses;
}

CapacityUses group_capacity(const StateView& state, const std::string& name) {
  const auto& groups = state.groups().all();
  if (groups.contains(name)) { return {}; }
  CapacityUses uses{{.of = "groups", .used = groups.size(), .limit = kGroupsMax}};
  if (!name.contains('.')) { return uses; }
  const std::string tenant = name.substr(0, name.find('.'));
  // The slash follows the dot in ASCII.
  const auto of_tenant = std::distance(groups.lower_bound(tenant + '.'), groups.lower_bound(tenant + '/'));
  uses.push_back({.of = "groups whose names begin with '" + tenant + ".'",
                  .used = static_cast<std::size_t>(of_tenant),
                  .limit = kTenantGroupsMax});
  return uses;
}

}  // namespace weir::broker
