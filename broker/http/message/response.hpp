// A response as handlers build it, and the text of its head. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/http/message/request.hpp"
#include "broker/runtime/limit_log.hpp"

namespace weir::broker::http {

/// What follows this response on the connection.
enum class After : std::uint8_t { keep_alive = 1, close = 2, already_sent = 3 };

/// What a cache may do with an answer.
enum class Caching : std::uint8_t {
  never = 1,       ///< neither store it nor delay it for compression
  revalidate = 2,  ///< store it, and revalidate it before each use
};

/// The limit for which a request is refused.
struct LimitCause {
  Limit limit;
  std::string detail;
};

struct Response {
  unsigned status = 200;
  std::string content_type = {};  ///< empty: no Content-Type
  std::string headers = {};       ///< complete lines, each ending in CR LF; see add_header
  std::string body = {};
  After after = After::keep_alive;
  Caching caching = Caching::never;
  std::string outcome = {};  ///< for the audit trail: what was done, if the status does not say it
  bool is_dry_run = false;
  std::optional<LimitCause> cause = std::nullopt;  ///< reported when the response is sent

  /// Adds a header line. Bytes that could end the line, or are not printable ASCII, become '?' (FAULTS 94, 114).
  Response& add_header(std::string_view name, std::string_view value);
};

/// What a handler returns that has written its response itself, piece by piece. The connection ends.
[[nodiscard]] inline Response already_sent() {
  return {.after = After::already_sent};
}

[[nodiscard]] std::string_view reason_phrase(unsigned status);

/// How the client recognises the end of the body.
enum class BodyFraming : std::uint8_t { length = 1, chunked = 2, until_close = 3 };

/// The status line and the headers, with the empty line after them. Streams use this too: nothing else writes a head.
/// `request`: the request that is answered, or one without fields if it could not be parsed.
[[nodiscard]] std::string head_text(const Response& response, BodyFraming framing, After after, const Request& request);

/// Appends `bytes` as one chunk. Requires !bytes.empty(), as an empty chunk ends the body.
void append_chunk(std::string& out, std::string_view bytes);
inline constexpr std::string_view kLastChunk = "0\r\n\r\n";

}  // namespace weir::broker::http
