#include "broker/http/websocket/ws_frame.hpp"

#include <utility>

namespace weir::broker::http {

std::string frame_header(FrameKind kind, Packing packing, std::size_t size) {
  constexpr std::size_t kShort = 125;
  constexpr std::size_t kMedium = 65'535;
  constexpr unsigned kDeflated = 0x40;  // the first reserved bit
  const unsigned first = 0x80U | std::to_underlying(kind);
  std::string header(1, static_cast<char>(packing == Packing::deflate ? first | kDeflated : first));
  if (size <= kShort) {
    header += static_cast<char>(size);
    return header;
  }
  const unsigned length_bytes = size <= kMedium ? 2 : 8;
  header += size <= kMedium ? '\x7e' : '\x7f';
  for (unsigned i = length_bytes; i > 0; --i) { header += static_cast<char>((size >> (8U * (i - 1))) & 0xffU); }
  return header;
}

std::size_t frame_size(std::string_view frames) {
  const std::size_t first = static_cast<unsigned char>(frames[1]);
  if (first <= kControlBytesMax) { return 2 + first; }
  const std::size_t length_bytes = frames[1] == '\x7e' ? 2 : 8;
  std::size_t length = 0;
  for (const char byte : frames.substr(2, length_bytes)) { length = length << 8U | static_cast<unsigned char>(byte); }
  return 2 + length_bytes + length;
}

std::string close_frame(CloseCode code, std::string_view reason) {
  const unsigned number = std::to_underlying(code);
  std::string payload{static_cast<char>(number >> 8U), static_cast<char>(number & 0xffU)};
  payload += reason.substr(0, kControlBytesMax - payload.size());
  return frame_header(FrameKind::close, Packing::none, payload.size()) + payload;
}

void append_frame(std::string& out, FrameKind kind, Packing packing, std::string_view payload) {
  out += frame_header(kind, packing, payload.size());
  out += payload;
}

}  // namespace weir::broker::http
