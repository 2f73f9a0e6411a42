#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cpp/http.hpp"

namespace weir::client {

enum class MessageKind : std::uint8_t { text = 1, binary = 2 };

/// One WebSocket connection. Calls block, up to their deadline. One thread at a time; pings are answered while a call
/// runs. Starts no thread. After fork(), the connection stays the parent's: in the child, `send` fails, and so does
/// `receive` after the messages that had arrived.
class WebSocket {
 public:
  /// An event of 1 MiB is at most 6 MiB once every byte is escaped.
  static constexpr std::size_t kMessageBytesMax = 16U << 20U;

  /// Twice the broker's heartbeat.
  static constexpr std::chrono::milliseconds kIdleTimeout{30'000};

  struct ConnectError {
    std::string text;
    std::optional<HttpResponse> answer;  ///< set if the server answered without switching protocols
    bool certificate_refused = false;    ///< as in TransportError
  };

  /// The request for the upgrade shows `token`, unless it is empty. Over TLS, the server must prove its name to `trust`
  /// first. Here and in `send`, it gives up before the deadline if no byte moves for `silence_max`. With a
  /// `cluster_id`, a broker of another cluster refuses.
  [[nodiscard]] static std::expected<WebSocket, ConnectError> connect(
      const Endpoint& endpoint, std::string_view target, std::string_view subprotocol, Deadline deadline,
      std::string_view token = {}, const Trust& trust = Trust(), std::chrono::milliseconds silence_max = kAnySilence,
      std::string_view cluster_id = {});
  ~WebSocket();
  WebSocket(WebSocket&&) noexcept;
  WebSocket& operator=(WebSocket&&) noexcept;

  /// Sends one message. An error ends the connection.
  [[nodiscard]] std::expected<void, std::string> send(std::string_view message, Deadline deadline,
                                                      MessageKind kind = MessageKind::text,
                                                      std::chrono::milliseconds silence_max = kAnySilence);

  /// Returns the next message, or nothing if none is complete by the deadline (one on its way is not lost). An error
  /// ends the connection.
  [[nodiscard]] std::expected<std::optional<std::string>, std::string> receive(Deadline deadline);
  /// The kind of the message that `receive` returned last.
  [[nodiscard]] MessageKind last_kind() const;

  /// A server that is silent for half of this time gets a ping; after the other half, `receive` fails.
  void set_idle_timeout(std::chrono::milliseconds timeout);
  /// When bytes last arrived or were acknowledged, even if they are only a part of a message.
  [[nodiscard]] Deadline last_progress();

 private:
  struct Impl;
  struct Delete {
    void operator()(Impl* impl) const;
  };
  explicit WebSocket(std::unique_ptr<Impl, Delete> impl);
  std::unique_ptr<Impl, Delete> impl_;
};

}  // namespace weir::client
