// WebSocket frames (RFC 6455 §5.2), as far as a benchmark needs them. Clients mask with zeros, so nobody unmasks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::bench::live {

enum class Opcode : std::uint8_t { continuation = 0, text = 1, binary = 2, close = 8, ping = 9, pong = 10 };
enum class Sender { client, server };

struct Frame {
  Opcode opcode = Opcode::text;
  bool is_final = true;
  std::string_view payload;
};

/// Ends the head of an HTTP request or response.
inline constexpr std::string_view kEndOfHead = "\r\n\r\n";

/// The payload must be shorter than 64 KiB.
void append_frame(std::string& out, Sender sender, Opcode opcode, std::string_view payload);
/// Removes the first frame from `bytes`, if it is complete.
[[nodiscard]] std::optional<Frame> take_frame(std::string_view& bytes);

}  // namespace weir::bench::live
