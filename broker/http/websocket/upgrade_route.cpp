#include "broker/http/websocket/upgrade_route.hpp"

#include "broker/http/api/problem.hpp"

namespace weir::broker::http {

namespace {

/// The session upgrades a handshake itself, so only other requests arrive here.
Answer upgrade_route(std::shared_ptr<Connection> /*connection*/, SharedRequest /*request*/, std::string /*name*/) {
  co_return to_response(Problem{
      .status = 426, .type = "bad-request", .title = "Upgrade required", .detail = "this route is a WebSocket"});
}

}  // namespace

constexpr Operation kWebsocketOperation{
    .handle = upgrade_route,
    .description = R"json({
  "summary": "Open a WebSocket (see /asyncapi.json)",
  "description": "With `topic` and the other parameters of a read, it subscribes at once.",
  "parameters": ["ws_topic", "prefer_query"],
  "responses": {"101": {"description": "The connection is a WebSocket."}},
  "problems": [426]
})json",
};

}  // namespace weir::broker::http
