// The response that accepts a WebSocket (RFC 6455 §4.2.2). Beast writes it. Runs on the connection's net thread.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <string>
#include <string_view>

#include "broker/http/message/request.hpp"

namespace weir::broker::http {

/// Requires a request that check_upgrade() has accepted. `subprotocol` and `extensions` may be empty.
[[nodiscard]] std::string accept_websocket(const boost::asio::any_io_executor& executor, const Request& request,
                                           std::string_view subprotocol, std::string_view extensions);

}  // namespace weir::broker::http
