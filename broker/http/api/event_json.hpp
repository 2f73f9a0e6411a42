// Writes one event as readers get it (docs/api.md): ndjson line, SSE data, WebSocket frame. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/core/ports/reading.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

/// `cloud_event`: not only the payload, but the whole event is shown as a CloudEvent.
enum class DataForm : std::uint8_t { natural = 1, base64 = 2, cloud_event = 3 };
/// Whether each event includes its cursor.
enum class ShowCursor : std::uint8_t { no = 1, yes = 2 };

struct EventShape {
  std::string_view epoch;  ///< must outlive the shape
  DataForm data = DataForm::natural;
  ShowCursor cursor = ShowCursor::no;
  CursorContext context = {};
};

/// Appends the members of an event without the braces, so that a frame can put its own members first.
void append_event_members(JsonObject& object, std::string& out, const ReadEvent& event, const EventShape& shape);
/// Appends the event as a JSON object on one line, without a line break at the end.
void append_event_json(std::string& out, const ReadEvent& event, const EventShape& shape);
/// Appends a waiting event as a publish would schedule it, with its payload in base64.
void append_delayed_json(std::string& out, const wire::EventView& event, std::uint64_t due_ms);
/// Appends a waiting event as a reader will get it, with `due` instead of its place and time.
void append_waiting_json(std::string& out, const wire::EventView& event, std::uint64_t due_ms, DataForm form);
/// Appends only the payload and a line break (text/plain). JSON is put on one line.
void append_payload_line(std::string& out, const ReadEvent& event, DataForm form);

}  // namespace weir::broker::http
