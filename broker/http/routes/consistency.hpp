// What `consistency` and `Weir-Min-Cursor` make a read wait for (docs/design/reading.md#current-reads). Runs on the
// connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <optional>

#include "broker/http/routes/route.hpp"
#include "broker/service/failure.hpp"

namespace weir::broker::http {

/// For the routes with kReadsEvents or kReadsState; empty if the handler may run. Sets Request::accepts_stale and
/// is_stale.
[[nodiscard]] boost::asio::awaitable<std::optional<Response>> admit_read(std::shared_ptr<Connection> connection,
                                                                         std::shared_ptr<Request> request);

/// A handler with kReadsState calls this once it has checked its input, and before it looks at this node's state.
[[nodiscard]] boost::asio::awaitable<Decision> confirm_read(std::shared_ptr<Connection> connection,
                                                            SharedRequest request);

}  // namespace weir::broker::http
