// Reads what a WebSocket client sends (RFC 6455 §5), from bytes that arrive in any pieces. Between messages it holds no
// buffer. Pure: no thread rule.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "broker/http/websocket/ws_frame.hpp"

namespace weir::broker::http {

/// A whole message. Text is valid UTF-8 unless it is still compressed.
struct WsMessage {
  FrameKind kind = FrameKind::text;
  Packing packing = Packing::none;
  std::string_view payload;
};
struct WsPingFrame {
  std::string_view payload;
};
struct WsPongFrame {};
struct WsCloseFrame {
  std::optional<CloseCode> code;
};
/// The connection must be closed with this. The rest can only be skipped.
struct WsViolation {
  CloseCode code = CloseCode::protocol_error;
  std::string_view reason;
};
/// monostate: more bytes are needed.
using WsInput = std::variant<std::monostate, WsMessage, WsPingFrame, WsPongFrame, WsCloseFrame, WsViolation>;

class FrameReader {
 public:
  struct Limits {
    std::size_t message_bytes_max = 0;
    /// Asked before the buffer of a message grows to this size.
    std::function<bool(std::size_t)> reserve = [](std::size_t /*bytes*/) { return true; };
  };

  /// The handshake has agreed on permessage-deflate (RFC 7692).
  void accept_compressed() { accepts_compressed_ = true; }

  /// Takes bytes from the front of `input`, up to the end of the next message or control frame, and unmasks them in
  /// place. What it returns points into `input` or into this object, until the next call or release().
  [[nodiscard]] WsInput read(std::span<char>& input, const Limits& limits);
  /// How many bytes of the current frame's payload are yet to come.
  [[nodiscard]] std::uint64_t bytes_left() const { return left_; }
  /// Frees the buffer of a message that was returned. Keeps one that is incomplete.
  void release();

  /// Replaces read() once the connection is closing, also within a frame or after a violation. Discards all of `input`
  /// without buffering it, and returns how many pongs it had.
  [[nodiscard]] std::size_t skip(std::span<char> input);
  /// False once the client's close frame has come, or skip() has met bytes that are no frame.
  [[nodiscard]] bool expects_close() const { return expects_close_; }

 private:
  static constexpr std::size_t kHeaderBytesMax = 14;

  [[nodiscard]] std::size_t header_size() const;
  [[nodiscard]] unsigned opcode() const;
  [[nodiscard]] bool is_final() const;
  [[nodiscard]] bool is_control() const;
  /// True once the header is complete.
  [[nodiscard]] bool take_header(std::span<char>& input);
  [[nodiscard]] std::optional<WsViolation> begin_frame(const Limits& limits);
  [[nodiscard]] std::optional<WsViolation> check_first_byte() const;
  [[nodiscard]] std::string_view take_payload(std::span<char>& input);
  void end_frame();
  [[nodiscard]] bool append(std::string_view part, const Limits& limits);
  [[nodiscard]] WsInput control_frame(std::string_view payload) const;
  [[nodiscard]] WsInput end_message(std::string_view payload) const;

  std::string message_;  ///< so far, unless it arrives in one piece
  std::string control_;  ///< likewise for a control frame, which may stand between the fragments of a message
  std::uint64_t left_ = 0;
  std::array<std::uint8_t, kHeaderBytesMax> header_{};
  std::uint8_t header_count_ = 0;
  std::uint8_t mask_at_ = 0;  ///< the byte of the mask for the next one of the payload
  bool is_in_payload_ = false;
  bool is_in_message_ = false;
  bool accepts_compressed_ = false;
  bool expects_close_ = true;
  FrameKind kind_ = FrameKind::text;
  Packing packing_ = Packing::none;
};

}  // namespace weir::broker::http
