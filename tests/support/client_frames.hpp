// Frames as a WebSocket client writes them, and what a FrameReader makes of them, as text. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/http/websocket/frame_reader.hpp"

namespace weir::broker::http::frames {

/// `first_byte`: FIN, the reserved bits and the opcode.
inline std::string client_frame(unsigned first_byte, std::string_view payload) {
  constexpr std::string_view kMask = "\x37\xfa\x21\x3d";
  std::string frame = frame_header(FrameKind::text, Packing::none, payload.size());
  frame[0] = static_cast<char>(first_byte);
  frame[1] = static_cast<char>(static_cast<unsigned char>(frame[1]) | 0x80U);
  frame += kMask;
  for (std::size_t i = 0; i < payload.size(); ++i) { frame += static_cast<char>(payload[i] ^ kMask[i % 4]); }
  return frame;
}

struct InputText {
  std::string operator()(std::monostate /*nothing*/) const { return {}; }
  std::string operator()(WsMessage message) const {
    const std::string kind = message.kind == FrameKind::text ? "text " : "binary ";
    return (message.packing == Packing::deflate ? "deflated " : "") + kind + std::string(message.payload);
  }
  std::string operator()(WsPingFrame ping) const { return "ping " + std::string(ping.payload); }
  std::string operator()(WsPongFrame /*pong*/) const { return "pong"; }
  std::string operator()(WsCloseFrame close) const {
    return close.code ? "close " + std::to_string(std::to_underlying(*close.code)) : "close";
  }
  std::string operator()(WsViolation broken) const { return "fail " + std::to_string(std::to_underlying(broken.code)); }
};

/// Up to the first violation. The bytes arrive `piece` at a time, and compression is agreed.
inline std::vector<std::string> read_frames(std::string_view bytes, std::size_t piece, std::size_t message_bytes_max) {
  FrameReader reader;
  reader.accept_compressed();
  const FrameReader::Limits limits{.message_bytes_max = message_bytes_max};
  std::vector<std::string> found;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    std::string arrived(bytes.substr(at, piece));
    for (std::span<char> input(arrived); !input.empty();) {
      const WsInput next = reader.read(input, limits);
      if (!std::holds_alternative<std::monostate>(next)) { found.push_back(std::visit(InputText{}, next)); }
      if (std::holds_alternative<WsViolation>(next)) { return found; }
    }
  }
  return found;
}

}  // namespace weir::broker::http::frames
