#include "clients/cli/push/push_message.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <string_view>

#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_event.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/quantity.hpp"
#include "values/secret.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::cli {
namespace {

constexpr std::string_view kAttributeHeader = "ce-";
constexpr std::string_view kBytesType = "application/octet-stream";

/// What a ReceivedEvent has only in its JSON.
struct EventMetadata {
  std::string source;
  std::string key;
  std::string content_type;
  boost::json::object headers;
};

EventMetadata metadata_of(const client::ReceivedEvent& event) {
  const auto object = client::json_object_without(event.json, "data_base64").value_or(boost::json::object());
  const auto* headers = client::json_at(object, "headers");
  return {.source = client::text_or(object, "source"),
          .key = event.key_bytes.value_or(client::text_or(object, "key")),
          .content_type = client::json_text(object, "content_type").value_or(std::string(kBytesType)),
          .headers = headers != nullptr && headers->is_object() ? headers->get_object() : boost::json::object()};
}

/// The offset identifies an event: unlike the cursor, it survives a replay, and unlike an id, it is not used again once
/// the dedup window has passed. Offsets that are used again after a restore or a removal differ in the payload and the
/// id, or without an id in the epoch.
std::string message_id(const client::ReceivedEvent& event, const EventMetadata& metadata, TopicOffsets offsets) {
  constexpr std::size_t kDigits = 32;  // 128 bits
  const std::string origin = event.id ? client::json_quoted(metadata.source) + client::json_quoted(*event.id)
                                      : std::string(epoch_of_cursor(event.cursor));
  const std::string time = offsets == TopicOffsets::reusable ? event.time : "";
  // Partition 0 is not named, so that an id stays when its topic gains partitions.
  const auto partition = event.partition == 0 ? std::nullopt : std::optional(event.partition);
  const std::string identity =
      time + client::json_quoted(event.topic) + offset_text(partition, event.offset) + ' ' + origin + ' ' + event.data;
  return "msg_" + values::to_text(values::sha256(identity)).substr(0, kDigits);
}

std::string push_ttl_text(std::chrono::milliseconds ttl) {
  return values::show_age(static_cast<std::uint64_t>(ttl.count()));
}

/// Percent-encodes the bytes that are not printable ASCII, and those in `also`.
std::string printable_ascii(std::string_view text, std::string_view also) {
  std::string encoded;
  for (const char& c : text) {
    if (c >= ' ' && c <= '~' && !also.contains(c)) {
      encoded += c;
    } else {
      encoded += client::percent_encode({&c, 1}, client::Slash::escape);
    }
  }
  return encoded;
}

/// As the HTTP binding of CloudEvents encodes a header (§3.1.3.2). A receiver can decode it.
std::string encoded_header(std::string_view text) {
  return printable_ascii(text, " \"%");
}

bool is_rfc3339(const std::string& text) {
  constexpr std::size_t kSecondsEnd = 19;
  const bool has_zone = text.ends_with('Z') || (text.size() > kSecondsEnd && text[text.size() - 3] == ':');
  return text.size() > kSecondsEnd && text[10] == 'T' && text[16] == ':' && !text.contains(' ') && has_zone &&
         values::parse_time(text);
}

/// Stored headers are strings; this one names the attributes that had another type (docs/api/senders.md#cloudevents).
bool has_cloud_type(const EventMetadata& metadata, std::string_view name, std::string_view type) {
  const std::string entry = std::string(",").append(name).append("=").append(type).append(",");
  return (',' + client::text_or(metadata.headers, "weir-ce-types") + ',').contains(entry);
}

boost::json::value typed_attribute(const EventMetadata& metadata, std::string_view name, const std::string& text) {
  if (has_cloud_type(metadata, name, "boolean") && (text == "true" || text == "false")) { return text == "true"; }
  std::int32_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (has_cloud_type(metadata, name, "integer") && error == std::errc() && end == text.data() + text.size()) {
    return number;
  }
  return boost::json::string(text);
}

/// The attributes that a read of CloudEvents has, without those of the data. Any publisher can set any header, so none
/// is trusted to be valid.
boost::json::object cloud_attributes(const client::ReceivedEvent& event, const EventMetadata& metadata,
                                     const std::string& id) {
  constexpr std::string_view kNameCharacters = "abcdefghijklmnopqrstuvwxyz0123456789";
  const std::string type = client::text_or(metadata.headers, "ce-type");
  const std::string time = client::text_or(metadata.headers, "ce-time");
  boost::json::object attributes{
      {"specversion", "1.0"},
      {"id", event.id.value_or(id)},
      {"source",
       printable_ascii(metadata.source.empty() ? "/v1/events/" + event.topic : metadata.source, " \"<>\\^`{|}")},
      {"type", type.empty() ? "weir.event" : type},
      {"time", is_rfc3339(time) ? time : event.time},
      {"weirtopic", event.topic},
      {"weiroffset", std::to_string(event.offset)},
      {"weircursor", event.cursor}};
  if (named_partition(event)) { attributes["weirpartition"] = std::to_string(event.partition); }
  if (event.last) { attributes["weirlast"] = true; }
  if (event.ttl) { attributes["weirttl"] = push_ttl_text(*event.ttl); }
  if (!metadata.key.empty()) {
    const std::string key = values::is_utf8(metadata.key) ? metadata.key : printable_ascii(metadata.key, "");
    attributes["partitionkey"] = typed_attribute(metadata, "partitionkey", key);
  }
  for (const auto& header : metadata.headers) {
    const std::string_view stored = header.key();
    if (!stored.starts_with(kAttributeHeader)) { continue; }
    const std::string_view name = stored.substr(kAttributeHeader.size());
    const std::string value = client::text_or(metadata.headers, stored);
    const bool is_of_data = name == "data" || name == "datacontenttype";
    if (name == "weirlast" || name == "weirttl") { continue; }
    const bool lacks_value = value.empty() && (name == "subject" || name == "dataschema");
    if (name.empty() || name.find_first_not_of(kNameCharacters) != name.npos || is_of_data || lacks_value) { continue; }
    attributes.emplace(name, typed_attribute(metadata, name, value));
  }
  if (const auto trace = client::json_text(metadata.headers, "traceparent")) {
    const auto state = client::json_text(metadata.headers, "tracestate");
    if (attributes.emplace("traceparent", *trace).second && state) { attributes.emplace("tracestate", *state); }
  }
  return attributes;
}

std::string media_type_of(const EventMetadata& metadata) {
  return values::lower(values::trim(metadata.content_type.substr(0, metadata.content_type.find(';'))));
}

bool is_json_media_type(const std::string& type) {
  return type == "application/json" || type.ends_with("+json");
}

/// Structured mode, so that the signature covers the attributes. A JSON payload keeps its bytes.
std::string cloud_event_body(const client::ReceivedEvent& event, const EventMetadata& metadata, const std::string& id) {
  boost::json::object object = cloud_attributes(event, metadata, id);
  const bool is_binary = has_cloud_type(metadata, "data", "binary");
  const bool is_string = has_cloud_type(metadata, "data", "string");
  const bool is_untyped = metadata.content_type == kBytesType && !is_string;
  if (event.data.empty() && (has_cloud_type(metadata, "data", "none") || (is_untyped && !is_binary))) {
    return boost::json::serialize(object);
  }
  if (!is_untyped) { object["datacontenttype"] = metadata.content_type; }
  const std::string type = media_type_of(metadata);
  std::string body = boost::json::serialize(object);
  body.pop_back();
  // A broker has checked payloads of these types.
  if (!is_binary && !event.data.empty() && is_json_media_type(type)) { return body + R"(,"data":)" + event.data + '}'; }
  if (!is_binary && (type.starts_with("text/") || is_string) && values::is_utf8(event.data)) {
    return body + R"(,"data":)" + client::json_quoted(event.data) + '}';
  }
  return body + R"(,"data_base64":")" + client::base64_encode(event.data) + R"("})";
}

/// Under the names with which they are published, so that no publisher can set a header such as Authorization.
void add_stored_headers(client::Headers& headers, const EventMetadata& metadata) {
  for (const auto& header : metadata.headers) {
    const std::string name = client::percent_encode(header.key(), client::Slash::escape);
    const std::string value = client::text_or(metadata.headers, header.key());
    const bool is_standard = name == "traceparent" || name == "tracestate";
    headers.emplace_back(is_standard ? name : "Weir-H-" + name, printable_ascii(value, ""));
  }
}

}  // namespace

