#include "clients/cpp/frame_buffer.hpp"

#include <algorithm>
#include <cstring>

#include "values/utf8.hpp"

namespace weir::client {
namespace {

/// First bytes of frames that are a whole message, without an extension's bits.
constexpr unsigned char kWholeText = 0x81;
constexpr unsigned char kWholeBinary = 0x82;

struct FrameSizes {
  std::size_t head = 0;
  std::uint64_t payload = 0;
  bool is_masked = false;
};

/// Nothing until the length has arrived.
std::optional<FrameSizes> frame_sizes(std::string_view bytes) {
  if (bytes.size() < 2) { return std::nullopt; }
  const auto second = static_cast<unsigned char>(bytes[1]);
  const unsigned length = second & 0x7FU;
  const std::size_t length_size = length < 126 ? 0 : length == 126 ? 2 : 8;
  if (bytes.size() < 2 + length_size) { return std::nullopt; }
  std::uint64_t payload = length_size == 0 ? length : 0;
  for (const char byte : bytes.substr(2, length_size)) { payload = (payload << 8U) | static_cast<unsigned char>(byte); }
  const bool is_masked = (second & 0x80U) != 0;
  // Beast refuses a longer frame when it has the head.
  return FrameSizes{.head = 2 + length_size + (is_masked ? 4U : 0U),
                    .payload = std::min<std::uint64_t>(payload, WebSocket::kMessageBytesMax),
                    .is_masked = is_masked};
}

}  // namespace

std::span<char> FrameBuffer::space() {
  std::memmove(bytes_.get(), bytes_.get() + begin_, end_ - begin_);
  end_ -= begin_;
  begin_ = 0;
  return {bytes_.get() + end_, kBytes - end_};
}

std::string_view FrameBuffer::take_piece(std::size_t size_max) {
  std::string_view piece = unread().substr(0, size_max);
  if (has_frames_) {
    if (const auto next = frame_left_ == 0 ? frame_sizes(unread()) : std::nullopt) {
      frame_left_ = next->head + next->payload;
    }
    piece = piece.substr(0, frame_left_);
    frame_left_ -= piece.size();
  } else if (const std::size_t line_end = piece.find('\n'); line_end != std::string_view::npos) {
    piece = piece.substr(0, line_end + 1);
  }
  begin_ += piece.size();
  return piece;
}

std::optional<FrameBuffer::Message> FrameBuffer::take_message() {
  const std::string_view bytes = unread();
  const auto sizes = has_frames_ && frame_left_ == 0 ? frame_sizes(bytes) : std::nullopt;
  if (!sizes || sizes->is_masked || bytes.size() < sizes->head + sizes->payload) { return std::nullopt; }
  const auto first = static_cast<unsigned char>(bytes.front());
  const std::string_view payload = bytes.substr(sizes->head, sizes->payload);
  if (first != kWholeBinary && (first != kWholeText || !values::is_utf8(payload))) { return std::nullopt; }
  begin_ += sizes->head + payload.size();
  return Message{.kind = first == kWholeText ? MessageKind::text : MessageKind::binary, .payload = payload};
}

}  // namespace weir::client
