#include "broker/http/api/topic_settings.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/http/api/sender_options.hpp"
#include "broker/http/api/topic_defaults.hpp"
#include "broker/http/api/topic_quota.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/text/json_text.hpp"
#include "values/partition_name.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

using Kind = wire::Setting::Kind;
using SettingRow = values::TopicSetting;
using SettingTaken = std::expected<void, Failure>;
using TextList = std::expected<std::vector<std::string>, Failure>;

/// The nesting of a body: the settings of patterns in `assuming`, with their `retention`.
constexpr std::size_t kSettingsDepthMax = 4;
/// Left to parse_assumed().
constexpr std::string_view kAssumingMember = "assuming";
constexpr std::string_view kRetentionGroup = "retention.";

std::unexpected<Failure> must_be(const SettingRow& row, const std::string& what) {
  return invalid_value(row.name, what);
}

/// Whether `text` turns the flag on.
std::optional<bool> parse_flag(const SettingRow& row, std::string_view text) {
  const std::string word = values::word(text);
  return word == row.on || word == row.off ? std::optional(word == row.on) : std::nullopt;
}

/// `text`: of a value that is not null.
std::expected<wire::Setting, Failure> parse_slot(const SettingRow& row, const std::string& text) {
  const std::string word = values::word(text);
  if (row.type == SettingRow::boolean) {
    const auto is_on = values::parse_bool(text);
    if (!is_on) { return must_be(row, is_on.error()); }
    return wire::Setting::of(*is_on ? 1 : 0);
  }
  if (word == "default") { return wire::Setting{}; }
  if (row.type == SettingRow::choice) {
    if (word == row.on || word == row.off) { return wire::Setting::of(word == row.on ? 1 : 0); }
    return must_be(row, std::string(row.on) + ", " + std::string(row.off) + " or default, not " + values::quoted(text));
  }
  const bool is_window = row.type == SettingRow::window;
  if (is_window && word == "forever") { return wire::Setting{.kind = Kind::forever}; }
  if (is_window && word == "retained") { return wire::Setting{.kind = Kind::retained}; }
  if (values::is_off(text)) { return wire::Setting::of(0); }
  const auto number = row.type == SettingRow::size    ? values::parse_size(text, values::kSizeMax)
                      : row.type == SettingRow::count ? values::parse_count(text, 1, kNumberEnd - 1)
                                                      : values::parse_age(text);
  if (number) { return wire::Setting{.kind = Kind::value, .value = *number}; }
  return must_be(row,
                 (is_window ? "retained, off, forever, or " : "off, or ") + number.error() + "; \"default\" resets it");
}

/// A text, an array of texts, or null for none. A single text may name several headers.
TextList texts_in(const SettingRow& row, std::string_view json) {
  const JsonKind kind = json_kind(json);
  if (kind == JsonKind::null) { return {}; }
  std::vector<std::string> texts;
  if (kind == JsonKind::string) { texts = {json_unquoted(json)}; }
  if (kind == JsonKind::string && row.type == SettingRow::headers) { texts = values::split_list(texts.front()); }
  if (!texts.empty()) { return texts; }
  const auto is_text = [](std::string_view element) { return json_kind(element) == JsonKind::string; };
  if (kind != JsonKind::array || !std::ranges::all_of(json_elements(json), is_text)) {
    return must_be(row, "a string or an array of strings");
  }
  for (const std::string_view element : json_elements(json)) { texts.push_back(json_unquoted(element)); }
  return texts;
}

TextList parse_list(const SettingRow& row, std::string_view json) {
  TextList texts = texts_in(row, json);
  if (!texts) { return texts; }
  std::size_t bytes = 0;
  for (std::string& text : *texts) {
    auto checked = row.type == SettingRow::places ? check_id_place(text) : check_kept_name(text);
    if (!checked) { return refuse(std::move(checked.error())); }
    text = *std::move(checked);
    bytes += text.size();
  }
  const std::size_t count_max = row.type == SettingRow::places ? wire::kIdPlacesMax : wire::kKeptNamesMax;
  if (texts->size() <= count_max && bytes <= wire::kSenderBytesMax) { return texts; }
  return refuse(values::over_limit(std::string(row.name) + " can have at most " + std::to_string(count_max) +
                                   " elements, with " + std::to_string(wire::kSenderBytesMax) + " bytes together"));
}

