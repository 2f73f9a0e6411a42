#include "wire/topic.hpp"

#include <algorithm>
#include <utility>

namespace weir::wire {

SenderSettings SenderChange::applied_to(SenderSettings settings) const {
  settings.lines = lines.value_or(settings.lines);
  if (id_from) { settings.id_from = *id_from; }
  if (keep) { settings.keep = *keep; }
  settings.flags = static_cast<std::uint8_t>((settings.flags & ~flags_off) | flags_on);
  return settings;
}

bool TopicSettings::are_like(TopicSettings other) const {
  const auto may_be_retained = [](Setting dedup) {
    return dedup.kind == Setting::Kind::unset || dedup.kind == Setting::Kind::retained;
  };
  if (may_be_retained(dedup_ms) && may_be_retained(other.dedup_ms)) { other.dedup_ms = dedup_ms; }
  return *this == other;
}

TopicSettings TopicChange::applied_to(const TopicSettings& before) const {
  auto all = settings.in_order();
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (all[i].kind == Setting::Kind::keep) { all[i] = before.in_order()[i]; }
  }
  TopicSettings after = TopicSettings::from(all);
  const bool keeps_compact = action == TopicAction::change && !settings.compact && !unsets_compact;
  after.compact = keeps_compact ? before.compact : settings.compact;
  // A creation never shortens the window of a topic that exists.
  if (action == TopicAction::create && after.dedup_ms == Setting{} && before.dedup_ms.kind == Setting::Kind::retained) {
    after.dedup_ms = before.dedup_ms;
  }
  const bool names_copied_ids = settings.keeps_copied_ids || unsets_copied_ids || action == TopicAction::remove;
  after.keeps_copied_ids = names_copied_ids ? settings.keeps_copied_ids : before.keeps_copied_ids;
  const bool names_expire = settings.expire_ms || unsets_expire || action == TopicAction::remove;
  after.expire_ms = names_expire ? settings.expire_ms : before.expire_ms;
  return after;
}

Level TopicChange::level() const {
  if (action == TopicAction::erase_key) { return Level::erased_keys; }
  if (action == TopicAction::copy) { return Level::standby_copies; }
  const unsigned flags = unsigned{senders.flags_on} | senders.flags_off;
  if ((flags & std::to_underlying(SenderFlag::escaped_ids)) != 0) { return Level::escaped_ids; }
  if (quota) { return Level::quotas; }
  if (settings.expire_ms || unsets_expire) { return Level::expiry; }
  if (kafka_configs) { return Level::topic_configs; }
  if (settings.dedup_ms.kind == Setting::Kind::retained) { return Level::retained_ids; }
  if (settings.keeps_copied_ids || unsets_copied_ids) { return Level::copied_ids; }
  if (is_of_pattern()) { return Level::topic_defaults; }
  if (partitions != 0) { return Level::kafka; }
  if (settings.compact || unsets_compact) { return Level::compaction; }
  const auto is_in_form = [](const std::string& place) { return place.starts_with("form:"); };
  if (senders.flags_on != 0 || senders.flags_off != 0 ||
      (senders.id_from && std::ranges::any_of(*senders.id_from, is_in_form))) {
    return Level::webhooks;
  }
  return senders == SenderChange{} ? Level::first : Level::sender_settings;
}

}  // namespace weir::wire
