// Reads CloudEvents. A retry is a duplicate only if payload, key and content type are stored alike, so these are stored
// as every release stores them. Whatever else a reader needs goes into headers.
#include "broker/http/api/cloud_event.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "broker/http/message/media_type.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

using AttributeTaken = std::expected<void, values::InputError>;

/// The parts of a CloudEvent that have no place in an EventInput until all its members are read.
struct Envelope {
  std::string version;
  std::string type;
  JsonPayload payload;
  std::string types;  ///< the value of kCloudTypesHeader

  void note_type(std::string_view name, std::string_view form) {
    types.append(types.empty() ? "" : ",").append(name).append("=").append(form);
  }
};

/// Replaces a header that came with the request. An empty value only removes it.
AttributeTaken replace_note(EventInput& event, std::string_view name, std::string_view value) {
  std::erase_if(event.headers, [name](const auto& header) { return header.first == name; });
  return value.empty() ? AttributeTaken{} : add_header(event, std::string(name), std::string(value));
}

/// The canonical string of a value. Its type is noted in `envelope`, unless it is a string.
std::expected<std::string, std::string> attribute_text(const JsonMember& member, Envelope& envelope) {
  const JsonKind kind = json_kind(member.value);
  if (kind == JsonKind::string) { return json_unquoted(member.value); }
  if (is_core_attribute(member.name) || member.name == "data_base64") {
    return std::unexpected("'" + member.name + "' must be a string");
  }
  if (kind == JsonKind::boolean) {
    envelope.note_type(member.name, cloud_type::kBoolean);
  } else if (kind != JsonKind::number || member.value.find_first_of(".eE") != std::string_view::npos) {
    return std::unexpected("the attribute '" + member.name + "' must be a string, a whole number or a boolean");
  } else if (is_cloud_integer(member.value)) {  // a larger number becomes a string
    envelope.note_type(member.name, cloud_type::kInteger);
  }
  return std::string(member.value);
}

/// Where an attribute goes that is not stored as a header; null for all others.
std::string* field_for(std::string_view name, EventInput& event, Envelope& envelope) {
  using Slot = std::pair<std::string_view, std::string*>;
  const std::array<Slot, 6> slots = {{{"specversion", &envelope.version},
                                      {"id", &event.id},
                                      {"source", &event.source},
                                      {"partitionkey", &event.key},
                                      {"weirtopic", &event.topic},
                                      {"datacontenttype", &envelope.payload.content_type}}};
  const auto* const slot = std::ranges::find(slots, name, &Slot::first);
  return slot == slots.end() ? nullptr : slot->second;
}

AttributeTaken take_attribute(EventInput& event, Envelope& envelope, const JsonMember& member) {
  if (member.name == "data") {
    envelope.payload.data = member.value;
    return {};
  }
  if (json_kind(member.value) == JsonKind::null) { return {}; }
  if (!is_attribute_name(member.name) && member.name != "data_base64") {
    return std::unexpected(values::quoted(member.name) +
                           " is not the name of an attribute: only a-z and 0-9 are allowed; put your own record under "
                           "'data'");
  }
  auto text = attribute_text(member, envelope);
  if (!text) { return std::unexpected(std::move(text.error())); }
  if (member.name == "data_base64") {
    envelope.payload.base64 = *std::move(text);
    return {};
  }
  if (auto checked = check_attribute(member.name, *text); !checked) { return checked; }
  if (std::string* field = field_for(member.name, event, envelope)) {
    *field = *text;
    // An empty key means none, so only a header can keep an empty partitionkey.
    if (field != &event.key || !text->empty()) { return {}; }
  }
  if (is_set_by_broker(member.name)) { return {}; }
  if (member.name == "type") { envelope.type = *text; }
  std::string name = std::string(kAttributePrefix) + member.name;
  std::erase_if(event.headers, [&name](const auto& header) { return header.first == name; });
  return add_header(event, std::move(name), *std::move(text));
}

