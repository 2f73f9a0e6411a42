// Just enough HTTP/1.1 and WebSocket to measure a broker without measuring this program. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "bench/frames.hpp"
#include "bench/protocol.hpp"

namespace weir::bench {

struct HttpHead {
  unsigned status = 0;
  std::size_t size = 0;  ///< of the head, its blank line included
  std::optional<std::size_t> content_length;
  bool closes = false;  ///< Connection: close
};
/// Parses the head at the front of `in`; nullopt if more bytes are needed.
[[nodiscard]] std::expected<std::optional<HttpHead>, std::string> parse_head(std::string_view in);

/// What every request to one server has.
struct ServerText {
  std::string path;   ///< before /v1, if a proxy serves the API under one
  std::string lines;  ///< the headers: Host, and the token if there is one
};
[[nodiscard]] ServerText server_text(const client::Endpoint& server, std::string_view token);

/// Returns a GET that asks for an upgrade to a WebSocket.
[[nodiscard]] std::string upgrade_request(const ServerText& server, std::string_view subprotocol);
/// Accepts a 101; any other status is an error that names it.
[[nodiscard]] Taken take_upgrade(std::string_view in);

/// Answers a ping; a close is an error. Sets `is_ending` at a goaway, and at a close that blames no mistake of the
/// client. Returns false if the frame is for the caller.
[[nodiscard]] std::expected<bool, std::string> take_control(const WsFrame& frame, std::string& reply, bool& is_ending);

/// Takes whole frames off the front of `in`. Answers pings and passes other frames to `hear`, which returns
/// std::expected<void, std::string>.
template <class Hear>
[[nodiscard]] Taken take_frames(std::string_view in, std::string& reply, bool& is_ending, const Hear& hear) {
  std::string_view rest = in;
  while (const auto frame = take_frame(rest)) {
    if (!frame->is_final || !frame->is_plain) { return std::unexpected("a frame that weir never sends"); }
    const auto control = take_control(*frame, reply, is_ending);
    if (!control) { return std::unexpected(control.error()); }
    if (*control) { continue; }
    if (auto heard = hear(*frame); !heard) { return std::unexpected(std::move(heard.error())); }
  }
  return in.size() - rest.size();
}

/// Returns the number after the first `name`; nothing if there is none.
[[nodiscard]] std::optional<std::uint64_t> number_after(std::string_view text, std::string_view name);
/// Returns the text after the first `name`, up to the next quote; nothing if there is none.
[[nodiscard]] std::optional<std::string_view> text_after(std::string_view text, std::string_view name);
/// The payload of an event in JSON, as it is written there. Of one in base64, as many characters as it has bytes.
[[nodiscard]] std::string_view payload_of(std::string_view event);
/// Passes on an event in JSON.
void hear_event(std::string_view event, const Heard& heard);
/// Keeps the cursor of an event or a notice, if it has one.
void keep_cursor(std::string_view message, StreamState& state);

/// Parses the size line of a chunk, which has hex digits.
[[nodiscard]] std::optional<std::size_t> chunk_size(std::string_view line);

/// Frames for subscribing and for credit. They are JSON in weir.bin.v1 too.
[[nodiscard]] std::string subscribe_frame(const std::string& topic, std::string_view from, std::uint64_t credit);
[[nodiscard]] std::string credit_frame(std::uint64_t count);
/// Handles a message that is not an event, of a WebSocket or an ndjson stream; returns an error if the subscription
/// cannot go on.
[[nodiscard]] std::expected<void, std::string> take_notice(std::string_view text, const Heard& heard,
                                                           StreamState& state);

}  // namespace weir::bench
