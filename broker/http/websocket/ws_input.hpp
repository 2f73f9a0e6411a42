// What a WebSocket client has sent and nobody has read yet. Beast needs an asynchronous operation for each message, and
// a system call for each 1,536 bytes. So it gets one frame at a time, and the simple messages that wait behind that
// frame are taken from here. Beast still sees every frame that is unusual or wrong. No thread rule.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "broker/http/websocket/ws_frame.hpp"

namespace weir::broker::http {

/// Finds where frames end (RFC 6455 §5.2), in bytes that arrive in any pieces.
class FrameBounds {
 public:
  /// Passes over `bytes` up to the end of the current frame, and returns how many that were.
  std::size_t advance(std::string_view bytes);
  [[nodiscard]] bool is_between_frames() const { return header_size_ == 0 && bytes_left_ == 0; }

 private:
  void add_to_header(char byte);

  std::array<std::uint8_t, 10> header_{};  ///< up to the end of the longest length
  std::size_t header_size_ = 0;
  std::uint64_t bytes_left_ = 0;  ///< of the mask and the payload
};

/// A whole message in one frame, not compressed. Text is not checked for UTF-8.
struct SimpleMessage {
  FrameKind kind = FrameKind::text;
  std::string_view payload;
};

class WsInput {
 public:
  /// Reading ahead stops at this size, which a connection may hold outside the memory budget.
  static constexpr std::size_t kReadAheadBytes = std::size_t{16} << 10U;

  explicit WsInput(std::string bytes) : bytes_(std::move(bytes)) {}

  [[nodiscard]] bool empty() const { return begin_ == bytes_.size(); }
  /// Copies what waits to Beast's buffer, up to the end of the current frame. Returns how much that was.
  std::size_t give(std::span<char> buffer);
  /// Requires empty(). `arrived` went straight into Beast's buffer: keeps what follows the current frame, and returns
  /// how much Beast may have.
  std::size_t keep_excess(std::string_view arrived);
  /// Frees the buffer. Requires empty().
  void release();

  /// Call only between two messages. Valid until the next call. nullopt: the next frame is incomplete, or for Beast.
  [[nodiscard]] std::optional<SimpleMessage> take_message();
  /// Appends what `read(std::span<char>)` writes; it returns how much that was.
  template <class Read>
  void read_ahead(Read read) {
    if (bytes_.size() - begin_ >= kReadAheadBytes / 2) { return; }
    bytes_.erase(0, std::exchange(begin_, 0));
    const std::size_t size = bytes_.size();
    bytes_.resize_and_overwrite(kReadAheadBytes, [&](char* data, std::size_t /*capacity*/) {
      return size + read(std::span(data + size, kReadAheadBytes - size));
    });
  }

 private:
  std::string bytes_;
  std::size_t begin_ = 0;  ///< of those that wait
  FrameBounds given_;
};

}  // namespace weir::broker::http
