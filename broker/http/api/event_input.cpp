#include "broker/http/api/event_input.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/http/api/due_time.hpp"
#include "broker/http/api/event_checks.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/api/trace_headers.hpp"
#include "broker/http/message/media_type.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/write/header_limits.hpp"
#include "broker/service/write/json_check.hpp"
#include "values/base64.hpp"
#include "values/stored_header.hpp"
#include "values/text_file.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kJson = "application/json";
constexpr std::string_view kText = "text/plain";
constexpr std::string_view kOctets = "application/octet-stream";

Checked check_header(std::string_view name, std::string_view value) {
  if (!is_token(name)) { return std::unexpected("the name of a stored header must be an HTTP token"); }
  if (!is_plain_value(value)) {
    return std::unexpected("the stored header '" + std::string(name) + "' has a control character or is not UTF-8");
  }
  return {};
}

std::unexpected<std::string> occurs_twice(std::string_view name) {
  return std::unexpected("the stored header '" + std::string(name) + "' occurs twice");
}

std::expected<std::string, std::string> text_member(std::string_view name, std::string_view value) {
  switch (json_kind(value)) {
    case JsonKind::null:
      return std::string{};
    case JsonKind::string:
      return json_unquoted(value);
    default:
      return std::unexpected("'" + std::string(name) + "' must be a string");
  }
}

/// Adds the headers that the event names to those that it got from the request, and replaces those of the same name.
Checked take_json_headers(EventInput& event, std::string_view value) {
  if (json_kind(value) != JsonKind::object) { return std::unexpected("'headers' must be an object of strings"); }
  auto from_request = std::exchange(event.headers, {});
  for (const JsonMember& member : json_members(value)) {
    if (json_kind(member.value) != JsonKind::string) {
      return std::unexpected("'headers' must be an object of strings");
    }
    if (auto added = add_header(event, to_lower(member.name), json_unquoted(member.value)); !added) { return added; }
  }
  const std::size_t own = event.headers.size();
  const bool has_own_trace = has_header(event.headers, "traceparent");
  for (auto& header : from_request) {
    if (has_header(std::span(event.headers).first(own), header.first)) { continue; }
    // The request's tracestate goes only with its traceparent, and only where it fits.
    const bool is_trace_state = header.first == "tracestate";
    event.headers.push_back(std::move(header));
    if (is_trace_state && (has_own_trace || !check_header_room(event.headers))) { event.headers.pop_back(); }
  }
  return check_header_room(event.headers);
}

/// Clients that publish a file line by line send a line that is not JSON as base64.
Checked check_encoded_json(std::string_view text, std::size_t depth_max) {
  auto fault = find_json_fault(text, depth_max, JsonRole::payload);
  if (!fault) { return {}; }
  if (fault->kind == JsonFaultKind::cut && !text.empty()) {
    fault->text += "; if it is a line of a file, jq -c . writes each value on one line";
  }
  return std::unexpected(fault->error());
}

Checked make_tombstone(EventInput& event, const JsonPayload& payload) {
  const bool has_data =
      (payload.data && json_kind(*payload.data) != JsonKind::null) || !payload.base64.value_or("").empty();
  if (has_data) { return std::unexpected("a tombstone has no data"); }
  event.content_type = wire::kTombstoneType;
  event.body_is_own = true;
  return {};
}

Checked take_json_payload(EventInput& event, const JsonPayload& payload, std::size_t json_depth_max) {
  if (payload.is_tombstone) { return make_tombstone(event, payload); }
  if (payload.data.has_value() == payload.base64.has_value()) {
    return std::unexpected("an event has either 'data' or 'data_base64'");
  }
  const bool typed = !payload.content_type.empty();
  if (typed && !media_type(payload.content_type)) {
    return std::unexpected("'content_type' " + std::string(kNotAMediaType));
  }
  event.body_is_own = true;
  if (payload.base64) {
    auto bytes = values::decode_base64(*payload.base64);
    if (!bytes) {
      return std::unexpected("'data_base64' is not base64, with + and /, with padding and without line breaks");
    }
    event.own_body = std::move(*bytes);
    event.content_type = typed ? payload.content_type : std::string(kOctets);
    if (payload_kind(event.content_type) != PayloadKind::json) { return {}; }
    event.own_body.erase(0, values::mark_size(event.own_body));
    return check_encoded_json(event.own_body, json_depth_max);
  }
  event.content_type = typed ? payload.content_type : std::string(kJson);
  if (payload.data_is_json || payload_kind(event.content_type) == PayloadKind::json) {
    event.body = *payload.data;
    event.body_is_own = false;
    return {};
  }
  if (json_kind(*payload.data) != JsonKind::string) {
    return std::unexpected("'data' must be a string if 'content_type' is not JSON; put bytes into 'data_base64'");
  }
  event.own_body = json_unquoted(*payload.data);
  if (values::is_utf8(event.own_body)) { return {}; }
  return std::unexpected("'data' is text by its type, and has " + std::string(kLoneSurrogate));
}