PushMessage push_message(const client::ReceivedEvent& event, PushFormat format, TopicOffsets offsets) {
  const EventMetadata metadata = metadata_of(event);
  PushMessage message{.id = message_id(event, metadata, offsets), .headers = {}, .body = {}};
  message.headers = {{"Idempotency-Key", message.id},
                     {"Weir-Topic", encoded_header(event.topic)},
                     {"Weir-Offset", std::to_string(event.offset)}};
  if (event.id) { message.headers.emplace_back("Weir-Event-Id", encoded_header(*event.id)); }
  if (named_partition(event)) { message.headers.emplace_back("Weir-Partition", std::to_string(event.partition)); }
  if (!metadata.key.empty()) { message.headers.emplace_back("Weir-Key", encoded_header(metadata.key)); }
  if (!metadata.source.empty()) { message.headers.emplace_back("Weir-Source", encoded_header(metadata.source)); }
  if (event.last) { message.headers.emplace_back("Weir-Last", "true"); }
  if (event.ttl) { message.headers.emplace_back("Weir-Ttl", push_ttl_text(*event.ttl)); }
  if (format == PushFormat::cloud_event) {
    message.headers.emplace_back("Content-Type", "application/cloudevents+json; charset=utf-8");
    message.body = cloud_event_body(event, metadata, message.id);
  } else {
    message.headers.emplace_back("Content-Type", printable_ascii(metadata.content_type, ""));
    message.body = event.data;
  }
  add_stored_headers(message.headers, metadata);
  return message;
}

bool has_json_type(const client::ReceivedEvent& event) {
  return !event.data.empty() && is_json_media_type(media_type_of(metadata_of(event)));
}

}  // namespace weir::cli
