// Opens connections to the bucket's server, and keeps idle ones for the next request. Any thread.
#pragma once

#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "broker/runtime/endpoint.hpp"
#include "broker/s3/connection.hpp"
#include "broker/s3/name_lookup.hpp"
#include "tls/context.hpp"

namespace weir::broker::s3 {

class ConnectionPool {
 public:
  /// `trust` is null for plain HTTP.
  ConnectionPool(const Endpoint& server, tls::SharedContext trust)
      : host_(server.host), trust_(std::move(trust)), lookup_(server) {}

  [[nodiscard]] Attempted<std::unique_ptr<Connection>> connect(CallTimer& timer);
  /// The connection that was used last; null if none is idle. The server may have closed it.
  [[nodiscard]] std::unique_ptr<Connection> take();
  /// Closes the connection unless it is reusable and there is room.
  void give_back(std::unique_ptr<Connection> connection);
  void clear();

 private:
  struct Idle {
    std::unique_ptr<Connection> connection;
    CallTimer::Clock::time_point since;
  };

  std::string host_;
  tls::SharedContext trust_;
  NameLookup lookup_;
  std::mutex mutex_;
  std::deque<Idle> idle_;  ///< oldest first
};

}  // namespace weir::broker::s3
