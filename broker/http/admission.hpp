// Authenticates a request by its head, and authorizes its route (docs/api/access.md#rights), before the body is read.
// The service authorizes what the body asks for. Runs on the connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <optional>

#include "broker/http/api/read_query.hpp"
#include "broker/http/connection/connection.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/router.hpp"

namespace weir::broker::http {

/// Finds out who sent the request, notes it in the request and in the connection's visitor, and authorizes them by the
/// route. A WebSocket may begin without a caller, as browsers cannot send its token in a header. nullopt: this node
/// cannot tell yet; call authorize_after_barrier().
[[nodiscard]] std::optional<Decision> authorize_request(Connection& connection, Request& request, const Match& match,
                                                        Transport transport);
/// The failure may also be transient: no leader confirmed in time what is committed.
[[nodiscard]] boost::asio::awaitable<Decision> authorize_after_barrier(std::shared_ptr<Connection> connection,
                                                                       std::shared_ptr<Request> request, Match match,
                                                                       Transport transport);

/// Whether the connection may be used for this authorized request. Beyond the limit of connections, that holds for
/// health checks, and for the requests of operators that carry no events.
[[nodiscard]] bool has_capacity_for(Connection& connection, const Request& request, const Route& route,
                                    Transport transport);

}  // namespace weir::broker::http
