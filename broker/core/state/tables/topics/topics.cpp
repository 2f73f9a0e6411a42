#include "broker/core/state/tables/topics/topics.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/topics/settings_saving.hpp"
#include "raft/check.hpp"
#include "values/checksum.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

using SettingKind = wire::Setting::Kind;

constexpr unsigned kCompactIsInherited = 16;

/// For Topic::inherited.
[[nodiscard]] std::uint8_t inherited_of(const wire::TopicSettings& own, const wire::TopicSettings& in_force) {
  unsigned bits = own.compact == in_force.compact ? 0 : kCompactIsInherited;
  bits |= own.keeps_copied_ids == in_force.keeps_copied_ids ? 0 : kCopiedIdsAreInherited;
  for (std::size_t i = 0; i < own.in_order().size(); ++i) {
    bits |= own.in_order()[i] == in_force.in_order()[i] ? 0 : 1U << i;
  }
  return static_cast<std::uint8_t>(bits);
}

[[nodiscard]] wire::Refused refused_change(wire::RefusalKind kind, std::string detail) {
  return {.kind = kind, .event = 0, .offset = {}, .detail = std::move(detail)};
}

}  // namespace

wire::TopicSettings Topic::own_settings() const {
  auto all = settings.in_order();
  for (std::size_t i = 0; i < all.size(); ++i) {
    if ((inherited & (1U << i)) != 0) { all[i] = {}; }
  }
  wire::TopicSettings own = wire::TopicSettings::from(all);
  if ((inherited & kCompactIsInherited) == 0) { own.compact = settings.compact; }
  if ((inherited & kCopiedIdsAreInherited) == 0) { own.keeps_copied_ids = settings.keeps_copied_ids; }
  return own;
}

std::optional<TopicId> Topics::find(std::string_view name) const {
  const auto place = by_name_.find(name);
  return place == by_name_.end() ? std::nullopt : std::optional(place->second);
}

std::optional<TopicId> Topics::find_live(std::string_view name) const {
  const auto known = find(name);
  return known && !topics_[known->value].removed ? known : std::nullopt;
}

std::size_t Topics::live_count() const {
  const auto is_live = [this](const auto& named) { return !topics_[named.second.value].removed; };
  const auto internal = std::count_if(by_name_.lower_bound("$"), by_name_.lower_bound(kBehindInternal), is_live);
  return topics_.size() - removed_count_ - later_partition_count_ - static_cast<std::size_t>(internal);
}

/// The first bits are 01, so it is not 0, and its base64 does not begin with `-`, which Kafka's tools take for a flag.
TopicUuid Topics::uuid(TopicId topic) const {
  const Topic& known = topics_[topic.value];
  return {.high = (xxh3(known.name, known.claims_before.value) >> 2U) | (std::uint64_t{1} << 62U), .low = topic.value};
}

std::optional<TopicId> Topics::find_live(TopicUuid id) const {
  if (id.low >= topics_.size()) { return std::nullopt; }
  const TopicId topic{static_cast<std::uint32_t>(id.low)};
  return !topics_[topic.value].removed && uuid(topic) == id ? std::optional(topic) : std::nullopt;
}

TopicInfo Topics::info(TopicId topic) const {
  const Topic& known = topics_[topic.value];
  TopicInfo info{.name = known.name,
                 .first_offset = known.first_offset,
                 .next_offset = events_.next_offset(topic),
                 .last_time_ms = known.last_time_ms,
                 .settings = known.own_settings(),
                 .bytes = known.bytes,
                 .uuid = uuid(topic)};
  if (known.partitions == 1) { return info; }
  info.partitions.resize(known.partitions);
  info.partitions.front() = {known.first_offset, info.next_offset, known.bytes};
  for (const TopicId each : later_partitions(known.name)) {
    const Topic& later = topics_[each.value];
    const std::size_t number = values::split_partition(later.name).number;
    if (number >= known.partitions) { continue; }
    info.partitions[number] = {later.first_offset, events_.next_offset(each), later.bytes};
    info.last_time_ms = std::max(info.last_time_ms, later.last_time_ms);
    info.bytes += later.bytes;
  }
  return info;
}

std::uint32_t Topics::partition_count(std::string_view topic) const {
  const auto known = find_live(topic);
  return known ? topics_[known->value].partitions : 0;
}

bool Topics::has_partition(std::string_view name) const {
  const auto [topic, number] = values::split_partition(name);
  return number < partition_count(topic);
}

PartitionInfo Topics::partition(std::string_view name) const {
  const auto known = find(name);
  if (!known) { return {}; }
  return {topics_[known->value].first_offset, events_.next_offset(*known), topics_[known->value].bytes};
}

