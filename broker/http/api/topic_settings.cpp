#include "broker/http/api/topic_settings.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/http/api/json_body.hpp"
#include "broker/http/api/sender_options.hpp"
#include "broker/http/api/topic_kafka_configs.hpp"
#include "broker/http/api/topic_quota.hpp"
#include "broker/http/message/query.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/text/json_text.hpp"
#include "values/partition_name.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

using Kind = wire::Setting::Kind;
using Parsed = std::expected<std::uint64_t, std::string>;
using Parser = Parsed (*)(std::string_view);

/// The nesting of a body: the settings, and those of `retention` in them.
constexpr std::size_t kSettingsDepthMax = 3;

Parsed parse_bytes(std::string_view text) {
  return values::parse_size(text, values::kSizeMax);
}

Parsed parse_events(std::string_view text) {
  return values::parse_count(text, 1, kNumberEnd - 1);
}

/// Parses one setting: null or "default", "off" (or false, which YAML turns it into), or a value that `parse` accepts.
/// `words`: the other allowed words, for the error message.
std::expected<wire::Setting, Failure> parse_setting(const std::string& name, std::string_view value, Parser parse,
                                                    std::string_view words) {
  const JsonKind kind = json_kind(value);
  const std::string text = kind == JsonKind::string ? json_unquoted(value) : std::string(value);
  if (kind == JsonKind::null || values::word(text) == "default") { return wire::Setting{}; }
  if (values::is_off(text)) { return wire::Setting{.kind = Kind::off, .value = 0}; }
  const auto parsed = parse(text);
  if (parsed) { return wire::Setting{.kind = Kind::value, .value = *parsed}; }
  return std::unexpected(
      bad_request(name + " must be " + std::string(words) + parsed.error() + "; null means the broker's default"));
}

std::expected<wire::Setting, Failure> parse_dedup(std::string_view value) {
  const std::string word = json_kind(value) == JsonKind::string ? values::word(json_unquoted(value)) : std::string{};
  if (word == "forever") { return wire::Setting{.kind = Kind::forever, .value = 0}; }
  if (word == "retained") { return wire::Setting{.kind = Kind::retained, .value = 0}; }
  return parse_setting("dedup", value, values::parse_age, "retained, off, forever, or ");
}

std::expected<void, Failure> parse_retention(std::string_view body, wire::TopicSettings& settings) {
  if (json_kind(body) != JsonKind::object) { return std::unexpected(bad_request("retention must be a JSON object")); }
  for (const JsonMember& member : json_members(body)) {
    const bool is_age = member.name == "age";
    const bool is_bytes = member.name == "bytes";
    if (!is_age && !is_bytes && member.name != "count") {
      return std::unexpected(bad_request("the body has an unknown member 'retention." + member.name +
                                         "'; the known members are age, bytes and count"));
    }
    const Parser parse = is_age ? values::parse_age : is_bytes ? parse_bytes : parse_events;
    const auto setting = parse_setting("retention." + member.name, member.value, parse, "off, or ");
    if (!setting) { return std::unexpected(setting.error()); }
    (is_age ? settings.age_ms : is_bytes ? settings.bytes : settings.count) = *setting;
  }
  return {};
}

using TextList = std::expected<std::vector<std::string>, Failure>;

/// What a list in the settings for senders may hold.
struct ListRule {
  std::size_t count_max = 0;
  /// Divides a list that is written as a single text.
  std::vector<std::string> (*divide)(std::string_view) = nullptr;
  std::expected<std::string, std::string> (*check)(std::string_view) = nullptr;
};
constexpr ListRule kIdPlaces = {.count_max = wire::kIdPlacesMax,
                                .divide = [](std::string_view text) { return std::vector{std::string(text)}; },
                                .check = check_id_place};
constexpr ListRule kKeptNames = {
    .count_max = wire::kKeptNamesMax, .divide = values::split_list, .check = check_kept_name};

