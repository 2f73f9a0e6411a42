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

TopicSettings TopicChange::applied_to(const TopicSettings& before) const {
  auto all = settings.in_order();
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (all[i].kind == Setting::Kind::keep) { all[i] = before.in_order()[i]; }
  }
  TopicSettings after = TopicSettings::from(all);
  const bool keeps_compact = action == TopicAction::change && !settings.compact && !unsets_compact;
  after.compact = keeps_compact ? before.compact : settings.compact;
  return after;
}

Level TopicChange::level() const {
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
