// The frames in which a WebSocket server sends its messages: whole and not masked (RFC 6455 §5.2). Pure: no thread
// rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace weir::broker::http {

/// The numbers are the opcodes.
enum class FrameKind : std::uint8_t { text = 1, binary = 2, close = 8, ping = 9, pong = 10 };
inline constexpr std::size_t kControlBytesMax = 125;
/// RFC 6455 §7.4.1. A client may send others.
enum class CloseCode : std::uint16_t {
  normal = 1000,
  going_away = 1001,
  protocol_error = 1002,
  unknown_data = 1003,
  bad_payload = 1007,
  policy_error = 1008,
  too_big = 1009,
  dropped = 1011,
  try_again_later = 1013,
};
/// Whether the client has asked for compressed messages, and gets them.
enum class Packing : std::uint8_t { none = 1, deflate = 2 };

/// What stands before a payload of `size` bytes. `deflate`: the payload is compressed (RFC 7692 §7.2.3.1).
[[nodiscard]] std::string frame_header(FrameKind kind, Packing packing, std::size_t size);

/// The size of the frame, written by these functions, with which `frames` begins.
[[nodiscard]] std::size_t frame_size(std::string_view frames);
/// `reason`: ASCII. It is cut if it does not fit.
[[nodiscard]] std::string close_frame(CloseCode code, std::string_view reason);

/// Appends a frame with this payload.
void append_frame(std::string& out, FrameKind kind, Packing packing, std::string_view payload);

/// Appends a frame whose payload `write` appends, which saves a copy of it. `expected`: about how large it will be. If
/// the header then needs another size, the payload is moved.
template <class Write>
void append_frame(std::string& out, FrameKind kind, std::size_t expected, const Write& write) {
  const std::size_t begin = out.size();
  const std::size_t room = frame_header(kind, Packing::none, expected).size();
  out.append(room, '\0');
  write(out);
  out.replace(begin, room, frame_header(kind, Packing::none, out.size() - begin - room));
}

}  // namespace weir::broker::http
