#include "broker/http/api/record_fields.hpp"

#include <algorithm>
#include <charconv>
#include <ranges>

#include "broker/core/state/query/partitioning.hpp"
#include "broker/http/message/request.hpp"
#include "broker/runtime/time_text.hpp"
#include "values/base64.hpp"
#include "values/event_marks.hpp"
#include "values/partition_name.hpp"
#include "values/stored_header.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

using values::HeaderKind;

/// Kafka's timestamp of a record that has none.
constexpr std::int64_t kNoTimestamp = -1;
constexpr std::int64_t kYear10000Ms = 253'402'300'800'000;

std::optional<std::int64_t> timestamp_in(std::string_view digits) {
  std::int64_t ms = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), ms);
  return error == std::errc{} && end == digits.end() ? std::optional(ms) : std::nullopt;
}

bool is_of_producer(values::StoredHeader header) {
  return header.kind == HeaderKind::with_value || header.kind == HeaderKind::null;
}

bool is_plain_name(std::string_view name) {
  return is_token(name) && std::ranges::none_of(name, [](char c) { return c >= 'A' && c <= 'Z'; });
}

std::string created_text(std::string_view stored) {
  const std::int64_t ms = timestamp_in(stored).value_or(kNoTimestamp);
  return ms >= 0 && ms < kYear10000Ms ? format_time(static_cast<std::uint64_t>(ms)) : std::to_string(ms);
}

std::expected<std::string, std::string> parse_base64(const JsonMember& member) {
  auto bytes =
      json_kind(member.value) == JsonKind::string ? values::decode_base64(json_unquoted(member.value)) : std::nullopt;
  if (bytes) { return *std::move(bytes); }
  return std::unexpected("'" + member.name + "' is not base64, with + and /, with padding and without line breaks");
}

std::expected<StoredHeaders::value_type, std::string> parse_raw_header(std::string_view element) {
  constexpr std::string_view kForm =
      "each of 'raw_headers' has a string 'name' or 'name_base64', and 'value' (a string or null) or 'value_base64'";
  if (json_kind(element) != JsonKind::object) { return std::unexpected(std::string(kForm)); }
  const std::vector<JsonMember> members = json_members(element);
  std::optional<std::string> name;
  std::optional<std::string> value;
  bool is_null = false;
  for (const JsonMember& member : members) {
    if (member.name == "name_base64" || member.name == "value_base64") {
      auto bytes = parse_base64(member);
      if (!bytes) { return std::unexpected(std::move(bytes.error())); }
      (member.name == "name_base64" ? name : value) = *std::move(bytes);
    } else if (json_kind(member.value) == JsonKind::string && (member.name == "name" || member.name == "value")) {
      (member.name == "name" ? name : value) = json_unquoted(member.value);
    } else {
      is_null = member.name == "value" && json_kind(member.value) == JsonKind::null;
    }
  }
  if (members.size() != 2 || !name || (!value && !is_null)) { return std::unexpected(std::string(kForm)); }
  return std::pair(values::stored_header_name({is_null ? HeaderKind::null : HeaderKind::with_value, *name}),
                   std::move(value).value_or(""));
}

std::expected<StoredHeaders, std::string> parse_raw_headers(std::string_view value) {
  if (json_kind(value) != JsonKind::array) {
    return std::unexpected(R"('raw_headers' must be an array such as [{"name":"A","value":"1"}])");
  }
  StoredHeaders headers;
  for (const std::string_view element : json_elements(value)) {
    auto header = parse_raw_header(element);
    if (!header) { return std::unexpected(std::move(header.error())); }
    headers.push_back(*std::move(header));
  }
  return headers;
}

std::expected<std::string, std::string> parse_created(std::string_view value) {
  const std::string text = json_as_text(value);
  if (const auto ms = timestamp_in(text)) { return *ms == kNoTimestamp ? std::string() : std::to_string(*ms); }
  if (const auto ms = values::parse_time(text)) { return std::to_string(*ms); }
  return std::unexpected("'created' must be a time such as 2026-11-20T08:00:00Z, or milliseconds since 1970, not " +
                         values::quoted_time(text));
}

}  // namespace

bool is_plain_value(std::string_view value) {
  const auto is_control = [](char c) { return (static_cast<unsigned char>(c) < 0x20 && c != '\t') || c == 0x7f; };
  return std::ranges::none_of(value, is_control) && values::is_utf8(value);
}

