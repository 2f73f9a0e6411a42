#include "broker/http/api/event_json.hpp"

#include "broker/http/api/cloud_event.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/message/media_type.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/base64.hpp"
#include "values/quantity.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kJsonType = "application/json";
constexpr std::string_view kOctetsType = "application/octet-stream";

void append_headers(JsonObject& object, std::string& out, const std::vector<wire::Header>& headers) {
  if (headers.empty()) { return; }
  object.raw("headers", "");
  JsonObject members(out);
  for (const wire::Header& header : headers) { members.text(header.name, header.value); }
  members.end();
}

void append_shown_marks(JsonObject& object, std::string& out, const ShownMarks& marks) {
  if (marks.is_last) { object.raw("last", "true"); }
  if (marks.ttl_ms != 0) { object.text("ttl", values::show_age(marks.ttl_ms)); }
  if (marks.batch_id.empty()) { return; }
  object.raw("batch", "");
  JsonObject(out).text("id", marks.batch_id).number("index", marks.batch_index).number("size", marks.batch_size).end();
}

/// Writes everything that publishing needs to store an identical event. The type is omitted only where publishing would
/// choose it by default.
void append_data(JsonObject& object, std::string& out, const wire::EventView& view, DataForm form) {
  const PayloadKind kind = form == DataForm::base64 ? PayloadKind::binary : payload_kind(view.content_type);
  if (kind == PayloadKind::json) {
    if (view.content_type != kJsonType) { object.text("content_type", view.content_type); }
    object.raw("data", "");
    append_json_on_one_line(out, view.body);
    return;
  }
  if (!view.content_type.empty() && view.content_type != kOctetsType) {
    object.text("content_type", view.content_type);
  }
  if (kind == PayloadKind::text && values::is_utf8(view.body)) {
    object.text("data", view.body);
    return;
  }
  object.raw("data_base64", "\"");
  values::append_base64(out, view.body);
  out += '"';
}

/// `stored_headers` are needed only if `shown` lacks some.
void append_content(JsonObject& object, std::string& out, const ShownEvent& shown,
                    const std::vector<wire::Header>& stored_headers, DataForm form) {
  const wire::EventView& view = shown.view;
  if (!shown.created.empty()) { object.text("created", shown.created); }
  if (!view.source.empty()) { object.text("source", view.source); }
  if (!view.key.empty()) { append_bytes(object, "key", view.key); }
  if (shown.has_empty_key) { object.text("key_base64", ""); }
  append_headers(object, out, view.headers);
  if (shown.lacks_headers) { object.raw("raw_headers", raw_headers_json(stored_headers)); }
  if (wire::is_tombstone(view.content_type, view.body)) { object.raw("tombstone", "true"); }
  append_shown_marks(object, out, shown.marks);
  append_data(object, out, view, form);
}

}  // namespace

void append_event_members(JsonObject& object, std::string& out, const ReadEvent& event, const EventShape& shape) {
  if (shape.data == DataForm::cloud_event) {
    append_cloud_members(object, out, event, shape.epoch, shape.context);
    return;
  }
  const ShownEvent shown = shown_event(event);
  const wire::EventView& view = shown.view;
  object.text("topic", view.topic);
  append_partition(object, shown.partition);
  object.number("offset", event.offset.value).number("position", event.position.value);
  if (shape.cursor == ShowCursor::yes) {
    object.raw("cursor", "\"");
    append_cursor(out, shape.epoch, event.position, shape.context);
    out += '"';
  }
  object.text_or_null("id", view.id);
  object.raw("time", "\"");
  append_time(out, event.time_ms);
  out += '"';
  append_content(object, out, shown, shown.lacks_headers ? event.view().headers : std::vector<wire::Header>(),
                 shape.data);
}

void append_delayed_json(std::string& out, const wire::EventView& event, std::uint64_t due_ms) {
  JsonObject object(out);
  object.text("topic", event.topic).text_or_null("id", event.id).text("deliver_at", format_time(due_ms));
  append_content(object, out, shown_event(event), event.headers, DataForm::base64);
  object.end();
}

void append_waiting_json(std::string& out, const wire::EventView& event, std::uint64_t due_ms, DataForm form) {
  JsonObject object(out);
  append_topic(object, event.topic);
  object.text_or_null("id", event.id).text("due", format_time(due_ms));
  append_content(object, out, shown_event(event), event.headers, form);
  object.end();
}

void append_event_json(std::string& out, const ReadEvent& event, const EventShape& shape) {
  JsonObject object(out);
  append_event_members(object, out, event, shape);
  object.end();
}

void append_payload_line(std::string& out, const ReadEvent& event, DataForm form) {
  const wire::EventView view = event.view();
  if (form == DataForm::base64) {
    values::append_base64(out, view.body);
  } else if (payload_kind(view.content_type) == PayloadKind::json) {
    append_json_on_one_line(out, view.body);
  } else {
    out += view.body;
  }
  out += '\n';
}

}  // namespace weir::broker::http