bool is_text_member(std::string_view name) {
  static constexpr std::array<std::string_view, 6> kTexts = {"topic", "id",           "source",
                                                             "key",   "content_type", "data_base64"};
  return std::ranges::find(kTexts, name) != kTexts.end();
}

bool is_due_member(std::string_view name) {
  return name == "delay" || name == "deliver_at";
}

Checked take_member(EventInput& event, JsonPayload& payload, const JsonMember& member) {
  const std::string_view name = member.name;  // a view compares lengths first; a string calls strlen and memcmp
  if (name == "data") {
    payload.data = member.value;
    return {};
  }
  if (name == "tombstone") {
    payload.is_tombstone = member.value == "true";
    const bool is_valid = payload.is_tombstone || member.value == "false" || json_kind(member.value) == JsonKind::null;
    return is_valid ? Checked{} : std::unexpected("'tombstone' must be true or false");
  }
  if (name != "headers" && !is_text_member(name)) {
    if (is_mark_member(name)) { return take_mark(event.marks, member); }
    if (name == "hold") { return std::unexpected("'hold' is only for a pub message on a WebSocket"); }
    return std::unexpected(values::unknown_member(
        member.name,
        "'" + member.name + "' is not a member of an event; put your own record under 'data': {\"data\":{…}}"));
  }
  // Many programs write null for a member that is not set. As base64, it has always been an empty payload.
  if (json_kind(member.value) == JsonKind::null && name != "data_base64") { return {}; }
  if (name == "headers") { return take_json_headers(event, member.value); }
  auto text = text_member(name, member.value);
  if (!text) { return std::unexpected(std::move(text.error())); }
  if (name == "id" && text->empty()) { return std::unexpected("'id' is empty; leave it out to publish without one"); }
  if (name == "data_base64") {
    payload.base64 = std::move(*text);
    return {};
  }
  const std::array<std::pair<std::string_view, std::string*>, 5> slots = {{{"topic", &event.topic},
                                                                           {"id", &event.id},
                                                                           {"source", &event.source},
                                                                           {"key", &event.key},
                                                                           {"content_type", &payload.content_type}}};
  const auto* const slot = std::ranges::find(slots, name, &std::pair<std::string_view, std::string*>::first);
  if (slot != slots.end()) { *slot->second = std::move(*text); }
  return {};
}

/// `delay` and `deliver_at` of one event override those of its request.
Checked take_due(EventInput& event, std::span<const JsonMember> members) {
  std::optional<std::string> delay;
  std::optional<std::string> deliver_at;
  for (const JsonMember& member : members) {
    if (!is_due_member(member.name) || json_kind(member.value) == JsonKind::null) { continue; }
    auto text = text_member(member.name, member.value);
    if (!text) { return std::unexpected(std::move(text.error())); }
    (member.name == "delay" ? delay : deliver_at) = *std::move(text);
  }
  auto due = parse_due(delay, deliver_at);
  if (!due) { return std::unexpected(std::move(due.error())); }
  if (!due->empty()) { event.due = *std::move(due); }
  return {};
}

/// True for members that readers' output has and that publishing sets anew.
bool is_ignored(std::string_view name) {
  static constexpr std::array<std::string_view, 7> kIgnored = {"partition", "offset",  "position", "time",
                                                               "cursor",    "control", "batch"};
  return std::ranges::find(kIgnored, name) != kIgnored.end();
}

/// Stores its parts in the order in which the Kafka port does.
Checked take_record(EventInput& event, RecordInput record) {
  if (record.headers) {
    event.headers.swap(*record.headers);
    merge_headers(event.headers, *std::move(record.headers));
  }
  if (record.created) { event.headers.emplace_back(values::kCreatedHeader, *std::move(record.created)); }
  if (record.key && record.key->empty()) { event.headers.emplace_back(values::kEmptyKeyHeader, ""); }
  if (record.key) { event.key = *std::move(record.key); }
  if (auto checked = check_key_bytes(event.key); !checked) { return checked; }
  return check_header_room(event.headers);
}

/// `result` has the shared fields already.
std::expected<void, Failure> take_members(JsonEvent& result, std::span<const JsonMember> members,
                                          const HttpLimits& limits, std::span<const std::string_view> others) {
  if (members.size() >= kJsonListedMax) { return refuse(values::over_limit("the event has too many members")); }
  auto record = record_input(members);
  if (!record) { return refuse(std::move(record.error())); }
  if (record->headers) {
    if (auto checked = check_header_room(*record->headers); !checked) { return refuse(std::move(checked.error())); }
    std::erase_if(result.event.headers,
                  [&record](const auto& header) { return has_header(*record->headers, header.first); });
  }
  JsonPayload payload;
  for (const JsonMember& member : members) {
    const std::string_view name = member.name;
    if (name == "control") { result.kind = LineKind::control; }
    if (std::ranges::find(others, name) != others.end() || is_ignored(name) || is_record_member(name)) { continue; }
    auto taken = is_due_member(name) ? take_due(result.event, members) : take_member(result.event, payload, member);
    if (!taken) { return std::unexpected(bad_request(std::move(taken.error()))); }
  }
  if (result.kind == LineKind::control && !payload.data && !payload.base64) { return {}; }
  result.kind = LineKind::event;
  if (auto complete = complete_event(result.event, payload, limits); !complete) {
    return std::unexpected(std::move(complete.error()));
  }
  if (auto taken = take_record(result.event, *std::move(record)); !taken) { return refuse(std::move(taken.error())); }
  if (auto checked = check_marks(result.event); !checked) { return refuse(std::move(checked.error())); }
  return {};
}

}  // namespace

