// Writes events to a client until it leaves, the plan ends or the node sends it away. Runs on the connection's net
// thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <expected>
#include <memory>

#include "broker/http/api/read_query.hpp"
#include "broker/http/connection/connection.hpp"
#include "broker/http/connection/http_subscription.hpp"
#include "broker/http/routes/route.hpp"
#include "broker/http/routes/stream_body.hpp"

namespace weir::broker::http {

/// Tells a read that opens whether its client has left. It watches the connection only once it is asked, as most reads
/// open at once.
class LateWatch {
 public:
  explicit LateWatch(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {}

  /// This object outlives the result.
  [[nodiscard]] HasLeft has_left() {
    return [this] {
      if (!std::exchange(is_watched_, true)) { connection_->watch(); }
      return connection_->gone();
    };
  }
  void end() {
    if (std::exchange(is_watched_, false)) { connection_->end_watch(); }
  }

 private:
  std::shared_ptr<Connection> connection_;
  bool is_watched_ = false;
};

/// HttpSubscription::open for a connection that is not being watched.
boost::asio::awaitable<std::expected<std::shared_ptr<HttpSubscription>, Failure>> open_subscription(
    std::shared_ptr<Connection> connection, ReadQuery plan);
/// Waits until there may be more events, the connection is interrupted, or `deadline` passes.
boost::asio::awaitable<void> wait_for_events(std::shared_ptr<Connection> connection,
                                             std::shared_ptr<HttpSubscription> subscription,
                                             Clock::time_point deadline);
/// Writes ndjson, SSE or bare payloads. If a bounded stream breaks off, its body is left visibly incomplete.
boost::asio::awaitable<void> serve_stream(std::shared_ptr<Connection> connection, SharedRequest request,
                                          std::shared_ptr<HttpSubscription> subscription,
                                          StreamBeginning beginning = {});
/// Responds with a stream that has nothing but `goaway`.
boost::asio::awaitable<void> send_stream_away(std::shared_ptr<Connection> connection, SharedRequest request,
                                              ReadQuery plan);
/// An EventSource stops for good at any status but 200. So while this node cannot serve it yet, it gets comments, and
/// it learns of a permanent failure from an event. Only an invalid request is answered with its problem.
Answer serve_event_source(std::shared_ptr<Connection> connection, SharedRequest request, ReadQuery plan);

}  // namespace weir::broker::http
