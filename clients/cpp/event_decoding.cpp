// Decodes the events of reads (event_json.hpp). A line is scanned once, and no tree is built: a payload keeps its
// bytes, and may be JSON that Boost.JSON refuses.
#include <charconv>
#include <utility>

#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/text.hpp"
#include "values/json_slices.hpp"
#include "values/quantity.hpp"

namespace weir::client {
namespace {

using namespace std::string_view_literals;

/// The values of an event's fields as they were sent; empty: the field is missing.
struct EventFields {
  std::string_view topic, partition, offset, position, cursor, id, time, key, key_base64, created, content_type, data,
      data_base64, tombstone, last, ttl, batch, raw_headers;

  /// Null for a field that only ReceivedEvent::json has.
  std::string_view* find(std::string_view name) {
    if (name == "topic"sv) { return &topic; }
    if (name == "offset"sv) { return &offset; }
    if (name == "position"sv) { return &position; }
    if (name == "cursor"sv) { return &cursor; }
    if (name == "id"sv) { return &id; }
    if (name == "time"sv) { return &time; }
    if (name == "content_type"sv) { return &content_type; }
    if (name == "data"sv) { return &data; }
    if (name == "data_base64"sv) { return &data_base64; }
    if (name == "key"sv) { return &key; }
    if (name == "key_base64"sv) { return &key_base64; }
    if (name == "partition"sv) { return &partition; }
    if (name == "created"sv) { return &created; }
    if (name == "tombstone"sv) { return &tombstone; }
    if (name == "last"sv) { return &last; }
    if (name == "ttl"sv) { return &ttl; }
    if (name == "batch"sv) { return &batch; }
    return name == "raw_headers"sv ? &raw_headers : nullptr;
  }
};

/// Also writes the line without the fields of a WebSocket message to `json`.
EventFields fields_of(std::string_view line, std::string& json) {
  EventFields fields;
  json.reserve(line.size());
  for (const auto& [name, value] : values::json_members(line).value_or(values::JsonMembers{})) {
    if (name == "op"sv || name == "sid"sv) { continue; }
    json += json.empty() ? '{' : ',';
    const char* const quote = name.data() - 1;
    json += std::string_view(quote, value.data() + value.size());
    if (std::string_view* const field = fields.find(name)) { *field = value; }
  }
  json += '}';
  return fields;
}

std::optional<std::uint64_t> whole_number_in(std::string_view json) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(json.data(), json.data() + json.size(), number);
  return error == std::errc{} && end == json.data() + json.size() ? std::optional(number) : std::nullopt;
}

std::string text_in(std::string_view json) {
  return json.empty() ? std::string() : json_string(json).value_or(std::string());
}

std::optional<std::string> bytes_in(std::string_view json) {
  return json_string(json).and_then(base64_decode);
}

/// Returns the payload. A JSON string is text if the event's type says so. Without a type it is JSON that happens to be
/// a string, as it would be if the line were published again.
std::optional<std::string> payload_of(const EventFields& fields) {
  if (!fields.data_base64.empty()) { return bytes_in(fields.data_base64); }
  const auto type = fields.data.starts_with('"') ? json_string(fields.content_type) : std::nullopt;
  auto text = type && !is_json_type(*type) ? json_string(fields.data) : std::nullopt;
  if (!text) { text.emplace(fields.data); }
  return text;
}

std::vector<RawHeader> raw_headers_in(std::string_view json) {
  std::vector<RawHeader> headers;
  if (json.empty()) { return headers; }
  for (const std::string_view header : values::json_items(json).value_or(std::vector<std::string_view>{})) {
    const auto part = [header](const std::string& name) {
      const auto encoded = json_member(header, name + "_base64");
      return encoded ? bytes_in(*encoded) : json_member(header, name).and_then(json_string);
    };
    headers.push_back({.name = part("name").value_or(""), .value = part("value")});
  }
  return headers;
}

std::optional<std::chrono::milliseconds> ttl_in(std::string_view json) {
  const auto text = json_string(json);
  const auto ms = text ? values::parse_span_ms(*text) : std::nullopt;
  if (!ms) { return std::nullopt; }
  return std::chrono::milliseconds(static_cast<std::int64_t>(*ms));
}

std::optional<BatchPart> batch_part_in(std::string_view json) {
  const auto members = json.empty() ? std::nullopt : values::json_members(json);
  if (!members) { return std::nullopt; }
  BatchPart part;
  for (const auto& [name, value] : *members) {
    if (name == "id"sv) { part.id = text_in(value); }
    if (name == "index"sv) { part.index = whole_number_in(value).value_or(0); }
    if (name == "size"sv) { part.size = whole_number_in(value).value_or(0); }
  }
  return part;
}

enum class EventState : std::uint8_t { stored, waiting };

Result<ReceivedEvent> event_from(std::string_view line, EventState state) {
  std::string json;
  const EventFields fields = fields_of(line, json);
  auto topic = json_string(fields.topic);
  const auto offset = whole_number_in(fields.offset);
  if (!topic || (!offset && state == EventState::stored)) {
    return failure(errc::bad_answer, "an event has no topic or offset: " + std::string(line.substr(0, 200)));
  }
  auto data = payload_of(fields);
  if (!data) { return failure(errc::bad_answer, "data_base64 of an event cannot be decoded"); }
  const auto key_bytes = bytes_in(fields.key_base64);
  const auto partition = whole_number_in(fields.partition);
  return ReceivedEvent{.topic = *std::move(topic),
                       .offset = offset.value_or(0),
                       .position = whole_number_in(fields.position),
                       .cursor = text_in(fields.cursor),
                       .id = json_string(fields.id),
                       .time = text_in(fields.time),
                       .data = *std::move(data),
                       .json = std::move(json),
                       .key = key_bytes ? *key_bytes : text_in(fields.key),
                       .tombstone = fields.tombstone == "true"sv,
                       .partition = static_cast<std::uint32_t>(partition.value_or(0)),
                       .created = text_in(fields.created),
                       .key_bytes = key_bytes,
                       .raw_headers = raw_headers_in(fields.raw_headers),
                       .last = fields.last == "true"sv,
                       .ttl = ttl_in(fields.ttl),
                       .batch = batch_part_in(fields.batch),
                       .has_partitions = partition.has_value()};
}

}  // namespace

Result<ReceivedEvent> decode_event(std::string_view line) {
  return event_from(line, EventState::stored);
}

Result<std::vector<ReceivedEvent>> decode_events(std::string_view body) {
  const auto items = values::json_items(json_member(body, "events").value_or(""));
  if (!items) { return not_a("a list of events", body); }
  std::vector<ReceivedEvent> events;
  for (const std::string_view item : *items) {
    auto event = decode_event(item);
    if (!event) { return std::unexpected(std::move(event.error())); }
    events.push_back(*std::move(event));
  }
  return events;
}

Result<ReceivedEvent> decode_waiting_event(std::string_view line) {
  return event_from(line, EventState::waiting);
}

}  // namespace weir::client
