// What `consistency` and `Weir-Min-Cursor` make a read wait for (docs/design/reading.md#current-reads). Runs on the
// connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <memory>
#include <optional>

#include "broker/http/routes/route.hpp"
#include "broker/service/failure.hpp"

namespace weir::broker::http {

/// For the routes with kReadsReplica or kReadsState; empty if the handler may run. Sets Request::is_stale, and for
/// kReadsState takes `consistency` out of the query.
[[nodiscard]] boost::asio::awaitable<std::optional<Response>> admit_read(std::shared_ptr<Connection> connection,
                                                                         std::shared_ptr<Request> request,
                                                                         const Route* route);

/// pass_barrier() for the handler of a read, unless that is served as stale.
[[nodiscard]] boost::asio::awaitable<Decision> confirm_read(std::shared_ptr<NetThread> thread, SharedRequest request,
                                                            std::uint32_t timeout_ms);

}  // namespace weir::broker::http
