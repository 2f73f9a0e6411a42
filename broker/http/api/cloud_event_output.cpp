// Writes stored events as CloudEvents. Any publisher can set any header, so nothing stored is trusted to be valid.
#include <algorithm>
#include <array>
#include <optional>

#include "broker/http/api/cloud_event.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/message/media_type.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/write/json_check.hpp"
#include "values/base64.hpp"
#include "values/quantity.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

/// The value of a stored header; nullopt: there is none.
std::optional<std::string_view> header_of(const wire::EventView& view, std::string_view name) {
  const auto found = std::ranges::find(view.headers, name, &wire::Header::name);
  return found == view.headers.end() ? std::nullopt : std::optional<std::string_view>(found->value);
}

/// The attribute that a header holds, if it meets the attribute's constraints.
std::optional<std::string_view> valid_attribute(const wire::EventView& view, std::string_view header) {
  const auto value = header_of(view, header);
  return value && check_attribute(header.substr(kAttributePrefix.size()), *value) ? value : std::nullopt;
}

/// What kCloudTypesHeader says of an attribute or of `data`; empty if nothing.
std::string_view noted_type(const wire::EventView& view, std::string_view name) {
  for (std::string_view rest = header_of(view, kCloudTypesHeader).value_or(""); !rest.empty();) {
    const std::string_view entry = rest.substr(0, rest.find(','));
    if (entry.starts_with(name) && entry.substr(name.size()).starts_with('=')) { return entry.substr(name.size() + 1); }
    rest.remove_prefix(std::min(entry.size() + 1, rest.size()));
  }
  return {};
}

void append_attribute(JsonObject& object, const wire::EventView& view, std::string_view name, std::string_view value) {
  const std::string_view type = is_core_attribute(name) ? cloud_type::kString : noted_type(view, name);
  const bool is_boolean = type == cloud_type::kBoolean && (value == "true" || value == "false");
  if (is_boolean || (type == cloud_type::kInteger && is_cloud_integer(value))) {
    object.raw(name, value);
  } else {
    object.text(name, as_cloud_string(value));
  }
}

/// Attributes that append_cloud_members() writes itself.
bool is_written_anyway(std::string_view name, const wire::EventView& view) {
  constexpr std::array<std::string_view, 7> kOwn = {"specversion", "id",   "source",         "type",
                                                    "time",        "data", "datacontenttype"};
  return std::ranges::find(kOwn, name) != kOwn.end() || is_set_by_broker(name) ||
         (name == "partitionkey" && !view.key.empty());
}

void append_extensions(JsonObject& object, const wire::EventView& view) {
  for (const wire::Header& header : view.headers) {
    const bool is_attribute = header.name.starts_with(kAttributePrefix);
    const std::string_view name = is_attribute ? header.name.substr(kAttributePrefix.size()) : header.name;
    const bool is_trace = (name == "traceparent" || (name == "tracestate" && !header_of(view, "ce-tracestate"))) &&
                          !header_of(view, "ce-traceparent");
    if (!is_attribute && !is_trace) { continue; }
    if (is_attribute_name(name) && !is_written_anyway(name, view) && check_attribute(name, header.value)) {
      append_attribute(object, view, name, header.value);
    }
  }
}

void append_mark_attributes(JsonObject& object, const ShownMarks& marks) {
  if (marks.is_last) { object.raw("weirlast", "true"); }
  if (marks.ttl_ms != 0) { object.text("weirttl", values::show_age(marks.ttl_ms)); }
  if (marks.batch_id.empty()) { return; }
  object.text("weirbatch", marks.batch_id);
  object.number("weirbatchindex", marks.batch_index).number("weirbatchsize", marks.batch_size);
}

enum class DataMember : std::uint8_t { none, json, string, base64 };

DataMember data_member(const wire::EventView& view) {
  const std::string_view noted = noted_type(view, "data");
  const bool has_type = !view.content_type.empty() && view.content_type != kOctetStream;
  if (view.body.empty() && (noted == cloud_type::kNone || (noted.empty() && !has_type))) { return DataMember::none; }
  if (noted == cloud_type::kBinary) { return DataMember::base64; }
  const PayloadKind kind = payload_kind(view.content_type);
  if (kind == PayloadKind::json) { return DataMember::json; }
  const bool is_string = noted == cloud_type::kString;
  // Payloads of types such as text/json are not checked when they are stored.
  if (!is_string && declares_json(view.content_type) &&
      check_json(view.body, HttpLimits{}.json_depth_max, JsonRole::payload)) {
    return DataMember::json;
  }
  return (is_string || kind == PayloadKind::text) && values::is_utf8(view.body) ? DataMember::string
                                                                                : DataMember::base64;
}

/// Empty: the event has none.
std::string_view data_content_type(const wire::EventView& view, DataMember member) {
  const auto noted = valid_attribute(view, kDataContentTypeHeader);
  if (member == DataMember::none) { return noted.value_or(""); }
  if (noted && member != DataMember::json && !declares_json(*noted)) { return *noted; }
  // Without a type, `data` would be taken for JSON.
  if (view.content_type.empty() || view.content_type == kOctetStream) {
    return member == DataMember::string ? kOctetStream : "";
  }
  return view.content_type;
}

void append_payload(JsonObject& object, std::string& out, const wire::EventView& view) {
  const DataMember member = data_member(view);
  if (const std::string_view type = data_content_type(view, member); !type.empty()) {
    object.text("datacontenttype", as_cloud_string(type));
  }
  if (member == DataMember::json) {
    object.raw("data", "");
    append_json_on_one_line(out, view.body);
  } else if (member == DataMember::string) {
    object.text("data", view.body);
  } else if (member == DataMember::base64) {
    object.raw("data_base64", "\"");
    values::append_base64(out, view.body);
    out += '"';
  }
}

}  // namespace

void append_cloud_members(JsonObject& object, std::string& out, const ReadEvent& event, std::string_view epoch,
                          const CursorContext& context) {
  const ShownEvent shown = shown_event(event);
  const wire::EventView& view = shown.view;
  const std::string cursor = format_cursor(epoch, event.position);
  const auto time = valid_attribute(view, "ce-time");
  // Not the `ce-id` that another id has replaced: readers must be able to tell events apart by this one.
  object.text("specversion", "1.0").text("id", view.id.empty() ? cursor : as_cloud_string(view.id));
  object.text("source", as_uri_reference(view.source.empty() ? "/v1/events/" + std::string(view.topic)
                                                             : std::string(view.source)));
  object.text("type", as_cloud_string(valid_attribute(view, "ce-type").value_or(kCloudTypeDefault)));
  object.text("time", time ? std::string(*time) : format_time(event.time_ms));
  if (!view.key.empty()) { append_attribute(object, view, "partitionkey", view.key); }
  append_extensions(object, view);
  // Attributes have only numbers of 32 bits, so an offset is a string.
  object.text("weirtopic", view.topic).text("weiroffset", std::to_string(event.offset.value));
  if (shown.partition) { object.text("weirpartition", std::to_string(*shown.partition)); }
  object.text("weircursor", format_cursor(epoch, event.position, context));
  append_mark_attributes(object, shown.marks);
  append_payload(object, out, view);
}

void append_cloud_event(std::string& out, const ReadEvent& event, std::string_view epoch,
                        const CursorContext& context) {
  JsonObject object(out);
  append_cloud_members(object, out, event, epoch, context);
  object.end();
}

}  // namespace weir::broker::http
