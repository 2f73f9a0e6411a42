#include "bench/frames.hpp"

#include <array>

namespace weir::bench {
namespace {

constexpr unsigned kFinalBit = 0x80;
constexpr unsigned kExtensionBits = 0x70;
constexpr unsigned kOpcodeBits = 0x0f;
constexpr unsigned kMaskBit = 0x80;
constexpr unsigned kLengthBits = 0x7f;
constexpr std::size_t kTwoByteLength = 126;
constexpr std::size_t kEightByteLength = 127;
constexpr std::size_t kMaskSize = 4;

}  // namespace

void append_frame(std::string& out, Sender sender, Opcode opcode, std::string_view payload) {
  const bool is_masked = sender == Sender::client;
  const std::size_t size = payload.size();
  const std::size_t length_size = size < kTwoByteLength ? 0 : size <= UINT16_MAX ? 2 : 8;
  const std::size_t length = length_size == 0 ? size : length_size == 2 ? kTwoByteLength : kEightByteLength;
  std::array<char, 2 + sizeof(std::uint64_t) + kMaskSize> head{};
  head[0] = static_cast<char>(kFinalBit | static_cast<unsigned>(opcode));
  head[1] = static_cast<char>((is_masked ? kMaskBit : 0) | length);
  std::size_t head_size = 2;
  for (std::size_t i = length_size; i-- > 0;) { head[head_size++] = static_cast<char>(size >> (8U * i)); }
  out.append(head.data(), head_size + (is_masked ? kMaskSize : 0)).append(payload);
}

std::optional<WsFrame> take_frame(std::string_view& bytes) {
  if (bytes.size() < 2) { return std::nullopt; }
  const auto byte = [&](std::size_t at) -> unsigned { return static_cast<unsigned char>(bytes[at]); };
  std::size_t size = byte(1) & kLengthBits;
  const std::size_t length_size = size == kTwoByteLength ? 2 : size == kEightByteLength ? 8 : 0;
  const std::size_t head_size = 2 + length_size + ((byte(1) & kMaskBit) != 0 ? kMaskSize : 0);
  if (bytes.size() < head_size) { return std::nullopt; }
  if (length_size > 0) { size = 0; }
  for (std::size_t i = 0; i < length_size; ++i) { size = (size << 8U) | byte(2 + i); }
  if (bytes.size() - head_size < size) { return std::nullopt; }
  const WsFrame frame{.opcode = static_cast<Opcode>(byte(0) & kOpcodeBits),
                      .is_final = (byte(0) & kFinalBit) != 0,
                      .is_plain = (byte(0) & kExtensionBits) == 0 && (byte(1) & kMaskBit) == 0,
                      .payload = bytes.substr(head_size, size)};
  bytes.remove_prefix(head_size + size);
  return frame;
}

}  // namespace weir::bench
