// What the URL of a WebSocket subscribes to (docs/api/websocket.md#subscribe-in-the-url). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/http/message/request.hpp"
#include "broker/http/websocket/websocket.hpp"
#include "broker/http/websocket/ws_message.hpp"

namespace weir::broker::http {

/// A WsSubscribe or a WsRefused, both with sid 0; nullopt if the URL asks for nothing. `name`: as for
/// start_websocket().
[[nodiscard]] std::optional<WsOperation> subscription_in_url(const Request& request,
                                                             const std::optional<std::string>& name,
                                                             Subprotocol subprotocol, const HttpLimits& limits,
                                                             std::uint64_t now_ms);

}  // namespace weir::broker::http
