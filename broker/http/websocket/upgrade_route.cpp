// The route that is only a WebSocket (docs/api/websocket.md).
#include "broker/http/api/problem.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/routes/operations.hpp"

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
    .inputs = kReadInputs,
    .reading = Reading::by_handler,
    .description = R"json({
  "summary": "Open a WebSocket (see /asyncapi.json)",
  "description": "With `topic` and the other parameters of a read, it subscribes at once. With `cloudevents.json`, `topic` alone is the topic of events that name none.",
  "x-unknown-parameters": "ignored",
  "responses": {"101": {"description": "The connection is a WebSocket."}},
  "problems": [426]
})json",
};

}  // namespace weir::broker::http
