#include "broker/core/state/tables/topics/topics.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/topics/settings_saving.hpp"
#include "raft/check.hpp"
#include "values/checksum.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

using SettingKind = wire::Setting::Kind;

/// For Topic::inherited.
[[nodiscard]] std::uint8_t inherited_of(const wire::SettingSlots& own, const wire::SettingSlots& in_force) {
  unsigned bits = 0;
  for (std::size_t slot = 0; slot < own.size(); ++slot) { bits |= own[slot] == in_force[slot] ? 0 : 1U << slot; }
  return static_cast<std::uint8_t>(bits);
}

/// What is left of a correction once a floor has taken `bytes` away. Until the next survey, they count as holes.
[[nodiscard]] std::int64_t correction_after(std::int64_t correction, std::uint64_t bytes) {
  const auto gone = static_cast<std::int64_t>(std::min(bytes, kNumberLimit));
  return correction - std::clamp(correction, -gone, gone);
}

}  // namespace

wire::TopicSettings Topic::own_settings() const {
  wire::SettingSlots all = settings.all();
  for (std::size_t slot = 0; slot < all.size(); ++slot) {
    if ((inherited & (1U << slot)) != 0) { all[slot] = {}; }
  }
  return wire::TopicSettings::of(all);
}

std::optional<TopicId> Topics::find(std::string_view name) const {
  const auto place = by_name().find(name);
  return place == by_name().end() ? std::nullopt : std::optional(place->second);
}

std::optional<TopicId> Topics::find_live(std::string_view name) const {
  const auto known = find(name);
  return known && !rows_[*known].removed ? known : std::nullopt;
}

std::size_t Topics::live_count() const {
  return size() - counts_.removed - counts_.later_partition - counts_.internal;
}

/// The first bits are 01, so it is not 0, and its base64 does not begin with `-`, which Kafka's tools take for a flag.
TopicUuid Topics::uuid(TopicId topic) const {
  const Topic known = rows_[topic];
  return {.high = (xxh3(known.name, known.claims_before.value) >> 2U) | (std::uint64_t{1} << 62U), .low = topic.value};
}

std::optional<TopicId> Topics::find_live(TopicUuid id) const {
  const TopicId topic{id.low};
  return !rows_[topic].removed && uuid(topic) == id ? std::optional(topic) : std::nullopt;
}

