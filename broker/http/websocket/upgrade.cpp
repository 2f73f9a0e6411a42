#include "broker/http/websocket/websocket.hpp"
#include "values/base64.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kJsonProtocol = "weir.json.v1";
constexpr std::string_view kBinProtocol = "weir.bin.v1";
constexpr std::string_view kCloudEvents = "cloudevents.json";

}  // namespace

bool wants_websocket(const Request& request) {
  // RFC 9110 §7.8: a protocol may be named with its version.
  const bool is_named = request.has_token("upgrade", "websocket") || request.has_token("upgrade", "websocket/13");
  return is_named && request.has_token("connection", "upgrade");
}

std::expected<Subprotocol, Problem> check_upgrade(const Request& request) {
  if (request.method != Method::get || request.version != Version::http_1_1) {
    return std::unexpected(problem_of(bad_request("a WebSocket begins with GET and HTTP/1.1")));
  }
  if (request.framing != BodyCoding::none) {
    return std::unexpected(problem_of(bad_request("a WebSocket handshake has no body")));
  }
  if (request.field("sec-websocket-version") != "13") {
    Problem problem{.status = 426,
                    .type = "bad-request",
                    .title = "Upgrade required",
                    .detail = "Sec-WebSocket-Version must be 13"};
    problem.headers.emplace_back("Sec-WebSocket-Version", "13");
    return std::unexpected(std::move(problem));
  }
  // RFC 6455 §4.1: 16 random bytes.
  const auto key = values::decode_base64(request.field("sec-websocket-key").value_or(""));
  if (!key || key->size() != 16) {
    return std::unexpected(problem_of(bad_request("Sec-WebSocket-Key is not 16 bytes in base64")));
  }
  if (!request.field("sec-websocket-protocol")) { return Subprotocol::unnamed; }
  // If the client supports several, choose the cheapest one.
  if (request.has_token("sec-websocket-protocol", kBinProtocol)) { return Subprotocol::bin; }
  if (request.has_token("sec-websocket-protocol", kJsonProtocol)) { return Subprotocol::json; }
  if (request.has_token("sec-websocket-protocol", kCloudEvents)) { return Subprotocol::cloud_events; }
  return std::unexpected(
      problem_of(bad_request("the supported subprotocols are weir.json.v1, weir.bin.v1 and cloudevents.json")));
}

std::string_view to_string(Subprotocol protocol) {
  if (protocol == Subprotocol::bin) { return kBinProtocol; }
  return protocol == Subprotocol::cloud_events ? kCloudEvents : kJsonProtocol;
}

}  // namespace weir::broker::http
