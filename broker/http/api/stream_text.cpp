#include "broker/http/api/stream_text.hpp"

#include <utility>

#include "broker/http/text/json_text.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

namespace {

void append_string_or_null(std::string& out, std::string_view text) {
  if (text.empty()) {
    out += "null";
  } else {
    append_json_string(out, text);
  }
}

void append_id(std::string& out, std::string_view id) {
  if (id.empty()) { return; }
  out += "id: ";
  out += id;
  out += '\n';
}

}  // namespace

std::string caught_up_members(std::string_view cursor) {
  std::string members = R"("cursor":)";
  append_string_or_null(members, cursor);
  return members;
}

std::string goaway_members(std::string_view to, std::string_view cursor) {
  std::string members = R"("to":)";
  append_string_or_null(members, to);
  members += R"(,"cursor":)";
  append_string_or_null(members, cursor);
  return members;
}

StreamText::StreamText(Format format, std::string epoch, DataForm data, ShowCursor cursor)
    : format_(format), epoch_(std::move(epoch)), data_(data), cursor_(cursor) {}

void StreamText::append_opening(std::string& out, std::string_view id) const {
  if (format_ != Format::sse) { return; }
  out += "retry: 1000\n";
  append_id(out, id);
  out += '\n';
}

void StreamText::append_event(std::string& out, const ReadEvent& event, const CursorContext& context,
                              std::optional<std::uint64_t> left) const {
  switch (format_) {
    case Format::sse:
      out += "id: ";
      append_cursor(out, epoch_, event.position, context);
      if (left) { out += '-' + std::to_string(*left); }
      out += "\ndata: ";
      append_event_json(out, event, {epoch_, data_, ShowCursor::no});
      out += "\n\n";
      break;
    case Format::text:
      append_payload_line(out, event, data_);
      break;
    default:
      append_event_json(out, event, {epoch_, data_, cursor_, context});
      out += '\n';
  }
}

void StreamText::append_control(std::string& out, std::string_view name, std::string_view members,
                                std::string_view id) const {
  if (format_ == Format::text) { return; }
  if (format_ == Format::sse) {
    out += "event: ";
    out += name;
    out += '\n';
    append_id(out, id);
    out += "data: {";
    out += members;
    out += "}\n\n";
    return;
  }
  out += R"({"control":")";
  out += name;
  out += "\",";
  out += members;
  out += "}\n";
}

void StreamText::append_heartbeat(std::string& out) const {
  if (format_ != Format::text) { out += format_ == Format::sse ? ":\n\n" : "\n"; }
}

}  // namespace weir::broker::http