/// Kafka's configs are left to parse_kafka_configs(), which merges them with the stored ones.
SettingTaken take_setting(const SettingRow& row, std::string_view json, wire::TopicChange& change) {
  const bool is_null = json_kind(json) == JsonKind::null;
  const std::string text = is_null ? std::string(row.off) : json_as_text(json);
  if (row.type == SettingRow::quota) {
    const auto quota = parse_quota(json);
    if (!quota) { return std::unexpected(quota.error()); }
    change.quota = *quota;
  } else if (row.type == SettingRow::places || row.type == SettingRow::headers) {
    TextList texts = parse_list(row, json);
    if (!texts) { return std::unexpected(std::move(texts.error())); }
    (row.type == SettingRow::places ? change.senders.id_from : change.senders.keep) = *std::move(texts);
  } else if (row.type == SettingRow::lines) {
    if (!parse_flag(row, text)) {
      return must_be(row, "data, or events for lines in weir's own form, not " + values::quoted(text));
    }
    change.senders.lines = values::word(text) == row.on ? wire::LineForm::data : wire::LineForm::events;
  } else if (row.type == SettingRow::flag) {
    const auto is_on = parse_flag(row, text);
    if (!is_on) {
      return must_be(row, std::string(row.on) + " or " + std::string(row.off) + ", not " + values::quoted(text));
    }
    (*is_on ? change.senders.flags_on : change.senders.flags_off) |= row.slot;
  } else if (row.type == SettingRow::partitions && !is_null) {
    const auto count = values::parse_count(text, 1, values::kPartitionsMax);
    if (!count) { return must_be(row, count.error()); }
    change.partitions = static_cast<std::uint16_t>(*count);
  } else if (row.type <= SettingRow::choice) {
    const auto setting = is_null ? wire::Setting{} : parse_slot(row, text);
    if (!setting) { return std::unexpected(setting.error()); }
    wire::SettingSlots all = change.named();
    all[row.slot] = *setting;
    change.name(all);
  }
  return {};
}

/// `group`: kRetentionGroup, or empty for the members of the body itself.
SettingTaken take_member_of(std::string_view group, const JsonMember& member, wire::TopicChange& change) {
  if (group.empty() && member.name == "retention") {
    if (json_kind(member.value) == JsonKind::null) {
      change.settings.age_ms = change.settings.bytes = change.settings.count = {};
      return {};
    }
    if (json_kind(member.value) != JsonKind::object) { return invalid_value(member.name, "a JSON object, or null"); }
    for (const JsonMember& limit : json_members(member.value)) {
      if (SettingTaken taken = take_member_of(kRetentionGroup, limit, change); !taken) { return taken; }
    }
    return {};
  }
  std::string known = group.empty() ? "retention" : "";
  for (const SettingRow& row : values::kTopicSettings) {
    if (row.name.starts_with(kRetentionGroup) == group.empty()) { continue; }
    if (row.name.substr(group.size()) == member.name) { return take_setting(row, member.value, change); }
    known.append(known.empty() ? "" : ", ").append(row.name.substr(group.size()));
  }
  return refuse(values::unknown_member(std::string(group) + member.name,
                                       "the body has an unknown member '" + std::string(group) + member.name +
                                           "'; the known members are " + known.replace(known.rfind(", "), 2, " and ")));
}

std::string json_quoted(std::string_view text) {
  return '"' + std::string(text) + '"';
}

std::string texts_json(const std::vector<std::string>& texts) {
  std::string json;
  JsonArray elements(json);
  for (const std::string& text : texts) { elements.text(text); }
  elements.end();
  return texts.empty() ? "" : json;
}

/// Empty: it is left out. The first release's settings are always shown.
std::string setting_json(const SettingRow& row, const wire::SettingSlots& all, const wire::SenderSettings& senders) {
  if (row.type == SettingRow::places) { return texts_json(senders.id_from); }
  if (row.type == SettingRow::headers) { return texts_json(senders.keep); }
  if (row.type == SettingRow::lines && senders.lines == wire::LineForm::data) { return json_quoted(row.on); }
  if (row.type == SettingRow::flag && (senders.flags & row.slot) != 0) {
    return parse_unsigned(row.on) ? std::string(row.on) : json_quoted(row.on);
  }
  if (row.type > SettingRow::choice) { return ""; }
  const auto [kind, value] = all[row.slot];
  if (kind == Kind::unset) { return row.level == 1 ? "null" : ""; }
  if (row.type == SettingRow::boolean) { return kind == Kind::off ? "false" : "true"; }
  if (row.type == SettingRow::choice) { return json_quoted(kind == Kind::off ? row.off : row.on); }
  if (kind != Kind::value) {
    return json_quoted(kind == Kind::off ? "off" : kind == Kind::forever ? "forever" : "retained");
  }
  const bool is_number = row.type == SettingRow::size || row.type == SettingRow::count;
  return is_number ? std::to_string(value) : json_quoted(values::show_age(value));
}

}  // namespace

