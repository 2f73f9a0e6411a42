#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cpp/client.hpp"
#include "clients/cpp/tries.hpp"
#include "clients/cpp/websocket.hpp"

namespace weir::client {

/// A WebSocket to whichever member serves it, with one identity. Its user reports failures, and it reconnects by the
/// rule of Tries. One thread at a time; starts no thread.
class ClusterSocket {
 public:
  enum class State : std::uint8_t { waiting, opened, kept };

  /// `target` and `subprotocol` must outlive it.
  ClusterSocket(ClientOptions options, std::string_view target, std::string_view subprotocol,
                std::chrono::milliseconds answer_timeout);

  /// Waits for the next try and a token, at most until `until`. Then it keeps the connection if that has the right
  /// member and token, or else makes one try, which ends by `deadline` and learns the members. An error means that a
  /// retry would fail too.
  [[nodiscard]] Result<State> connect(Deadline until, Deadline deadline);
  explicit operator bool() const { return socket_.has_value(); }
  WebSocket* operator->() { return &*socket_; }
  void close() { socket_.reset(); }

  /// Closes a connection that has failed. `since`: when the wait for a response began. Returns "MEMBER: why".
  std::string lost(std::string_view why, Deadline since = Clock::now());
  /// Takes the error in a frame. Returns false if it is final; otherwise, call `connect` before the retry.
  [[nodiscard]] bool refused(const Error& error);
  void served(Clock::duration took) { tries_.served(took); }
  [[nodiscard]] Error given_up() const { return tries_.given_up(client_.members()); }
  [[nodiscard]] bool is_hopeless() const { return tries_.is_hopeless(client_.members()); }
  [[nodiscard]] Deadline retry_at() const { return retry_at_; }
  [[nodiscard]] std::chrono::milliseconds answer_patience() const { return tries_.answer_patience(); }

  /// Returns the body of a GET from the connection's member; empty if that fails.
  [[nodiscard]] std::string ask(std::string target, Deadline deadline);

  /// That of the connection.
  [[nodiscard]] const std::string& token() const { return token_; }
  void note_token(std::string token) { token_ = std::move(token); }
  [[nodiscard]] Client& client() { return client_; }
  [[nodiscard]] const ClientOptions& options() const { return client_.options(); }

 private:
  Result<State> open(Deadline deadline);
  Result<void> learn_members(Deadline deadline);

  Client client_;
  std::string_view target_;
  std::string_view subprotocol_;
  Tries tries_;
  Deadline retry_at_;
  std::optional<WebSocket> socket_;
  Endpoint member_;    // of socket_
  std::string token_;  // of socket_
};

}  // namespace weir::client
