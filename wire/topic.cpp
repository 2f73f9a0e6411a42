#include "wire/topic.hpp"

#include <algorithm>
#include <utility>

namespace weir::wire {
namespace {

constexpr auto kUnsets = std::to_array<std::pair<std::size_t, bool TopicChange::*>>(
    {{4, &TopicChange::unsets_compact}, {5, &TopicChange::unsets_copied_ids}, {6, &TopicChange::unsets_expire}});

}  // namespace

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

SettingSlots TopicSettings::all() const {
  const auto slot = [](std::optional<std::uint64_t> number) { return number ? Setting::of(*number) : Setting{}; };
  return {age_ms, bytes, count, dedup_ms, slot(compact), slot(keeps_copied_ids), slot(expire_ms)};
}

TopicSettings TopicSettings::of(const SettingSlots& all) {
  const auto number = [](Setting slot) {
    return slot.kind < Setting::Kind::off ? std::nullopt : std::optional(slot.value);
  };
  const auto is_on = [&number](Setting slot) { return number(slot).transform([](std::uint64_t n) { return n != 0; }); };
  return {all[0], all[1], all[2], all[3], is_on(all[4]), is_on(all[5]), number(all[6])};
}

SettingSlots TopicChange::named() const {
  SettingSlots all = settings.all();
  for (const auto& [slot, unsets] : kUnsets) {
    all[slot] = all[slot] == Setting{} && !(this->*unsets) ? kKept : all[slot];
  }
  return all;
}

void TopicChange::name(const SettingSlots& all) {
  settings = TopicSettings::of(all);
  for (const auto& [slot, unsets] : kUnsets) { this->*unsets = all[slot] == Setting{}; }
}

TopicSettings TopicChange::applied_to(const TopicSettings& before) const {
  SettingSlots all = named();
  for (const auto& row : values::kSlottedSettings) {
    const bool stays =
        action == TopicAction::change || (row.on_put == values::TopicSetting::stays && action != TopicAction::remove);
    if (all[row.slot] == kKept) { all[row.slot] = stays ? before.all()[row.slot] : Setting{}; }
  }
  TopicSettings after = TopicSettings::of(all);
  // A creation never shortens the window of a topic that exists.
  if (action == TopicAction::create && after.dedup_ms == Setting{} && before.dedup_ms.kind == Setting::Kind::retained) {
    after.dedup_ms = before.dedup_ms;
  }
  return after;
}

Level TopicChange::level() const {
  using Row = values::TopicSetting;
  Level needed = Level::first;
  const auto need = [&needed](bool is_used, Level level) { needed = is_used ? std::max(needed, level) : needed; };
  const SettingSlots all = named();
  for (const auto& row : values::kTopicSettings) {
    need((row.is_slotted() && all[row.slot] != kKept) || (row.type == Row::lines && senders != SenderChange{}) ||
             (row.type == Row::flag && ((senders.flags_on | senders.flags_off) & row.slot) != 0) ||
             (row.type == Row::partitions && partitions != 0) || (row.type == Row::quota && quota) ||
             (row.type == Row::configs && kafka_configs),
         Level{row.level});
  }
  const auto is_in_form = [](const std::string& place) { return place.starts_with("form:"); };
  need(senders.id_from && std::ranges::any_of(*senders.id_from, is_in_form), Level::webhooks);
  need(settings.dedup_ms.kind == Setting::Kind::retained, Level::retained_ids);
  need(is_of_pattern(), Level::topic_defaults);
  need(action == TopicAction::erase_key, Level::erased_keys);
  need(action == TopicAction::copy, Level::standby_copies);
  need(action == TopicAction::remove_events, Level::removed_events);
  need(removal.has_details, Level::selected_removals);
  need(expected || must_exist, Level::topic_conditions);
  need(omitted.slots != 0, Level::guarded_omissions);
  return needed;
}

}  // namespace weir::wire