ShownEvent shown_event(wire::EventView stored) {
  const auto [topic, partition] = values::split_partition(stored.topic);
  ShownEvent shown{.view = std::move(stored)};
  if (partition != 0) { shown.partition = partition; }
  shown.view.topic = topic;
  std::vector<wire::Header>& headers = shown.view.headers;
  auto kept = headers.begin();
  for (auto each = headers.begin(); each != headers.end(); ++each) {
    const values::StoredHeader header = values::read_header(each->name, each->value);
    const auto repeats = [&header](const wire::Header& later) {
      return values::read_header(later.name, later.value).name == header.name && !values::is_mark(later.name);
    };
    if (values::is_mark(each->name)) {
      shown.marks.add(*each);
    } else if (header.kind == HeaderKind::created) {
      shown.created = created_text(each->value);
    } else if (header.kind == HeaderKind::empty_key) {
      shown.has_empty_key = shown.view.key.empty();
    } else if (header.kind == HeaderKind::with_value && is_plain_name(header.name) && is_plain_value(each->value) &&
               std::none_of(each + 1, headers.end(), repeats)) {
      *kept++ = {.name = header.name, .value = each->value};
    } else {
      shown.lacks_headers = true;
    }
  }
  headers.erase(kept, headers.end());
  return shown;
}

ShownEvent shown_event(const ReadEvent& event) {
  ShownEvent shown = shown_event(event.view());
  shown.partition = shown_partition(shown.partition.value_or(0), event);
  return shown;
}

void append_topic(JsonObject& object, std::string_view name) {
  const auto [topic, partition] = values::split_partition(name);
  object.text("topic", topic);
  if (partition != 0) { append_partition(object, partition); }
}

void append_partition(JsonObject& object, std::optional<std::uint16_t> partition) {
  if (partition) { object.number("partition", *partition); }
}

Failure no_partition(std::string_view name) {
  return not_found(partition_text(name) + " not found; partitions count from 0, and GET /v1/topics/" +
                   std::string(values::whole_topic(name)) + " lists them");
}

void append_bytes(JsonObject& object, std::string_view name, std::string_view bytes) {
  if (values::is_utf8(bytes)) {
    object.text(name, bytes);
    return;
  }
  std::string encoded;
  values::append_base64(encoded, bytes);
  object.text(std::string(name) + "_base64", encoded);
}

std::string raw_headers_json(const std::vector<wire::Header>& stored) {
  std::string json;
  JsonArray elements(json);
  for (const wire::Header& each : stored) {
    const values::StoredHeader header = values::read_header(each.name, each.value);
    if (!is_of_producer(header) || values::is_mark(each.name)) { continue; }
    JsonObject object(elements.next());
    append_bytes(object, "name", header.name);
    if (header.kind == HeaderKind::null) {
      object.raw("value", "null");
    } else {
      append_bytes(object, "value", each.value);
    }
    object.end();
  }
  elements.end();
  return json;
}

bool is_record_member(std::string_view name) {
  return name == "created" || name == "key_base64" || name == "raw_headers";
}

std::expected<RecordInput, std::string> record_input(std::span<const JsonMember> members) {
  RecordInput record;
  bool has_text_key = false;
  for (const JsonMember& member : members) {
    has_text_key =
        has_text_key || (std::string_view(member.name) == "key" && json_kind(member.value) != JsonKind::null);
    if (!is_record_member(member.name) || json_kind(member.value) == JsonKind::null) { continue; }
    if (member.name == "raw_headers") {
      auto headers = parse_raw_headers(member.value);
      if (!headers) { return std::unexpected(std::move(headers.error())); }
      record.headers = *std::move(headers);
      continue;
    }
    auto bytes = member.name == "created" ? parse_created(member.value) : parse_base64(member);
    if (!bytes) { return std::unexpected(std::move(bytes.error())); }
    (member.name == "created" ? record.created : record.key) = *std::move(bytes);
  }
  if (has_text_key && record.key) { return std::unexpected("an event has either 'key' or 'key_base64'"); }
  return record;
}

void merge_headers(StoredHeaders& raw, StoredHeaders plain) {
  const auto name_of = [](const StoredHeaders::value_type& header) {
    return values::read_header_name(header.first).name;
  };
  for (auto& header : plain) {
    const auto backwards = raw | std::views::reverse;
    const auto last = std::ranges::find(backwards, name_of(header), name_of);
    if (last != backwards.end() && last->first == header.first && is_plain_value(last->second)) {
      last->second = std::move(header.second);
    } else {
      raw.push_back(std::move(header));
    }
  }
}

}  // namespace weir::broker::http
