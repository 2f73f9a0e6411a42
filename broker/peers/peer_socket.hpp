// One connection of the peer port: a socket with a deadline that closes it, encrypted if members prove themselves.
// Reads many frames at a time, and writes one. Runs on the io strand. Kept alive by the coroutines that use it.
#pragma once

#include <array>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/runtime/limit_log.hpp"
#include "tls/member_proof.hpp"
#include "tls/stream.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

/// Why a peer's connection has ended.
struct PeerFault {
  enum class Kind : std::uint8_t {
    gone = 1,  ///< closed, reset, timed out
    bad = 2,   ///< it sent something that no member sends
  };
  Kind kind = Kind::gone;
  std::string text;
  std::optional<Limit> limit = std::nullopt;  ///< that has caused it
};

/// Whether both ends of a connection have proved that they are members, which also encrypts it.
enum class Channel : std::uint8_t { plain = 1, proved = 2 };

class PeerSocket : public std::enable_shared_from_this<PeerSocket> {
 public:
  explicit PeerSocket(boost::asio::ip::tcp::socket socket);

  [[nodiscard]] boost::asio::ip::tcp::socket& socket() { return stream_.socket(); }
  [[nodiscard]] tls::Stream& stream() { return stream_; }
  [[nodiscard]] Channel channel() const { return stream_.is_encrypted() ? Channel::proved : Channel::plain; }
  /// Sends small frames at once, and detects a vanished peer after silence_max.
  void tune(std::chrono::milliseconds silence_max);
  /// Closes the socket unless a later call moves or lifts the deadline.
  void close_after(std::chrono::milliseconds time);
  void lift_deadline();
  /// Can be called again. `why` becomes the error of read and write; only the first call's reason counts.
  void close(std::string why, std::optional<Limit> limit = std::nullopt);
  [[nodiscard]] const std::string& closed_why() const { return closed_why_; }
  /// Says why a read or write ended with `code`.
  [[nodiscard]] PeerFault gone(const boost::system::error_code& code) const;

  /// Looks at the first byte that the other side sends, and leaves it to be read.
  static boost::asio::awaitable<std::expected<std::uint8_t, PeerFault>> peek(std::shared_ptr<PeerSocket> self);
  /// The TLS handshake, after `proof` has begun to encrypt stream().
  static boost::asio::awaitable<std::expected<void, PeerFault>> shake_hands(std::shared_ptr<PeerSocket> self,
                                                                            tls::SharedProof proof);

  /// Reads the next frame, of at most length_max. Allocates memory only after its header has passed every check.
  static boost::asio::awaitable<std::expected<wire::PeerMessage, PeerFault>> read(std::shared_ptr<PeerSocket> self,
                                                                                  std::size_t length_max);
  /// From now on, read() calls `progress` whenever a frame has arrived only in part.
  void on_progress(std::function<void(wire::FrameType)> progress) { progress_ = std::move(progress); }
  /// True if the next frame has arrived, so that read() will not wait.
  [[nodiscard]] bool has_frame() const;
  static boost::asio::awaitable<std::expected<void, PeerFault>> write(std::shared_ptr<PeerSocket> self,
                                                                      wire::PeerMessage message);

 private:
  static boost::asio::awaitable<std::expected<void, PeerFault>> fill(std::shared_ptr<PeerSocket> self);
  [[nodiscard]] std::string_view staged() const { return {staging_.data() + begin_, end_ - begin_}; }

  tls::Stream stream_;
  boost::asio::steady_timer deadline_;
  std::string closed_why_;
  std::optional<Limit> closed_at_;
  std::function<void(wire::FrameType)> progress_;

  // Data that has arrived and is not consumed yet: staging_[begin_, end_). Small frames are read many at a time; of a
  // large frame, only the beginning passes through this buffer.
  std::vector<char> staging_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace weir::broker