/// A text, an array of texts, or null for none.
TextList texts_in(const JsonMember& member, const ListRule& rule) {
  const JsonKind kind = json_kind(member.value);
  if (kind == JsonKind::null) { return {}; }
  std::vector<std::string> texts;
  if (kind == JsonKind::string) { texts = rule.divide(json_unquoted(member.value)); }
  if (!texts.empty()) { return texts; }
  bool is_list = kind == JsonKind::array;
  for (const std::string_view element : is_list ? json_elements(member.value) : std::vector<std::string_view>{}) {
    is_list = is_list && json_kind(element) == JsonKind::string;
    if (is_list) { texts.push_back(json_unquoted(element)); }
  }
  if (is_list) { return texts; }
  return std::unexpected(bad_request(member.name + " must be a string, an array of strings, or null"));
}

TextList parse_list(const JsonMember& member, const ListRule& rule) {
  TextList texts = texts_in(member, rule);
  if (!texts) { return texts; }
  std::size_t bytes = 0;
  for (std::string& text : *texts) {
    auto checked = rule.check(text);
    if (!checked) { return std::unexpected(bad_request(std::move(checked.error()))); }
    text = *std::move(checked);
    bytes += text.size();
  }
  if (texts->size() <= rule.count_max && bytes <= wire::kSenderBytesMax) { return texts; }
  return std::unexpected(bad_request(member.name + " can have at most " + std::to_string(rule.count_max) +
                                     " elements, with " + std::to_string(wire::kSenderBytesMax) + " bytes together"));
}

std::expected<wire::LineForm, Failure> parse_lines(std::string_view value) {
  const JsonKind kind = json_kind(value);
  const std::string text = kind == JsonKind::string ? json_unquoted(value) : std::string(value);
  if (kind == JsonKind::null || values::word(text) == "events") { return wire::LineForm::events; }
  if (values::word(text) == "data") { return wire::LineForm::data; }
  return std::unexpected(
      bad_request("lines must be data, or null for lines in weir's own form, not " + values::quoted(text)));
}

/// A string without its quotes, or any other value as it stands.
std::string text_of_setting(std::string_view value) {
  return json_kind(value) == JsonKind::string ? json_unquoted(value) : std::string(value);
}

std::expected<void, Failure> parse_flag_setting(const FlagSpelling& spelling, std::string_view value,
                                                wire::SenderChange& senders) {
  auto is_on = json_kind(value) == JsonKind::null ? false : parse_flag(spelling, text_of_setting(value));
  if (!is_on) { return std::unexpected(bad_request(std::move(is_on.error()))); }
  (*is_on ? senders.flags_on : senders.flags_off) |= std::to_underlying(spelling.flag);
  return {};
}

std::expected<void, Failure> parse_compact(std::string_view value, ParsedSettings& parsed) {
  parsed.unsets_compact = json_kind(value) == JsonKind::null;
  if (parsed.unsets_compact) { return {}; }
  const auto is_on = values::parse_bool(text_of_setting(value));
  if (!is_on) { return std::unexpected(bad_request("compact must be " + is_on.error())); }
  parsed.settings.compact = *is_on;
  return {};
}

std::expected<void, Failure> parse_copied_ids(std::string_view value, ParsedSettings& parsed) {
  const std::string text = text_of_setting(value);
  const std::string word = values::word(text);
  parsed.unsets_copied_ids = json_kind(value) == JsonKind::null || word == "default";
  if (parsed.unsets_copied_ids) { return {}; }
  if (word != "keep" && word != "ignore") {
    return refuse("copied_ids must be keep, ignore or null, not " + values::quoted(text));
  }
  parsed.settings.keeps_copied_ids = word == "keep";
  return {};
}

std::expected<void, Failure> parse_expire(std::string_view value, ParsedSettings& parsed) {
  const auto setting = parse_setting("expire", value, values::parse_age, "off, or ");
  if (!setting) { return std::unexpected(setting.error()); }
  parsed.unsets_expire = setting->kind == Kind::unset;
  parsed.settings.expire_ms = parsed.unsets_expire ? std::nullopt : std::optional(setting->value);
  return {};
}

