// Turns an HTTP connection into a WebSocket (docs/api/websocket.md). Runs on its net thread.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/http/api/problem.hpp"
#include "broker/http/connection/connection.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/websocket/encoders.hpp"

namespace weir::broker::http {

/// True if the client asks for a WebSocket.
[[nodiscard]] bool wants_websocket(const Request& request);
/// The subprotocol of a connection. `unnamed`: the client named none and gets weir.json.v1. check_upgrade() fails if
/// the version, the key or every named subprotocol is unsupported (FAULTS 96).
enum class Subprotocol : std::uint8_t { unnamed = 1, json = 2, bin = 3, cloud_events = 4 };
[[nodiscard]] std::expected<Subprotocol, Problem> check_upgrade(const Request& request);
/// As Sec-WebSocket-Protocol has it.
[[nodiscard]] std::string_view to_string(Subprotocol protocol);

/// Takes over the connection. `name`: the topic or pattern in the path, to subscribe to at once, see parse_read();
/// nullopt for /v1/ws. If its session has admitted nobody, the client must send its token first.
void start_websocket(Connection& connection, std::shared_ptr<Encoders> encoders, const Request& request,
                     Subprotocol subprotocol, const std::optional<std::string>& name);

}  // namespace weir::broker::http
