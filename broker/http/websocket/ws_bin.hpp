// The binary messages of subprotocol weir.bin.v1: reading the client's, writing the server's (wire/client.fbs). Pure:
// no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/websocket/ws_message.hpp"
#include "broker/service/limits.hpp"
#include "wire/client_message.hpp"

namespace weir::broker::http {

/// Checks every field as strictly as HTTP does, because readers of all protocols get what one protocol accepts. If the
/// message's rid cannot be read, the refusal has none. `admit` is asked with the size of the request, before the events
/// are checked.
[[nodiscard]] std::expected<wire::PublishMessage, WsRefused> parse_publish_message(
    raft::Bytes message, const HttpLimits& limits, const std::function<Decision(std::size_t)>& admit = nullptr);

/// The answer: an Ack, or the error frame of weir.json.v1, which is text.
struct BinAnswer {
  std::string ack;
  std::string error;  ///< empty: acknowledged
};
[[nodiscard]] BinAnswer answer_of(const wire::PublishMessage& message, const wire::Outcome& outcome);

/// Appends one message for each log entry, each in a frame. An entry is sent as it is stored if the reader gets all
/// its events; otherwise the reader's events are copied out.
void append_event_frames(std::string& out, std::uint64_t sid, std::span<const ReadEvent> events);
/// About as many bytes as append_event_frames() appends for these events, or more.
[[nodiscard]] std::size_t event_frames_bytes(std::span<const ReadEvent> events);

}  // namespace weir::broker::http