std::expected<void, Failure> parse_partitions(std::string_view value, ParsedSettings& parsed) {
  if (json_kind(value) == JsonKind::null) { return {}; }
  const auto count = values::parse_count(text_of_setting(value), 1, values::kPartitionsMax);
  if (!count) { return refuse("partitions must be " + count.error()); }
  parsed.partitions = static_cast<std::uint16_t>(*count);
  return {};
}

/// Reads lines, id_from or keep.
std::expected<void, Failure> parse_senders(const JsonMember& member, wire::SenderChange& senders) {
  if (member.name == "lines") {
    const auto lines = parse_lines(member.value);
    if (!lines) { return std::unexpected(lines.error()); }
    senders.lines = *lines;
    return {};
  }
  const bool is_id = member.name == "id_from";
  TextList texts = parse_list(member, is_id ? kIdPlaces : kKeptNames);
  if (!texts) { return std::unexpected(std::move(texts.error())); }
  (is_id ? senders.id_from : senders.keep) = *std::move(texts);
  return {};
}

std::string texts_json(const std::vector<std::string>& texts) {
  std::string json = "[";
  for (const std::string& text : texts) {
    if (json.size() > 1) { json += ','; }
    append_json_string(json, text);
  }
  return json + ']';
}

std::string json_quoted(const std::string& text) {
  return '"' + text + '"';
}

/// `shown`: the text of a value. `otherwise`: the text if the setting is unset.
std::string setting_json(const wire::Setting& setting, const std::string& shown, std::string_view otherwise) {
  if (setting.kind == Kind::unset) { return std::string(otherwise); }
  if (setting.kind == Kind::forever) { return R"("forever")"; }
  if (setting.kind == Kind::retained) { return R"("retained")"; }
  return setting.kind == Kind::off ? R"("off")" : shown;
}

std::string json_of(const wire::TopicSettings& settings, std::string_view dedup,
                    const wire::SenderSettings& senders = {}) {
  std::string retention;
  JsonObject limits(retention);
  limits.raw("age", setting_json(settings.age_ms, json_quoted(values::show_age(settings.age_ms.value)), "null"));
  limits.raw("bytes", setting_json(settings.bytes, std::to_string(settings.bytes.value), "null"));
  limits.raw("count", setting_json(settings.count, std::to_string(settings.count.value), "null")).end();
  std::string json;
  JsonObject object(json);
  object.raw("retention", retention);
  object.raw("dedup", setting_json(settings.dedup_ms, json_quoted(values::show_age(settings.dedup_ms.value)), dedup));
  if (settings.compact) { object.raw("compact", *settings.compact ? "true" : "false"); }
  if (settings.expire_ms) {
    object.text("expire", *settings.expire_ms == 0 ? "off" : values::show_age(*settings.expire_ms));
  }
  if (settings.keeps_copied_ids) { object.text("copied_ids", *settings.keeps_copied_ids ? "keep" : "ignore"); }
  if (senders.lines == wire::LineForm::data) { object.text("lines", "data"); }
  if (!senders.id_from.empty()) { object.raw("id_from", texts_json(senders.id_from)); }
  if (!senders.keep.empty()) { object.raw("keep", texts_json(senders.keep)); }
  for (const FlagSpelling& spelling : kFlagSpellings) {
    const std::string on(spelling.on);
    if (senders.has(spelling.flag)) {
      object.raw(spelling.name, spelling.flag == wire::SenderFlag::status_200 ? on : json_quoted(on));
    }
  }
  object.end();
  return json;
}

wire::Setting as_setting(std::uint64_t limit) {
  return {.kind = limit == 0 ? Kind::off : Kind::value, .value = limit};
}