std::vector<TopicId> Topics::later_partitions(std::string_view topic) const {
  std::vector<TopicId> found;
  for (auto each = by_name_.upper_bound(topic); each != by_name_.end() && values::whole_topic(each->first) == topic;
       ++each) {
    found.push_back(each->second);
  }
  return found;
}

bool Topics::names_partitions(const Selector& selector) const {
  return std::ranges::all_of(selector.patterns, [this](const Pattern& pattern) {
    return pattern.is_topic() && (!has_partitioned() || pattern.is_partition() || partition_count(pattern.text()) <= 1);
  });
}

wire::Setting Topics::dedup(std::string_view name) const {
  const auto known = has_dedup_settings() ? find(name) : std::nullopt;
  return known ? topics_[known->value].settings.dedup_ms : wire::Setting{};
}

wire::Setting Topics::dedup_of_new(std::string_view name) const {
  return defaults_.rows().empty() || find_live(name) ? dedup(name)
                                                     : defaults_.in_force(name, wire::TopicSettings{}).dedup_ms;
}

std::optional<TopicId> Topics::find_forever(std::string_view name) const {
  const auto known = has_dedup_settings() ? find(name) : std::nullopt;
  return known && topics_[known->value].settings.dedup_ms.kind == SettingKind::forever ? known : std::nullopt;
}

bool Topics::keeps(const EntryRow& row) const {
  return std::ranges::any_of(row.topics, [this](const TopicPart& part) {
    return part.first_offset + part.count > topics_[part.topic.value].first_offset;
  });
}

std::uint64_t Topics::removal_count() const {
  return events_.last_position().value - kept_event_count_;
}

TopicRule Topics::rule_as_of(std::uint64_t entry, TopicId topic) const {
  const TopicRule* const earlier = history_.as_of(entry, topic);
  return earlier == nullptr ? topics_[topic.value].rule() : *earlier;
}

// --- changes

TopicId Topics::find_or_create(std::string_view name, raft::Index index) {
  // A later partition has the settings of its topic.
  const auto settings = [this, name] {
    const auto whole = values::is_later_partition(name) ? find(values::whole_topic(name)) : std::nullopt;
    return whole ? topics_[whole->value].own_settings() : wire::TopicSettings{};
  };
  if (const auto known = find(name)) {
    if (Topic& topic = topics_[known->value]; topic.removed) {
      topic.deleted_to = topic.removed_to;
      amend(*known, settings(), Presence::live, {.index = index});
    }
    return *known;
  }
  const TopicId created{topics_.size()};
  topics_.push_back({.name = std::string(name),
                     .last_time_ms = 0,
                     .first_offset = {},
                     .removed_to = {},
                     .settings = {},
                     .removed = false,
                     .claims_before = {},
                     .forever_from = {}});
  by_name_.emplace(name, created);
  name_bytes_ += name.size();
  count_settings(topics_.back(), 1);
  if (!defaults_.rows().empty() || values::is_later_partition(name)) {
    amend(created, settings(), Presence::live, {.index = index});
  }
  return created;
}

wire::Outcome Topics::change(const wire::TopicChange& asked, When when) {
  if (auto refused = check_partitions(asked)) { return *std::move(refused); }
  if (asked.is_of_pattern()) {
    const std::string prefix = asked.topic.substr(0, asked.topic.find('*'));
    const std::uint64_t before = defaults_.digest();
    wire::Outcome outcome = defaults_.change(asked);
    if (defaults_.digest() != before) { unfollowed_.push_back({.prefix = prefix, .next = prefix}); }
    return outcome;
  }
  const auto known = find_live(asked.topic);
  if (!known && (asked.action == wire::TopicAction::remove || asked.action == wire::TopicAction::change)) {
    return refused_change(wire::RefusalKind::no_topic, "topic '" + asked.topic + "' not found");
  }
  if (asked.action == wire::TopicAction::remove) {
    for (const TopicId each : later_partitions(asked.topic)) {
      if (!topics_[each.value].removed) { static_cast<void>(remove(each, when)); }
    }
    set_partitions(*known, 1);
    return remove(*known, when);
  }
  if (!known) {
    return set(find_or_create(asked.topic, when.index), asked.settings, asked.partitions, wire::TopicWhat::created,
               when);
  }
  const wire::TopicSettings before = topics_[known->value].own_settings();
  const wire::TopicSettings after = asked.applied_to(before);
  if (before == after && asked.partitions <= topics_[known->value].partitions) {
    return set(*known, after, 0, wire::TopicWhat::unchanged, when);
  }
  if (asked.action == wire::TopicAction::create &&
      (!before.are_like(after) || asked.partitions > topics_[known->value].partitions)) {
    return refused_change(wire::RefusalKind::conflict, "topic '" + asked.topic + "' exists with other settings");
  }
  return set(*known, after, asked.partitions, wire::TopicWhat::changed, when);
}

