#include "broker/http/websocket/ws_input.hpp"

#include <algorithm>
#include <cstring>

namespace weir::broker::http {

namespace {

constexpr unsigned kMaskedBit = 0x80;
constexpr std::size_t kMaskBytes = 4;
/// In place of a length: it follows in two bytes, or in eight.
constexpr unsigned kLengthIn2 = 126;
constexpr unsigned kLengthIn8 = 127;

/// RFC 6455 §5.3.
void unmask(std::span<char> payload, const char* mask) {
  std::uint32_t half = 0;
  std::memcpy(&half, mask, kMaskBytes);
  const std::uint64_t twice = (std::uint64_t{half} << 32U) | half;
  std::size_t at = 0;
  for (; at + sizeof(twice) <= payload.size(); at += sizeof(twice)) {
    std::uint64_t word = 0;
    std::memcpy(&word, &payload[at], sizeof(word));
    word ^= twice;
    std::memcpy(&payload[at], &word, sizeof(word));
  }
  for (; at < payload.size(); ++at) { payload[at] = static_cast<char>(payload[at] ^ mask[at % kMaskBytes]); }
}

}  // namespace

std::size_t FrameBounds::advance(std::string_view bytes) {
  std::size_t count = 0;
  while (count < bytes.size() && (count == 0 || !is_between_frames())) {
    if (bytes_left_ == 0) {
      add_to_header(bytes[count++]);
      continue;
    }
    const std::size_t skipped = std::min<std::uint64_t>(bytes_left_, bytes.size() - count);
    bytes_left_ -= skipped;
    count += skipped;
  }
  return count;
}

void FrameBounds::add_to_header(char byte) {
  header_.at(header_size_++) = static_cast<std::uint8_t>(byte);
  if (header_size_ < 2) { return; }
  const unsigned short_length = header_[1] & ~kMaskedBit;
  const std::size_t length_bytes = short_length == kLengthIn8 ? 8 : short_length == kLengthIn2 ? 2 : 0;
  if (header_size_ < 2 + length_bytes) { return; }
  std::uint64_t length = length_bytes == 0 ? short_length : 0;
  for (std::size_t i = 0; i < length_bytes; ++i) { length = length << 8U | header_.at(2 + i); }
  bytes_left_ = length + ((header_[1] & kMaskedBit) != 0 ? kMaskBytes : 0);
  header_size_ = 0;
}

std::size_t WsInput::give(std::span<char> buffer) {
  const std::string_view waiting = std::string_view(bytes_).substr(begin_, buffer.size());
  const std::size_t count = waiting.copy(buffer.data(), given_.advance(waiting));
  begin_ += count;
  return count;
}

std::size_t WsInput::keep_excess(std::string_view arrived) {
  const std::size_t count = given_.advance(arrived);
  bytes_.assign(arrived.substr(count));
  begin_ = 0;
  return count;
}

void WsInput::release() {
  std::string().swap(bytes_);
  begin_ = 0;
}

std::optional<SimpleMessage> WsInput::take_message() {
  constexpr unsigned kFinalText = 0x81;
  constexpr unsigned kFinalBinary = 0x82;
  const std::span<char> waiting = std::span(bytes_).subspan(begin_);
  if (!given_.is_between_frames() || waiting.size() < 2 + kMaskBytes) { return std::nullopt; }
  const auto byte = [waiting](std::size_t at) -> unsigned { return static_cast<unsigned char>(waiting[at]); };
  if ((byte(0) != kFinalText && byte(0) != kFinalBinary) || (byte(1) & kMaskedBit) == 0) { return std::nullopt; }
  const unsigned short_length = byte(1) & ~kMaskedBit;
  const std::size_t length = short_length == kLengthIn2 ? (byte(2) << 8U) | byte(3) : short_length;
  const std::size_t header_size = (short_length == kLengthIn2 ? 4 : 2) + kMaskBytes;
  const bool is_minimal = short_length != kLengthIn2 || length >= kLengthIn2;
  if (short_length == kLengthIn8 || !is_minimal || header_size + length > waiting.size()) { return std::nullopt; }
  const std::span<char> payload = waiting.subspan(header_size, length);
  unmask(payload, &waiting[header_size - kMaskBytes]);
  begin_ += header_size + length;
  return SimpleMessage{.kind = byte(0) == kFinalText ? FrameKind::text : FrameKind::binary,
                       .payload = {payload.data(), payload.size()}};
}

}  // namespace weir::broker::http