std::expected<void, Failure> parse_member(const JsonMember& member, ParsedSettings& parsed) {
  if (member.name == "retention") { return parse_retention(member.value, parsed.settings); }
  if (member.name == "dedup") {
    const auto dedup = parse_dedup(member.value);
    if (!dedup) { return std::unexpected(dedup.error()); }
    parsed.settings.dedup_ms = *dedup;
    return {};
  }
  if (member.name == "quota") {
    const auto quota = parse_quota(member.value);
    if (!quota) { return std::unexpected(quota.error()); }
    parsed.quota = *quota;
    return {};
  }
  if (member.name == "expire") { return parse_expire(member.value, parsed); }
  if (member.name == "compact") { return parse_compact(member.value, parsed); }
  if (member.name == "copied_ids") { return parse_copied_ids(member.value, parsed); }
  if (member.name == kKafkaConfigsSetting) { return {}; }  // is merged with the stored ones: parse_kafka_configs()
  if (member.name == "partitions") { return parse_partitions(member.value, parsed); }
  if (member.name == "lines" || member.name == "id_from" || member.name == "keep") {
    return parse_senders(member, parsed.senders);
  }
  const auto* const flag = std::ranges::find(kFlagSpellings, member.name, &FlagSpelling::name);
  if (flag != kFlagSpellings.end()) { return parse_flag_setting(*flag, member.value, parsed.senders); }
  return std::unexpected(
      bad_request("the body has an unknown member '" + member.name +
                  "'; the known members are retention, dedup, compact, partitions, lines, id_from, "
                  "id_join, keep, id_reuse, status, body, query, copied_ids, kafka_configs, expire and quota"));
}

}  // namespace

std::expected<ParsedSettings, Failure> parse_settings(std::string_view body, wire::Setting unnamed) {
  ParsedSettings parsed{.settings = {.age_ms = unnamed, .bytes = unnamed, .count = unnamed, .dedup_ms = unnamed},
                        .senders = {}};
  auto members = members_of_body(body, kSettingsDepthMax);
  if (!members) { return std::unexpected(bad_request(std::move(members.error()))); }
  for (const JsonMember& member : *members) {
    if (auto read = parse_member(member, parsed); !read) { return std::unexpected(std::move(read.error())); }
  }
  return parsed;
}

/// Other actions reset `compact` anyway, and so need no feature level for it.
wire::TopicChange change_of(const ParsedSettings& parsed, std::string topic, wire::TopicAction action) {
  return {.topic = std::move(topic),
          .action = action,
          .settings = parsed.settings,
          .senders = parsed.senders,
          .unsets_compact = parsed.unsets_compact && action == wire::TopicAction::change,
          .partitions = parsed.partitions,
          .unsets_copied_ids = parsed.unsets_copied_ids,
          .unsets_expire = parsed.unsets_expire,
          .quota = parsed.quota};
}

std::string settings_json(const wire::TopicSettings& settings, const wire::SenderSettings& senders) {
  return json_of(settings, "null", senders);
}

std::string in_force_json(const wire::TopicSettings& settings, const RetentionLimits& limits,
                          const wire::SenderSettings& senders) {
  const RetentionLimits own = limits_of(limits, settings);
  return json_of({.age_ms = as_setting(own.age_ms),
                  .bytes = as_setting(own.bytes),
                  .count = as_setting(own.count),
                  .dedup_ms = settings.dedup_ms,
                  .compact = settings.compact == true ? settings.compact : std::nullopt,
                  .keeps_copied_ids = settings.keeps_copied_ids == true ? settings.keeps_copied_ids : std::nullopt,
                  .expire_ms = settings.expire_ms.value_or(0) != 0 ? settings.expire_ms : std::nullopt},
                 R"("retained")", senders);
}

std::string partitions_json(const std::vector<PartitionInfo>& partitions) {
  std::string json = "[";
  for (std::size_t number = 0; number < partitions.size(); ++number) {
    const PartitionInfo& partition = partitions[number];
    if (number > 0) { json += ','; }
    JsonObject object(json);
    object.number("partition", number).number("first_offset", partition.first_offset.value);
    object.number("next_offset", partition.next_offset.value);
    object.number("events", partition.next_offset - partition.first_offset).number("bytes", partition.bytes).end();
  }
  return json + ']';
}

}  // namespace weir::broker::http