AttributeTaken check_envelope(const EventInput& event, const Envelope& envelope) {
  if (envelope.version != "1.0") {
    return std::unexpected("a CloudEvent has the member \"specversion\":\"1.0\"" +
                           (envelope.version.empty() ? "" : ", not " + values::quoted(envelope.version)));
  }
  for (const auto& [name, value] :
       {std::pair{"id", &event.id}, std::pair{"source", &event.source}, std::pair{"type", &envelope.type}}) {
    if (value->empty()) { return std::unexpected("a CloudEvent needs the attribute '" + std::string(name) + "'"); }
  }
  return {};
}

/// Brings the payload into the form that complete_event() takes, and notes the form in which it came. Returns the
/// datacontenttype if the stored content type will not show it.
std::string prepare_payload(Envelope& envelope) {
  JsonPayload& payload = envelope.payload;
  std::string type = payload.content_type;
  if (!payload.data && !payload.base64) {
    payload = {.data = std::nullopt, .base64 = std::string{}, .content_type = std::string(kOctetStream)};
    return type;
  }
  const PayloadKind kind = payload_kind(type);
  const bool is_json = declares_json(type);
  if (payload.base64) {
    if (is_json || kind == PayloadKind::text || payload.base64->empty()) {
      envelope.note_type("data", cloud_type::kBinary);
    }
  } else if (!type.empty() && kind != PayloadKind::json) {
    const bool is_string = json_kind(*payload.data) == JsonKind::string;
    payload.data_is_json = is_json && !is_string;
    if (is_string && (is_json || kind != PayloadKind::text)) { envelope.note_type("data", cloud_type::kString); }
  }
  return type == kOctetStream ? type : std::string{};
}

}  // namespace

std::expected<EventInput, Failure> event_from_cloud(std::string_view value, const HttpLimits& limits, EventInput shared,
                                                    std::string id) {
  if (json_kind(value) != JsonKind::object) {
    return std::unexpected(
        bad_request("a CloudEvent must be a JSON object; an array of them is "
                    "application/cloudevents-batch+json"));
  }
  EventInput event = std::move(shared);
  // Some clients repeat the id in a header of the request.
  std::erase_if(event.headers, [](const auto& header) { return header.first == "ce-id"; });
  Envelope envelope;
  AttributeTaken taken;
  for (const JsonMember& member : json_members(value)) {
    taken = take_attribute(event, envelope, member);
    if (!taken) { return std::unexpected(bad_request(std::move(taken.error()))); }
  }
  taken = check_envelope(event, envelope);
  if (taken && !id.empty() && id != event.id) {
    taken = add_header(event, "ce-id", std::exchange(event.id, std::move(id)));
  }
  if (taken) { taken = replace_note(event, kDataContentTypeHeader, prepare_payload(envelope)); }
  if (taken) { taken = replace_note(event, kCloudTypesHeader, envelope.types); }
  if (!taken) { return std::unexpected(bad_request(std::move(taken.error()))); }
  if (auto complete = complete_event(event, envelope.payload, limits); !complete) {
    return std::unexpected(std::move(complete.error()));
  }
  return event;
}

bool is_binary_cloud_event(const Request& request) {
  return request.field("ce-specversion") && request.field("ce-id");
}

std::expected<void, values::InputError> note_binary_data(EventInput& event, std::string_view sent_type) {
  const bool has_data = !event.body.empty();
  // JSON that comes as a form comes from curl, whose default that type is.
  const bool is_guessed = sent_type != event.content_type && payload_kind(event.content_type) != PayloadKind::json;
  const bool is_hidden = !has_data || is_guessed || sent_type == kOctetStream;
  if (auto noted = replace_note(event, kDataContentTypeHeader, is_hidden ? sent_type : ""); !noted) { return noted; }
  if (has_data || event.content_type == kOctetStream) { return {}; }
  return replace_note(event, kCloudTypesHeader, "data=" + std::string(cloud_type::kNone));
}

}  // namespace weir::broker::http
