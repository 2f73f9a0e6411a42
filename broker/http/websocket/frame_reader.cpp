#include "broker/http/websocket/frame_reader.hpp"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

// §5.2
constexpr unsigned kFinalBit = 0x80;
constexpr unsigned kCompressedBit = 0x40;
constexpr unsigned kOtherReservedBits = 0x30;
constexpr unsigned kOpcodeBits = 0x0f;
constexpr unsigned kControlBit = 0x08;
constexpr unsigned kContinuation = 0;
constexpr unsigned kMaskedBit = 0x80;
constexpr std::size_t kMaskBytes = 4;
/// In place of a length: it follows in two bytes, or in eight.
constexpr unsigned kLengthIn2 = 126;
constexpr unsigned kLengthIn8 = 127;

constexpr unsigned opcode_of(FrameKind kind) {
  return std::to_underlying(kind);
}

constexpr WsViolation broken(std::string_view rule) {
  return {.code = CloseCode::protocol_error, .reason = rule};
}

/// §5.3. `mask` begins with the byte for the first of `payload`.
void unmask(std::span<char> payload, const std::array<std::uint8_t, 8>& mask) {
  std::uint64_t wide = 0;
  std::memcpy(&wide, mask.data(), sizeof(wide));
  std::size_t at = 0;
  for (; at + sizeof(wide) <= payload.size(); at += sizeof(wide)) {
    std::uint64_t word = 0;
    std::memcpy(&word, &payload[at], sizeof(word));
    word ^= wide;
    std::memcpy(&payload[at], &word, sizeof(word));
  }
  for (; at < payload.size(); ++at) {
    payload[at] = static_cast<char>(static_cast<std::uint8_t>(payload[at]) ^ mask[at % mask.size()]);
  }
}

/// §7.4, and the codes that IANA has added.
constexpr bool may_be_sent(unsigned code) {
  return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999);
}

}  // namespace

WsInput FrameReader::read(std::span<char>& input, const Limits& limits) {
  release();
  while (true) {
    if (!is_in_payload_) {
      if (!take_header(input)) { return {}; }
      if (const auto violation = begin_frame(limits)) { return *violation; }
    }
    std::string_view payload = take_payload(input);
    const bool is_last_part = left_ == 0 && is_final();
    const std::string& buffer = is_control() ? control_ : message_;
    if (!is_last_part || !buffer.empty()) {
      if (!append(payload, limits)) { return WsViolation{CloseCode::try_again_later, "no memory for this message"}; }
      payload = buffer;
    }
    if (left_ > 0) { return {}; }
    end_frame();
    if (is_last_part) { return is_control() ? control_frame(payload) : end_message(payload); }
  }
}

std::size_t FrameReader::skip(std::span<char> input) {
  const Limits any_size{.message_bytes_max = std::numeric_limits<std::size_t>::max()};
  std::string().swap(message_);
  std::size_t pong_count = 0;
  while (is_in_payload_ || take_header(input)) {
    // An invalid header stays, so that later calls end here too.
    if (!is_in_payload_ && begin_frame(any_size)) {
      expects_close_ = false;
      break;
    }
    static_cast<void>(take_payload(input));
    if (left_ > 0) { break; }
    end_frame();
    if (opcode() == opcode_of(FrameKind::pong)) { ++pong_count; }
  }
  return pong_count;
}

void FrameReader::release() {
  if (!is_in_message_ && !message_.empty()) { std::string().swap(message_); }
  if (!is_in_payload_ && !control_.empty()) { std::string().swap(control_); }
}

unsigned FrameReader::opcode() const {
  return header_[0] & kOpcodeBits;
}

bool FrameReader::is_final() const {
  return (header_[0] & kFinalBit) != 0;
}

bool FrameReader::is_control() const {
  return (opcode() & kControlBit) != 0;
}

std::size_t FrameReader::header_size() const {
  if (header_count_ < 2 || (header_[1] & kMaskedBit) == 0) { return 2; }
  const unsigned length = header_[1] & ~kMaskedBit;
  return 2 + kMaskBytes + (length == kLengthIn8 ? 8 : 0) + (length == kLengthIn2 ? 2 : 0);
}

bool FrameReader::take_header(std::span<char>& input) {
  for (; header_count_ < header_size(); input = input.subspan(1)) {
    if (input.empty()) { return false; }
    header_.at(header_count_++) = static_cast<std::uint8_t>(input.front());
  }
  return true;
}

