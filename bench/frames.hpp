// WebSocket frames (RFC 6455 §5.2), as far as a benchmark needs them. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::bench {

enum class Opcode : std::uint8_t { continuation = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };
enum class Sender { client, server };

struct WsFrame {
  Opcode opcode = Opcode::text;
  bool is_final = true;
  bool is_plain = true;  ///< not masked, and without an extension's bits
  std::string_view payload;
};

/// Ends the head of an HTTP request or response.
inline constexpr std::string_view kEndOfHead = "\r\n\r\n";

/// A client masks with zeros, which RFC 6455 allows: nobody here unmasks, and the broker pays the same as for any mask.
void append_frame(std::string& out, Sender sender, Opcode opcode, std::string_view payload);
/// Removes the first frame from `bytes`, if it is complete.
[[nodiscard]] std::optional<WsFrame> take_frame(std::string_view& bytes);

}  // namespace weir::bench
