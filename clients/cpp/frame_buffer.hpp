// The bytes that a WebSocket has received, with the ends of its frames known (RFC 6455 §5.2). Beast takes a turn of the
// event loop for each message, and reads 1,536 bytes at a time. So a whole message is taken from here, and Beast gets
// the rest: control frames, fragments, large or broken frames. It never gets a byte beyond the frame that it asks for,
// and so holds none between messages. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "clients/cpp/websocket.hpp"

namespace weir::client {

class FrameBuffer {
 public:
  struct Message {
    MessageKind kind = MessageKind::text;
    std::string_view payload;
  };

  /// Where the socket's next bytes go. Call this only when take_piece() has returned nothing.
  [[nodiscard]] std::span<char> space();
  void add(std::size_t size) { end_ += size; }

  /// The response to the upgrade was taken, and frames follow.
  void begin_frames() { has_frames_ = true; }

  /// Takes up to `size_max` bytes of the present frame, or of a line of the response. Empty: more must arrive first.
  /// Views are valid until the next call of space().
  [[nodiscard]] std::string_view take_piece(std::size_t size_max);
  /// Takes the next frame if it has arrived, and is a whole and valid message. Call this only between messages.
  [[nodiscard]] std::optional<Message> take_message();

 private:
  /// One system call then brings some hundred small events.
  static constexpr std::size_t kBytes = std::size_t{64} << 10U;

  [[nodiscard]] std::string_view unread() const { return {bytes_.get() + begin_, end_ - begin_}; }

  std::unique_ptr<char[]> bytes_ = std::make_unique_for_overwrite<char[]>(kBytes);
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::uint64_t frame_left_ = 0;  // of the frame that take_piece() has begun
  bool has_frames_ = false;
};

}  // namespace weir::client