std::optional<WsViolation> FrameReader::check_first_byte() const {
  const bool begins_message = opcode() == opcode_of(FrameKind::text) || opcode() == opcode_of(FrameKind::binary);
  const bool is_known_control = opcode() >= opcode_of(FrameKind::close) && opcode() <= opcode_of(FrameKind::pong);
  if (!begins_message && !is_known_control && opcode() != kContinuation) { return broken("reserved opcode"); }
  const unsigned reserved = kOtherReservedBits | (accepts_compressed_ && begins_message ? 0 : kCompressedBit);
  if ((header_[0] & reserved) != 0) { return broken("reserved bit is set"); }
  if (is_control() && !is_final()) { return broken("fragmented control frame"); }
  if (begins_message && is_in_message_) { return broken("new message before the end of the last"); }
  if (opcode() == kContinuation && !is_in_message_) { return broken("continuation without a message"); }
  return std::nullopt;
}

std::optional<WsViolation> FrameReader::begin_frame(const Limits& limits) {
  if (const auto violation = check_first_byte()) { return violation; }
  if ((header_[1] & kMaskedBit) == 0) { return broken("frame is not masked"); }
  const std::size_t length_bytes = header_count_ - 2 - kMaskBytes;
  std::uint64_t length = length_bytes == 0 ? header_[1] & ~kMaskedBit : 0;
  for (std::size_t i = 0; i < length_bytes; ++i) { length = length << 8U | header_.at(2 + i); }
  if ((length_bytes == 2 && length < kLengthIn2) || (length_bytes == 8 && (length >> 16U == 0 || length >> 63U != 0))) {
    return broken("length is not in its shortest form");
  }
  if (is_control() && length > kControlBytesMax) { return broken("control frame is too long"); }
  if (!is_control() && message_.size() + length > limits.message_bytes_max) {
    return WsViolation{CloseCode::too_big, "message is too long"};
  }
  if (!is_control() && !std::exchange(is_in_message_, true)) {
    kind_ = static_cast<FrameKind>(opcode());
    packing_ = (header_[0] & kCompressedBit) != 0 ? Packing::deflate : Packing::none;
  }
  is_in_payload_ = true;
  left_ = length;
  mask_at_ = 0;
  return std::nullopt;
}

std::string_view FrameReader::take_payload(std::span<char>& input) {
  const std::span<char> part = input.first(std::min<std::uint64_t>(left_, input.size()));
  std::array<std::uint8_t, 8> mask{};
  for (std::size_t i = 0; i < mask.size(); ++i) {
    mask[i] = header_[header_count_ - kMaskBytes + (mask_at_ + i) % kMaskBytes];
  }
  unmask(part, mask);
  mask_at_ = static_cast<std::uint8_t>((mask_at_ + part.size()) % kMaskBytes);
  left_ -= part.size();
  input = input.subspan(part.size());
  return {part.data(), part.size()};
}

void FrameReader::end_frame() {
  is_in_payload_ = false;
  header_count_ = 0;
  if (is_final() && !is_control()) { is_in_message_ = false; }
  if (opcode() == opcode_of(FrameKind::close)) { expects_close_ = false; }
}

/// The buffer grows with what has arrived, and not with what the header announces.
bool FrameReader::append(std::string_view part, const Limits& limits) {
  if (is_control()) {
    control_ += part;
    return true;
  }
  if (const std::size_t needed = message_.size() + part.size(); needed > message_.capacity()) {
    const std::uint64_t most = is_final() ? needed + left_ : limits.message_bytes_max;
    const std::size_t capacity = std::max<std::size_t>(needed, std::min<std::uint64_t>(2 * needed, most));
    if (!limits.reserve(capacity)) { return false; }
    std::string larger;  // reserve() on a string in use would round up
    larger.reserve(capacity);
    message_ = std::move(larger.append(message_));
  }
  message_ += part;
  return true;
}

WsInput FrameReader::control_frame(std::string_view payload) const {
  if (opcode() == opcode_of(FrameKind::ping)) { return WsPingFrame{payload}; }
  if (opcode() == opcode_of(FrameKind::pong)) { return WsPongFrame{}; }
  if (payload.empty()) { return WsCloseFrame{}; }
  const auto byte = [payload](std::size_t at) -> unsigned { return static_cast<std::uint8_t>(payload[at]); };
  const unsigned code = payload.size() < 2 ? 0 : byte(0) << 8U | byte(1);
  if (!may_be_sent(code)) { return broken("invalid close code"); }
  if (!values::is_utf8(payload.substr(2))) { return WsViolation{CloseCode::bad_payload, "reason is not UTF-8"}; }
  return WsCloseFrame{static_cast<CloseCode>(code)};
}

WsInput FrameReader::end_message(std::string_view payload) const {
  if (kind_ == FrameKind::text && packing_ == Packing::none && !values::is_utf8(payload)) {
    return WsViolation{CloseCode::bad_payload, "text is not UTF-8"};
  }
  return WsMessage{.kind = kind_, .packing = packing_, .payload = payload};
}

}  // namespace weir::broker::http
