// The keys that one WebSocket holds (docs/api/websocket.md#held-keys). It follows the socket's own publishes of them,
// which move or end a hold silently, and reports every other end.
// Runs on the connection's net thread. Must be owned by a shared_ptr.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/ports/held_key.hpp"
#include "broker/http/websocket/ws_message.hpp"
#include "broker/service/session/client_session.hpp"

namespace weir::broker::http {

class WsHolds : public std::enable_shared_from_this<WsHolds> {
 public:
  /// As many as it may have subscriptions by default: one for each room.
  static constexpr std::size_t kCountMax = 64;
  using Send = std::function<void(std::string_view frame)>;

  /// `send` is not called after end_all().
  WsHolds(std::shared_ptr<ClientSession> session, Send send);

  /// Refuses a publish that would hold one key too many.
  [[nodiscard]] Decision admit(const WsPublish& publish) const;
  /// Call it for each publish of the socket. Returns what the write must call in place of `done`.
  [[nodiscard]] ClientSession::Done follow(const WsPublish& publish, ClientSession::Done done);
  /// The caller has changed: ends the holds of keys that the new one may not publish.
  void check_rights();
  /// The connection is closing. Its keys expire one ttl from now.
  void end_all();

  [[nodiscard]] bool empty() const { return keys_.empty(); }
  /// The node is stale, so its reports may not reach the leader, and it is this client's turn to move.
  [[nodiscard]] bool must_move(SteadyClock::time_point now) const;

 private:
  struct Name {
    std::string topic;
    std::string key;
    friend auto operator<=>(const Name&, const Name&) = default;
  };
  /// Exists while the key is held, or publishes of it are in flight.
  struct Key {
    Position latest;  ///< of the socket's own events, whose acks come in any order
    bool is_held = false;
    std::size_t in_flight = 0;
    std::optional<HoldLoss> loss;  ///< not reported yet, as a publish in flight may be its cause
  };
  using Keys = std::map<Name, Key>;

  /// `hold_ttl_ms`: empty for a publish without `hold`.
  void published(const Name& name, std::optional<std::uint64_t> hold_ttl_ms, const wire::EventResult* stored);
  void hold(const Name& name, Key& key, std::uint64_t due_ms);
  void release(Key& key);
  void lost(const Name& name, Position position, HoldLoss loss);
  /// Once no publish is in flight, reports a loss and forgets a key that is not held.
  void settle(Keys::iterator row);

  std::shared_ptr<ClientSession> session_;
  Send send_;
  Keys keys_;
  SteadyClock::time_point created_at_ = SteadyClock::now();
};

}  // namespace weir::broker::http
