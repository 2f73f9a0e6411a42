// The API described for programs: OpenAPI for requests, AsyncAPI for WebSockets, and the schemas of binary messages.
// Paths, rights and inputs come from the routes and message types, what they share from the .inc files in this
// directory. Each document is made once. Callable on any thread.
#pragma once

#include <string>

#include <span>
#include <string_view>
#include "broker/http/routes/route.hpp"
#include "broker/http/websocket/ws_message.hpp"

namespace weir::broker::http {

[[nodiscard]] std::string openapi_of(std::span<const Route> routes);
[[nodiscard]] std::string asyncapi_of(std::span<const Route> routes, std::span<const WsMessageType> types);
/// Those of this broker.
[[nodiscard]] const std::string& openapi_document();
[[nodiscard]] const std::string& asyncapi_document();
/// The text of `client.fbs` or `entry.fbs`, as it was when the broker was built. Empty for other names.
[[nodiscard]] std::string_view schema_document(std::string_view name);

}  // namespace weir::broker::http