std::expected<wire::TopicChange, Failure> parse_settings(std::string_view body, wire::Setting unnamed) {
  wire::TopicChange change{.topic = {}, .settings = wire::TopicSettings::of({unnamed, unnamed, unnamed, unnamed})};
  auto members = members_of_body(body, kSettingsDepthMax);
  if (!members) { return std::unexpected(std::move(members.error())); }
  for (const JsonMember& member : *members) {
    if (member.name == kAssumingMember) { continue; }
    if (auto taken = take_member_of("", member, change); !taken) { return std::unexpected(std::move(taken.error())); }
  }
  return change;
}

std::expected<std::vector<wire::TopicChange>, Failure> parse_assumed(std::string_view body) {
  const auto members = members_of_body(body, kSettingsDepthMax);
  if (!members) { return std::unexpected(members.error()); }
  const auto assuming = std::ranges::find(*members, kAssumingMember, &JsonMember::name);
  std::vector<wire::TopicChange> changes;
  if (assuming == members->end() || json_kind(assuming->value) == JsonKind::null) { return changes; }
  const std::string form = "an object with the settings of patterns";
  if (json_kind(assuming->value) != JsonKind::object) { return invalid_value(kAssumingMember, form); }
  for (const JsonMember& member : json_members(assuming->value)) {
    auto pattern = parse_topic_or_pattern(member.name);
    if (!pattern) { return std::unexpected(std::move(pattern.error())); }
    auto settings = parse_settings(member.value, {});
    if (!settings) { return std::unexpected(std::move(settings.error())); }
    changes.push_back(change_of(*std::move(settings), *std::move(pattern), wire::TopicAction::put));
    if (!changes.back().is_of_pattern()) { return invalid_value(kAssumingMember, form); }
  }
  if (changes.empty()) { return invalid_value(kAssumingMember, form); }
  return changes;
}

std::uint8_t omitted_slots(std::string_view body) {
  const wire::SettingSlots named = parse_settings(body, wire::kKept).value().named();
  unsigned slots = 0;
  for (const SettingRow& row : values::kSlottedSettings) {
    if (row.on_put == SettingRow::resets && named[row.slot] == wire::kKept) { slots |= 1U << row.slot; }
  }
  return static_cast<std::uint8_t>(slots);
}

wire::TopicChange change_of(wire::TopicChange change, std::string topic, wire::TopicAction action) {
  change.topic = std::move(topic);
  change.action = action;
  if (action == wire::TopicAction::change) { return change; }
  // What a PUT resets anyway is not named, so that null needs no feature level.
  change.unsets_compact = false;
  if (change.senders.lines == wire::LineForm::events) { change.senders.lines.reset(); }
  change.senders.flags_off = 0;
  for (auto* const texts : {&change.senders.id_from, &change.senders.keep}) {
    if (*texts && (*texts)->empty()) { texts->reset(); }
  }
  return change;
}

std::string settings_json(const wire::TopicSettings& settings, const wire::SenderSettings& senders) {
  const wire::SettingSlots all = settings.all();
  std::string json = R"({"retention":)";
  std::string others;
  JsonObject retention(json);
  for (const SettingRow& row : values::kTopicSettings) {
    const std::string value = setting_json(row, all, senders);
    if (row.name.starts_with(kRetentionGroup)) {
      retention.raw(row.name.substr(kRetentionGroup.size()), value);
    } else if (!value.empty()) {
      others += ',' + json_quoted(row.name) + ':' + value;
    }
  }
  return json + '}' + others + '}';
}

std::string in_force_json(const wire::TopicSettings& settings, const RetentionLimits& limits,
                          const wire::SenderSettings& senders) {
  const RetentionLimits own = limits_of(limits, settings);
  wire::SettingSlots all = settings.all();
  std::ranges::replace(all, wire::Setting::of(0), wire::Setting{});
  wire::TopicSettings shown = wire::TopicSettings::of(all);
  shown.age_ms = wire::Setting::of(own.age_ms);
  shown.bytes = wire::Setting::of(own.bytes);
  shown.count = wire::Setting::of(own.count);
  shown.dedup_ms = settings.dedup_ms == wire::Setting{} ? wire::Setting{.kind = Kind::retained} : settings.dedup_ms;
  return settings_json(shown, senders);
}

std::string partitions_json(const std::vector<PartitionInfo>& partitions) {
  std::string json;
  JsonArray elements(json);
  for (std::size_t number = 0; number < partitions.size(); ++number) {
    const PartitionInfo& partition = partitions[number];
    JsonObject object(elements.next());
    object.number("partition", number).number("first_offset", partition.first_offset.value);
    object.number("next_offset", partition.next_offset.value);
    object.number("events", partition.next_offset - partition.first_offset).number("bytes", partition.bytes).end();
  }
  elements.end();
  return json;
}

}  // namespace weir::broker::http