TopicInfo Topics::info(TopicId topic) const {
  const Topic known = rows_[topic];
  TopicInfo info{.name = std::string(known.name),
                 .first_offset = known.first_offset,
                 .next_offset = events_.next_offset(topic),
                 .last_time_ms = known.last_time_ms,
                 .settings = known.own_settings(),
                 .bytes = known.bytes,
                 .uuid = uuid(topic),
                 .is_closed = known.closed,
                 .since_ms = known.since_ms};
  if (known.partitions == 1) { return info; }
  info.partitions.resize(known.partitions);
  info.partitions.front() = {known.first_offset, info.next_offset, known.bytes};
  for (const TopicId each : later_partitions(known.name)) {
    const Topic later = rows_[each];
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
  return known ? rows_[*known].partitions : 0;
}

bool Topics::has_partition(std::string_view name) const {
  const auto [topic, number] = values::split_partition(name);
  return number < partition_count(topic);
}

PartitionInfo Topics::partition(std::string_view name) const {
  const auto known = find(name);
  if (!known) { return {}; }
  return {rows_[*known].first_offset, events_.next_offset(*known), rows_[*known].bytes};
}

std::vector<TopicId> Topics::later_partitions(std::string_view topic) const {
  std::vector<TopicId> found;
  for (auto each = by_name().upper_bound(topic); each != by_name().end() && values::whole_topic(each->first) == topic;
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

bool Topics::keeps(const EntryRow& row) const {
  return std::ranges::any_of(row.topics, [this](const TopicPart& part) {
    return part.first_offset + part.count > rows_[part.topic].first_offset;
  });
}

std::uint64_t Topics::removal_count() const {
  return events_.last_position().value - kept_event_count_;
}

TopicRule Topics::rule_as_of(std::uint64_t entry, TopicId topic) const {
  const TopicRule* const earlier = history_.as_of(entry, topic);
  return earlier == nullptr ? rows_[topic].rule() : *earlier;
}

// --- changes

TopicId Topics::find_or_create(std::string_view name, raft::Index index) {
  // A later partition has the settings of its topic, and an expired topic may have kept its `expire`.
  const auto settings = [this, name] {
    const auto whole = find(values::whole_topic(name));
    return whole ? rows_[*whole].own_settings() : wire::TopicSettings{};
  };
  if (const auto known = find(name)) {
    if (Topic& topic = rows_.change(*known); topic.removed) {
      topic.dates.deleted_to = topic.removed_to;
      amend(*known, settings(), Presence::live, {.index = index});
    }
    if (defaults_.has_quotas()) { touched_.push_back(*known); }
    return *known;
  }
  const TopicId created = create(name, index);
  if (!defaults_.empty() || values::is_later_partition(name)) {
    amend(created, values::is_later_partition(name) ? settings() : wire::TopicSettings{}, Presence::live,
          {.index = index});
  }
  return created;
}

std::optional<wire::Refused> Topics::check_settings(const wire::TopicChange& asked, const Defaults& defaults) const {
  auto refused = check_partitions(asked);
  return refused ? refused : check_ends(asked, defaults);
}

wire::Outcome Topics::change(const wire::TopicChange& asked, When when) {
  if (auto refused = check_settings(asked, defaults_)) { return *std::move(refused); }
  if (asked.is_of_pattern()) {
    const std::string prefix = asked.topic.substr(0, asked.topic.find('*'));
    const std::uint64_t before = defaults_.digest();
    wire::Outcome outcome = defaults_.change(asked, level_);
    if (defaults_.digest() != before) { unfollowed_.push_back({.prefix = prefix, .next = prefix}); }
    return outcome;
  }
  const auto known = find_live(asked.topic);
  if (!known && (asked.action == wire::TopicAction::remove || asked.action == wire::TopicAction::change)) {
    return wire::refusal(wire::RefusalKind::no_topic, "topic '" + asked.topic + "' not found");
  }
  if (asked.action == wire::TopicAction::remove) {
    for (const TopicId each : later_partitions(asked.topic)) {
      if (!rows_[each].removed) { static_cast<void>(remove(each, Presence::removed, when)); }
    }
    set_partitions(*known, 1);
    return remove(*known, Presence::removed, when);
  }
  if (!known) {
    return set(find_or_create(asked.topic, when.index), asked.settings, asked.partitions, wire::TopicWhat::created,
               when);
  }
  const wire::TopicSettings before = rows_[*known].own_settings();
  const wire::TopicSettings after = asked.applied_to(before);
  if (before == after && asked.partitions <= rows_[*known].partitions) {
    return set(*known, after, 0, wire::TopicWhat::unchanged, when);
  }
  if (asked.action == wire::TopicAction::create &&
      (!before.are_like(after) || asked.partitions > rows_[*known].partitions)) {
    return wire::refusal(wire::RefusalKind::conflict, "topic '" + asked.topic + "' exists with other settings");
  }
  return set(*known, after, asked.partitions, wire::TopicWhat::changed, when);
}

std::optional<wire::Refused> Topics::check_partitions(const wire::TopicChange& asked) const {
  if (asked.partitions == 0) { return std::nullopt; }
  if (asked.is_of_pattern()) {
    return wire::refusal(wire::RefusalKind::malformed, "partitions are set for each topic, not for a pattern");
  }
  if (asked.partitions > 1 && asked.topic.size() + values::kPartitionSuffixBytesMax > kTopicBytesMax) {
    return wire::refusal(wire::RefusalKind::malformed, "the name of a topic with partitions has at most 251 bytes",
                         values::Reason::field_limit);
  }
  const std::uint32_t count = partition_count(asked.topic);
  if (asked.partitions >= count) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::conflict, "topic '" + asked.topic + "' has " + std::to_string(count) +
                                                        " partitions, and their number never falls");
}

void Topics::set_partitions(TopicId topic, std::uint16_t partitions) {
  before_change(topic);
  Topic& changed = rows_.change(topic);
  unlist_end(topic, changed);
  count_settings(changed, ~std::uint64_t{0});
  changed.partitions = partitions;
  count_settings(changed, 1);
  list_end(topic, changed);
}

/// No rule changes, and no state is being saved at that level.
bool Topics::go_on_keeping_copied_ids(std::size_t& looks) {
  for (; without_copied_ids_ > 0 && looks > 0; --looks) {
    const TopicId id{--without_copied_ids_};
    if (rows_[id].removed || is_internal(rows_[id].name)) { continue; }
    Topic& topic = rows_.change(id);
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
    for (auto each = by_name().lower_bound(next); each != by_name().end() && each->first.starts_with(prefix); ++each) {
      if (looks-- == 0) {
        next = each->first;
        return false;
      }
      const Topic topic = rows_[each->second];
      const wire::TopicSettings own = topic.own_settings();
      if (!topic.removed && defaults_.in_force(topic.name, own) != topic.settings) {
        const bool was_forever = topic.dedup.forever_from != raft::Index{};
        amend(each->second, own, Presence::live, when);
        if (was_forever && rows_[each->second].dedup.forever_from == raft::Index{}) { forever_ended(each->second); }
      }
    }
  }
  return true;
}

wire::TopicChanged Topics::set(TopicId topic, const wire::TopicSettings& settings, std::uint16_t partitions,
                               wire::TopicWhat what, When when) {
  amend(topic, settings, Presence::live, when);
  for (const TopicId each : later_partitions(rows_[topic].name)) {
    if (!rows_[each].removed) { amend(each, settings, Presence::live, when); }
  }
  if (partitions != 0) { set_partitions(topic, partitions); }
  const TopicInfo now = info(topic);
  return {.what = what,
          .settings = settings,
          .first_offset = now.first_offset,
          .next_offset = now.next_offset,
          .bytes = now.bytes,
          .last_time_ms = now.last_time_ms,
          .partitions = rows_[topic].partitions,
          .is_closed = now.is_closed};
}

wire::TopicChanged Topics::remove(TopicId topic, Presence presence, When when) {
  before_new_rule(topic);
  const Topic known = rows_[topic];
  const Offset end = events_.next_offset(topic);
  raise_floor(topic,
              {.topic = {},
               .first_offset = end,
               .from = known.first_offset,
               .removed_to = known.last_position,
               .bytes = known.bytes},
              when.index);
  rows_.change(topic).claims_before = when.index;
  wire::TopicSettings kept;
  if (presence == Presence::expired && level_ >= wire::Level::lifecycle) {
    kept.expire_ms = known.own_settings().expire_ms;
  }
  amend(topic, kept, presence, when);
  rows_.shrink(topic);
  return {.what = wire::TopicWhat::removed,
          .settings = {},
          .first_offset = end,
          .next_offset = end,
          .bytes = 0,
          .last_time_ms = 0};
}

void Topics::amend(TopicId topic, const wire::TopicSettings& own, Presence presence, When when) {
  before_new_rule(topic);
  Topic& amended = rows_.change(topic);
  const wire::TopicSettings settings = presence == Presence::live ? defaults_.in_force(amended.name, own) : own;
  unlist_end(topic, amended);
  count_settings(amended, ~std::uint64_t{0});
  const TopicRule before = amended.rule();
  // A round that was surveyed before may still be on its way into the log, unless no topic was ever compacted.
  if (settings.compact == true && amended.settings.compact != true && has_holes_) {
    amended.dates.compacted_after = std::max(amended.dates.compacted_after, when.packed_to);
  }
  amended.settings = settings;
  amended.inherited = inherited_of(own.all(), settings.all());
  change_window(amended, before, when);
  amended.has_holes = amended.has_holes || settings.compact == true;
  amended.has_only_removals = amended.has_only_removals && settings.compact != true;
  if (amended.dedup.outlived != 0 && !ids_outlive_events(amended)) { amended.dedup.outlived = 0; }
  if (amended.removed || presence != Presence::live) { amended.used_ms = 0; }
  const bool is_dated = when.index >= rows_from_;
  if (presence != Presence::live) {
    amended.last_time_ms = 0;
    amended.dedup = {.ids_from_ms = amended.dedup.ids_from_ms};
    amended.closed = false;
    amended.expired = presence == Presence::expired;
    amended.pinned = amended.pinned || (is_dated && !amended.expired);
    amended.since_ms = amended.expired ? now_.time_ms : 0;
  } else if (is_dated && (amended.removed || amended.since_ms == 0)) {
    amended.since_ms = now_.time_ms;
  }
  amended.removed = presence != Presence::live;
  count_settings(amended, 1);
  list_end(topic, amended);
}

/// `more` is 1, or -1 for what the topic was until now.
void Topics::count_settings(const Topic& topic, std::uint64_t more) {
  counts_.removed += topic.removed ? more : 0;
  counts_.closed += topic.closed ? more : 0;
  counts_.dedup_set += topic.settings.dedup_ms.kind != SettingKind::unset ? more : 0;
  counts_.outlived += topic.dedup.outlived != 0 || topic.dedup.delays_from_ms != 0 ? more : 0;
  counts_.compacted += topic.settings.compact == true ? more : 0;
  counts_.partitioned += topic.partitions > 1 ? more : 0;
  counts_.later_partition += !topic.removed && values::is_later_partition(topic.name) ? more : 0;
  counts_.internal += !topic.removed && is_internal(topic.name) ? more : 0;
  has_holes_ = has_holes_ || topic.has_holes;
  std::array<std::uint64_t, 9> numbers{(topic.removed ? 1U : 0U) | (unsigned{topic.inherited} << 1U) |
                                       (switch_bits(topic.settings) << 8U) | ((topic.partitions - 1U) << 16U)};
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
  if (topic.dedup.ids_from_ms != 0) { settings_digest_ ^= xxh3(topic.name, topic.dedup.ids_from_ms); }
  if (topic.dedup.outlived != 0 || topic.used_ms != 0) {
    settings_digest_ ^= xxh3(topic.name, std::rotl(topic.dedup.outlived, 48) ^ topic.used_ms);
  }
  if (topic.dedup.window_from != raft::Index{} || topic.dedup.delays_from_ms != 0) {
    settings_digest_ ^= xxh3(topic.name, ~(std::rotl(topic.dedup.window_from.value, 40) ^ topic.dedup.delays_from_ms));
  }
  if (topic.dedup.trimmed_from_ms != 0 || topic.dedup.claims_from_ms != 0) {
    const std::uint64_t trimmed = std::rotl(topic.dedup.trimmed_to.value, 44) ^ topic.dedup.trimmed_from_ms;
    settings_digest_ ^= xxh3(topic.name, std::rotl(trimmed, 21) ^ topic.dedup.claims_from_ms);
  }
  static_assert(values::kSlottedSettings.size() == 7, "a new setting needs a place in the digest, at a new level");
  if (topic.settings.expire_ms || topic.closed || topic.expired) {
    settings_digest_ ^= xxh3(topic.name, ~((topic.settings.expire_ms.value_or(0) << 3U) | topic.end_flags()));
  }
}

void Topics::add(const EntryRow& row) {
  for (const TopicPart& part : row.topics) {
    before_change(part.topic);
    Topic& topic = rows_.change(part.topic);
    unlist_end(part.topic, topic);
    topic.last_time_ms = row.time_ms;
    list_end(part.topic, topic);
    topic.last_position = row.first_position + part.last;
    topic.bytes += part.bytes;
  }
  kept_event_count_ += row.stored_count;
  events_.add(row);
}

void Topics::raise_floor(TopicId topic, Offset first_offset, raft::Index index) {
  if (first_offset > rows_[topic].first_offset) { raise_floor(topic, floor_at(topic, first_offset), index); }
}

wire::Floor Topics::floor_at(TopicId topic, Offset first_offset) const {
  const Topic known = rows_[topic];
  const Offset last = first_offset.prev();
  const auto stored = events_.part_at(topic, last);
  WEIR_CHECK(stored.has_value(), topic, last);
  // Only the entry itself knows how its topics alternate, but the index has the place of the last event of each.
  const std::uint64_t in_row = stored->is_alone ? last - stored->part.first_offset : stored->part.last;
  return {.topic = std::string(known.name),
          .first_offset = first_offset,
          .from = known.first_offset,
          .removed_to = stored->first_position + in_row,
          .bytes = events_.kept_bytes(topic) - events_.bytes_from(topic, first_offset)};
}

void Topics::raise_floor(TopicId topic, const wire::Floor& floor, raft::Index index) {
  const Topic before = rows_[topic];
  const Offset next = events_.next_offset(topic);
  if (floor.from != before.first_offset || floor.first_offset <= floor.from || floor.first_offset > next) { return; }
  // It was found for a topic of this name that has been forgotten since.
  if (before.created_after != Position{} && floor.removed_to <= before.created_after) { return; }
  before_new_rule(topic);
  Topic& raised = rows_.change(topic);
  kept_event_count_ -= floor.first_offset - floor.from;
  raised.first_offset = floor.first_offset;
  if (const bool outlive = ids_outlive_events(raised); outlive || raised.dedup.outlived != 0) {
    count_settings(raised, ~std::uint64_t{0});
    raised.dedup.outlived = outlive ? raised.dedup.outlived + (floor.first_offset - floor.from) : 0;
    count_settings(raised, 1);
  }
  raised.bytes -= floor.first_offset == next ? raised.bytes : std::min(raised.bytes, floor.bytes);
  raised.usage_correction = floor.first_offset == next ? 0 : correction_after(raised.usage_correction, floor.bytes);
  compacted_floors_ += raised.settings.compact == true || before.usage_correction != 0 ? 1 : 0;
  events_.raise_floor(topic, floor.first_offset);
  unlist_losses(topic);
  raised.removed_to = floor.removed_to;
  raised.dates.removed_at = index;
  list_losses(topic);
}

void Topics::note_hole(TopicId id) {
  if (rows_[id].has_holes) { return; }
  before_change(id);
  Topic& topic = rows_.change(id);
  topic.has_holes = topic.has_only_removals = has_holes_ = true;
}

void Topics::note_ttl(TopicId id) {
  if (rows_[id].has_had_ttl) { return; }
  before_change(id);
  rows_.change(id).has_had_ttl = true;
}

void Topics::correct_usage(const wire::Recount& recount, raft::Index surveyed_at) {
  const TopicId id{recount.topic};
  const Topic topic = rows_[id];
  const Offset next = events_.next_offset(id);
  const bool is_same = !topic.removed && std::max(topic.claims_before, topic.created_at) <= surveyed_at;
  if (!is_same || topic.first_offset < recount.from || topic.first_offset == next) { return; }
  const std::uint64_t gone = topic.bytes / (next - topic.first_offset) * (topic.first_offset - recount.from);
  before_change(id);
  rows_.change(id).usage_correction = correction_after(recount.correction, gone);
}

void Topics::before_new_rule(TopicId topic) {
  before_change(topic);
  TopicRule rule = rows_[topic].rule();
  if (level_ < wire::Level::lasting_ids) { rule.claim_age_ms = 0; }  // it ends no claim yet, and is not saved
  history_.before_change(topic, rule);
}

}  // namespace weir::broker