std::optional<wire::Refused> Topics::check_partitions(const wire::TopicChange& asked) const {
  if (asked.partitions == 0) { return std::nullopt; }
  if (asked.is_of_pattern()) {
    return refused_change(wire::RefusalKind::malformed, "partitions are set for each topic, not for a pattern");
  }
  if (asked.partitions > 1 && asked.topic.size() + values::kPartitionSuffixBytesMax > kTopicBytesMax) {
    return refused_change(wire::RefusalKind::malformed, "the name of a topic with partitions has at most 251 bytes");
  }
  const std::uint32_t count = partition_count(asked.topic);
  if (asked.partitions >= count) { return std::nullopt; }
  return refused_change(wire::RefusalKind::conflict, "topic '" + asked.topic + "' has " + std::to_string(count) +
                                                         " partitions, and their number never falls");
}

void Topics::set_partitions(TopicId topic, std::uint16_t partitions) {
  before_change(topic);
  count_settings(topics_[topic.value], ~std::uint64_t{0});
  topics_[topic.value].partitions = partitions;
  count_settings(topics_[topic.value], 1);
}

/// No rule changes, and a state that is being saved meanwhile has a version without this setting.
bool Topics::go_on_keeping_copied_ids(std::size_t& looks) {
  for (; without_copied_ids_ > 0 && looks > 0; --looks) {
    Topic& topic = topics_[--without_copied_ids_];
    if (topic.removed || is_internal(topic.name)) { continue; }
    count_settings(topic, ~std::uint64_t{0});
    topic.settings.keeps_copied_ids = true;
    count_settings(topic, 1);
  }
  return without_copied_ids_ == 0;
}

bool Topics::follow_defaults(When when, std::size_t looks, const std::function<void(TopicId)>& forever_ended) {
  if (!go_on_keeping_copied_ids(looks)) { return false; }
  for (; !unfollowed_.empty(); unfollowed_.pop_back()) {
    auto& [prefix, next] = unfollowed_.back();
    for (auto each = by_name_.lower_bound(next); each != by_name_.end() && each->first.starts_with(prefix); ++each) {
      if (looks-- == 0) {
        next = each->first;
        return false;
      }
      const Topic& topic = topics_[each->second.value];
      const wire::TopicSettings own = topic.own_settings();
      if (!topic.removed && defaults_.in_force(topic.name, own) != topic.settings) {
        const bool was_forever = topic.forever_from != raft::Index{};
        amend(each->second, own, Presence::live, when);
        if (was_forever && topic.forever_from == raft::Index{}) { forever_ended(each->second); }
      }
    }
  }
  return true;
}

wire::TopicChanged Topics::set(TopicId topic, const wire::TopicSettings& settings, std::uint16_t partitions,
                               wire::TopicWhat what, When when) {
  amend(topic, settings, Presence::live, when);
  for (const TopicId each : later_partitions(topics_[topic.value].name)) {
    if (!topics_[each.value].removed) { amend(each, settings, Presence::live, when); }
  }
  if (partitions != 0) { set_partitions(topic, partitions); }
  const TopicInfo now = info(topic);
  return {.what = what,
          .settings = settings,
          .first_offset = now.first_offset,
          .next_offset = now.next_offset,
          .bytes = now.bytes,
          .last_time_ms = now.last_time_ms,
          .partitions = topics_[topic.value].partitions};
}

wire::TopicChanged Topics::remove(TopicId topic, When when) {
  before_new_rule(topic);
  const Topic& known = topics_[topic.value];
  const Offset end = events_.next_offset(topic);
  raise_floor(topic,
              {.topic = {},
               .first_offset = end,
               .from = known.first_offset,
               .removed_to = known.last_position,
               .bytes = known.bytes},
              when.index);
  topics_[topic.value].claims_before = when.index;
  topics_[topic.value].last_time_ms = 0;
  amend(topic, {}, Presence::removed, when);
  return {.what = wire::TopicWhat::removed,
          .settings = {},
          .first_offset = end,
          .next_offset = end,
          .bytes = 0,
          .last_time_ms = 0};
}

