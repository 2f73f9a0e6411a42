#include "broker/http/api/pull_body.hpp"

#include <utility>

#include "broker/http/api/cloud_event.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/quantity.hpp"

namespace weir::broker::http {

namespace {

/// Ids and keys can have any bytes, but header values cannot.
void add_encoded(Response& response, std::string_view name, std::string_view value) {
  if (!value.empty()) { response.add_header(name, header_value(value)); }
}

void add_shown_marks(Response& response, const ShownMarks& marks) {
  if (marks.is_last) { response.add_header("Weir-Last", "true"); }
  if (marks.ttl_ms != 0) { response.add_header("Weir-Ttl", values::show_age(marks.ttl_ms)); }
  if (marks.batch_id.empty()) { return; }
  response.add_header("Weir-Batch", header_value(marks.batch_id) + ' ' + std::to_string(marks.batch_index) + ' ' +
                                        std::to_string(marks.batch_size));
}

}  // namespace

void PullBody::add_octets(const ReadEvent& event) {
  const ShownEvent shown = shown_event(event);
  const wire::EventView& view = shown.view;
  text_ = view.body;
  if (shown.partition) { exact_.add_header("Weir-Partition", std::to_string(*shown.partition)); }
  exact_.add_header("Weir-Offset", std::to_string(event.offset.value));
  exact_.add_header("Weir-Position", std::to_string(event.position.value));
  exact_.add_header("Weir-Time", format_time(event.time_ms));
  // Not sent as Content-Type, so that published bytes cannot run as a page of this origin.
  exact_.add_header("Weir-Content-Type", view.content_type);
  exact_.add_header("Weir-Topic", header_value(view.topic));
  add_encoded(exact_, "Weir-Created", shown.created);
  add_encoded(exact_, "Weir-Id", view.id);
  add_encoded(exact_, "Weir-Key", view.key);
  add_shown_marks(exact_, shown.marks);
  for (const wire::Header& header : view.headers) {
    if (header.name == "traceparent" || header.name == "tracestate") {
      exact_.add_header(header.name, header.value);
    } else {
      exact_.add_header((header.name.starts_with("ce-") ? "" : "Weir-H-") + std::string(header.name),
                        header_value(header.value));
    }
  }
}

void PullBody::add(const ReadEvent& event, const CursorContext& context) {
  switch (rendering_.format) {
    case Format::octets:
      add_octets(event);
      break;
    case Format::text:
      append_payload_line(text_, event, rendering_.data);
      break;
    case Format::ce_event:
    case Format::ce_batch:
      text_ += count_ == 0 ? "" : ",";
      append_cloud_event(text_, event, epoch_, context);
      break;
    case Format::json:
      text_ += count_ == 0 ? "" : ",";
      append_event_json(text_, event, {epoch_, rendering_.data, rendering_.cursor, context});
      break;
    default:
      append_event_json(text_, event, {epoch_, rendering_.data, rendering_.cursor, context});
      text_ += '\n';
  }
  ++count_;
  bytes_ += event.view().body.size();
}

void PullBody::finish(Response& response, const End& end) {
  response.content_type = content_type_of(rendering_.format);
  response.headers += exact_.headers;
  if (rendering_.format == Format::ce_batch) {
    response.body = '[' + text_ + "]\n";
    return;
  }
  if (rendering_.format != Format::json) {
    response.body = std::move(text_);
    return;
  }
  constexpr std::size_t kMembers = 256;
  response.body.reserve(text_.size() + kMembers);
  JsonObject object(response.body);
  object.raw("events", "[");
  response.body += text_;
  response.body += ']';
  append_partition(object, end.partition);
  object.number_or_null("next", end.next.transform([](Offset offset) { return offset.value; }));
  object.text_or_null("cursor", end.cursor).raw("up_to_date", end.up_to_date ? "true" : "false");
  if (end.is_stale) { object.raw("stale", "true"); }
  object.end();
  response.body += '\n';
}

}  // namespace weir::broker::http
