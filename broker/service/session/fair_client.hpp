// One connection among all others: for whom its use of the node is counted, and what it is served when there are too
// many (docs/design/limits.md#shares-of-clients). Runs on the connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "broker/service/access/rights.hpp"
#include "broker/service/failure.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

/// What one write holds of the pending writes. Its memory stays in use if its connection closes, and so does this. It
/// has no destructor, because a node that stops destroys unanswered writes after the pool.
struct WriteQuota {
  FairPool* pool = nullptr;
  ClientPlace client{};
  std::size_t bytes = 0;

  /// Call this once, when the write has its outcome.
  void give_back() const { pool->give_back(client, bytes); }
};

class FairClient {
 public:
  /// Counts the connection for its address until this object is destroyed. `server` outlives it.
  FairClient(ServiceState& server, const boost::asio::ip::tcp::socket& socket);

  /// Follows from the address at first, and changes with serves() and yield_connection().
  [[nodiscard]] Seat seat() const { return seat_; }
  /// Whether the connection may go on until its client has sent a token, which may then give it a normal seat.
  [[nodiscard]] bool may_sign_in() const { return seat_ == Seat::normal || may_await_token_; }
  /// True, once, if its principal has too many connections while others need them. It then has no seat.
  [[nodiscard]] bool yield_connection();
  /// For the log.
  [[nodiscard]] std::string connection_counts() const;
  /// How long the headers of the first request may take.
  [[nodiscard]] std::uint32_t header_timeout_ms() const;

  /// From now on, writes are counted for the owner of the token, or for the address if there is none. An address that a
  /// proxy names is not looked at, as anybody could name one. A new owner's quota of connections decides seat().
  void serves(const Caller& caller);
  [[nodiscard]] ClientPlace place() const { return writes_.client(); }

  /// False if the client has its share of the writes that wait for the log, or if there is no room for more.
  [[nodiscard]] bool may_write() const { return rule().admission == Admission::granted; }
  /// The same, with the reason.
  [[nodiscard]] Decision admit_write() const;
  /// False once so many writes are pending that clients have quotas.
  [[nodiscard]] bool are_writes_unlimited() const { return server_.budget.writes().is_unlimited(); }
  /// Counts a write until it is answered.
  [[nodiscard]] WriteQuota begin_write(std::size_t bytes) {
    server_.budget.writes().add(place(), bytes);
    return {.pool = &server_.budget.writes(), .client = place(), .bytes = bytes};
  }
  /// Counts a request that is yet to be decoded, in place of the one before, and at most until the connection ends.
  void reserve(std::size_t bytes) {
    writes_.clear();
    writes_.add(bytes);
  }
  [[nodiscard]] bool has_reserved() const { return writes_.held() > 0; }

  /// Returns when a refusal may be sent. A client that came back before the time that it was told waits here, so that
  /// it does not keep this node busy with refusals.
  boost::asio::awaitable<void> hold_back(std::uint32_t retry_after_ms);

 private:
  [[nodiscard]] FairPool::Ruling rule() const { return server_.budget.writes().admit(place()); }
  void take_seat(const Caller& caller);
  /// What is left of `limits.connections` beside `taken`.
  [[nodiscard]] std::size_t free_beside(std::size_t taken) const;

  ServiceState& server_;
  const ClientPlace address_;
  PoolShare connection_;
  PoolShare authenticated_;  ///< holds 1 while the connection counts for a principal
  PoolShare writes_;         ///< holds what is reserved
  Seat seat_ = Seat::normal;
  bool may_await_token_ = false;
  std::chrono::steady_clock::time_point expected_;  ///< when a refused client was told to come back
};

/// What stands for a client without a token: an IPv4 address, or the network of an IPv6 address, of which its owner has
/// all 2^64.
[[nodiscard]] std::string client_text(const boost::asio::ip::address& address);

}  // namespace weir::broker