void Topics::amend(TopicId topic, const wire::TopicSettings& own, Presence presence, When when) {
  before_new_rule(topic);
  Topic& amended = topics_[topic.value];
  const wire::TopicSettings settings = presence == Presence::live ? defaults_.in_force(amended.name, own) : own;
  if (settings.dedup_ms.kind != SettingKind::forever) {
    amended.forever_from = {};
  } else if (amended.forever_from == raft::Index{}) {
    amended.forever_from = when.index;
  }
  count_settings(amended, ~std::uint64_t{0});
  if (settings.dedup_ms != amended.settings.dedup_ms) { amended.ids_from_ms = amended.rule().ids_from(when.time_ms); }
  // A round that was surveyed before may still be on its way into the log, unless no topic was ever compacted.
  if (settings.compact == true && amended.settings.compact != true && has_holes_) {
    amended.compacted_after = std::max(amended.compacted_after, when.packed_to);
  }
  amended.settings = settings;
  amended.inherited = inherited_of(own, settings);
  amended.has_holes = amended.has_holes || settings.compact == true;
  amended.removed = presence == Presence::removed;
  count_settings(amended, 1);
}

/// `more` is 1, or -1 for what the topic was until now.
void Topics::count_settings(const Topic& topic, std::uint64_t more) {
  removed_count_ += topic.removed ? more : 0;
  dedup_set_count_ += topic.settings.dedup_ms.kind != SettingKind::unset ? more : 0;
  compacted_count_ += topic.settings.compact == true ? more : 0;
  partitioned_count_ += topic.partitions > 1 ? more : 0;
  later_partition_count_ += !topic.removed && values::is_later_partition(topic.name) ? more : 0;
  has_holes_ = has_holes_ || topic.has_holes;
  std::array<std::uint64_t, 9> numbers{(topic.removed ? 1U : 0U) | (unsigned{topic.inherited} << 1U) |
                                       (unsigned{compact_number(topic.settings.compact)} << 8U) |
                                       (unsigned{compact_number(topic.settings.keeps_copied_ids)} << 10U) |
                                       ((topic.partitions - 1U) << 16U)};
  std::size_t next = 1;
  for (const auto& setting : topic.settings.in_order()) {
    numbers[next++] = static_cast<std::uint64_t>(setting.kind);
    numbers[next++] = setting.value;
  }
  if (topic.removed || topic.partitions > 1 || topic.settings != wire::TopicSettings{}) {
    std::array<char, sizeof numbers> bytes;
    std::memcpy(bytes.data(), numbers.data(), sizeof numbers);
    const std::array<std::string_view, 2> parts{std::string_view(bytes.data(), bytes.size()), topic.name};
    settings_digest_ ^= xxh3(parts);
  }
  if (topic.ids_from_ms != 0) { settings_digest_ ^= xxh3(topic.name, topic.ids_from_ms); }
}

void Topics::add(const EntryRow& row) {
  for (const TopicPart& part : row.topics) {
    before_change(part.topic);
    Topic& topic = topics_[part.topic.value];
    topic.last_time_ms = row.time_ms;
    topic.last_position = row.first_position + part.last;
    topic.bytes += part.bytes;
  }
  kept_event_count_ += row.stored_count;
  events_.add(row);
}

void Topics::raise_floor(TopicId topic, Offset first_offset, raft::Index index) {
  if (first_offset > topics_[topic.value].first_offset) { raise_floor(topic, floor_at(topic, first_offset), index); }
}

wire::Floor Topics::floor_at(TopicId topic, Offset first_offset) const {
  const Topic& known = topics_[topic.value];
  const Offset last = first_offset.prev();
  const auto stored = events_.part_at(topic, last);
  WEIR_CHECK(stored.has_value(), topic, last);
  // Only the entry itself knows how its topics alternate, but the index has the place of the last event of each.
  const std::uint64_t in_row = stored->is_alone ? last - stored->part.first_offset : stored->part.last;
  return {.topic = known.name,
          .first_offset = first_offset,
          .from = known.first_offset,
          .removed_to = stored->first_position + in_row,
          .bytes = events_.kept_bytes(topic) - events_.bytes_from(topic, first_offset)};
}

void Topics::raise_floor(TopicId topic, const wire::Floor& floor, raft::Index index) {
  Topic& raised = topics_[topic.value];
  const Offset next = events_.next_offset(topic);
  if (floor.from != raised.first_offset || floor.first_offset <= floor.from || floor.first_offset > next) { return; }
  before_new_rule(topic);
  kept_event_count_ -= floor.first_offset - floor.from;
  raised.first_offset = floor.first_offset;
  raised.bytes -= floor.first_offset == next ? raised.bytes : std::min(raised.bytes, floor.bytes);
  events_.raise_floor(topic, floor.first_offset);
  unlist_losses(topic);
  raised.removed_to = floor.removed_to;
  raised.removed_at = index;
  list_losses(topic);
}

void Topics::before_new_rule(TopicId topic) {
  before_change(topic);
  history_.before_change(topic, topics_[topic.value].rule());
}

}  // namespace weir::broker
