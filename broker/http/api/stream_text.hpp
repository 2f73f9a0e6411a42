// Writes a stream's events and control messages: ndjson, SSE or bare payloads (docs/api.md). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/ports/reading.hpp"
#include "broker/http/api/event_json.hpp"
#include "broker/http/api/gap_text.hpp"
#include "broker/http/message/media_type.hpp"
#include "broker/service/read/delivery.hpp"

namespace weir::broker::http {

/// The members of control messages, as JSON without braces. An empty cursor becomes null.
[[nodiscard]] std::string caught_up_members(std::string_view cursor);
[[nodiscard]] std::string goaway_members(std::string_view to, std::string_view cursor);

class StreamText {
 public:
  /// `format`: ndjson, sse or text.
  StreamText(Format format, std::string epoch, DataForm data, ShowCursor cursor = ShowCursor::yes);

  /// `id`: where the stream starts, so that an EventSource that loses its connection before the first event resumes
  /// there. If `id` is empty, it repeats its request.
  void append_opening(std::string& out, std::string_view id) const;
  /// `left`: how many events a bounded stream still has to send after this one.
  void append_event(std::string& out, const ReadEvent& event, const CursorContext& context = {},
                    std::optional<std::uint64_t> left = std::nullopt) const;
  /// Writes nothing between bare payloads, which leave no room for control messages.
  void append_control(std::string& out, std::string_view name, std::string_view members, std::string_view id) const;
  /// Writes nothing between bare payloads, where a heartbeat would be an empty event.
  void append_heartbeat(std::string& out) const;

 private:
  Format format_;
  std::string epoch_;
  DataForm data_;
  ShowCursor cursor_;
};

}  // namespace weir::broker::http