std::expected<void, values::InputError> add_header(EventInput& event, std::string name, std::string value) {
  if (auto checked = check_header(name, value); !checked) { return checked; }
  if (name.starts_with('$')) { name = values::stored_header_name({.name = name}); }
  if (has_header(event.headers, name)) { return occurs_twice(values::read_header_name(name).name); }
  event.headers.emplace_back(std::move(name), std::move(value));
  return check_header_room(event.headers);
}

wire::EventView EventInput::view() const {
  wire::EventView view{.topic = topic,
                       .id = id,
                       .source = source,
                       .key = key,
                       .content_type = content_type,
                       .headers = {},
                       .body = body_is_own ? std::string_view(own_body) : body,
                       .may_differ = may_differ};
  view.headers.reserve(headers.size());
  for (const auto& [name, value] : headers) { view.headers.push_back({name, value}); }
  if (marks.any()) { marks.append_to(view.headers); }
  if (due.empty()) { return view; }
  return in_envelope(std::move(view), due);
}

std::expected<void, values::InputError> check_event(const wire::EventView& event, CheckedType& type,
                                                    const HttpLimits& limits) {
  if (auto checked = check_id_and_source(event, limits); !checked) { return checked; }
  if (auto checked = check_key_bytes(event.key); !checked) { return checked; }
  if (auto checked = check_header_room(event.headers); !checked) { return checked; }
  if (event.content_type != type.text) {
    if (!event.content_type.empty() && !media_type(event.content_type)) {
      return std::unexpected("the content type " + std::string(kNotAMediaType));
    }
    type.text = event.content_type;
    type.is_json = payload_kind(event.content_type) == PayloadKind::json;
  }
  if (type.is_json) { return check_json(event.body, limits.json_depth_max, JsonRole::payload); }
  return {};
}

std::expected<void, values::InputError> take_body(EventInput& event, std::string_view content_type,
                                                  std::string_view body, std::size_t json_depth_max) {
  event.body = body;
  const std::string_view json = body.substr(values::mark_size(body));
  if (is_untyped(content_type)) {
    if (check_json(json, json_depth_max, JsonRole::untyped)) {
      event.content_type = kJson;
      event.body = json;
    } else {
      event.content_type = values::is_utf8(body) ? kText : kOctets;
    }
    return {};
  }
  event.content_type = content_type;
  if (payload_kind(content_type) != PayloadKind::json) { return {}; }
  event.body = json;
  auto fault = find_json_fault(json, json_depth_max, JsonRole::payload);
  if (!fault) { return {}; }
  if (fault->kind == JsonFaultKind::followed) { fault->text += "; to send many events, use application/x-ndjson"; }
  return std::unexpected(fault->error());
}

std::expected<JsonEvent, Failure> event_from_json(std::string_view object, const HttpLimits& limits,
                                                  const EventInput& shared) {
  if (json_kind(object) != JsonKind::object) {
    return std::unexpected(
        bad_request("an event must be a JSON object: {\"data\":…}; send each element of an array as one event"));
  }
  return event_from_members(json_members(object), limits, {}, shared);
}

std::expected<JsonEvent, Failure> event_from_members(std::span<const JsonMember> members, const HttpLimits& limits,
                                                     std::span<const std::string_view> others,
                                                     const EventInput& shared) {
  std::expected<JsonEvent, Failure> result(std::in_place, LineKind::event, shared);
  if (auto taken = take_members(*result, members, limits, others); !taken) {
    result = std::unexpected(std::move(taken.error()));
  }
  return result;  // the only return, so that the event is built in the caller's memory
}

std::expected<void, Failure> complete_event(EventInput& event, const JsonPayload& payload, const HttpLimits& limits) {
  auto checked = check_identity(event, limits);
  if (checked) { checked = take_json_payload(event, payload, limits.json_depth_max); }
  if (!checked) { return std::unexpected(bad_request(std::move(checked.error()))); }
  if (event.view().body.size() <= limits.event_bytes_max) { return {}; }
  return std::unexpected(too_large("the payload is longer than " + std::to_string(limits.event_bytes_max) + " bytes"));
}

}  // namespace weir::broker::http
