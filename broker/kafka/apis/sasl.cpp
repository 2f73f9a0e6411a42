// SASL: PLAIN (RFC 4616) with a token as the password, and OAUTHBEARER (RFC 7628). A client may authenticate again at
// any time, as it does before its token expires.
#include <algorithm>
#include <utility>

#include "broker/kafka/apis/handlers.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/session/audit.hpp"
#include "broker/service/session/authentication.hpp"

namespace weir::broker::kafka {
namespace {

constexpr std::string_view kPlain = "PLAIN";
constexpr std::string_view kBearer = "OAUTHBEARER";

/// Empty if the message has none.
[[nodiscard]] std::string_view token_in(std::string_view mechanism, std::string_view message) {
  if (mechanism == kPlain) {
    return std::ranges::count(message, '\0') == 2 ? message.substr(message.rfind('\0') + 1) : std::string_view();
  }
  const std::size_t field = message.find("\001auth=");
  const std::size_t blank = message.find(' ', field);
  if (blank == std::string_view::npos) { return {}; }
  message.remove_prefix(blank + 1);
  return message.substr(0, message.find('\001'));
}

boost::asio::awaitable<Decision> sign_in(std::shared_ptr<Connection> connection, std::string message) {
  std::string token(token_in(std::exchange(connection->state().mechanism, {}), message));
  auto owner = co_await find_owner(connection->session().thread(), std::move(token));
  if (!owner) {
    audit_if_denied(connection->session(), "Kafka SASL", owner.error());
    co_return std::unexpected(std::move(owner.error()));
  }
  connection->admit(*owner);
  if (ClientSession& session = connection->session(); session.fair().seat() != Seat::normal) {
    co_return std::unexpected(session.refuse_connection());
  }
  co_return Decision();
}

}  // namespace

Served serve(Call call, SaslHandshakeRequest request) {
  SaslHandshakeResponse response;
  response.mechanisms = {std::string(kPlain), std::string(kBearer)};
  const bool is_offered = request.mechanism == kPlain || request.mechanism == kBearer;
  response.error = is_offered ? Error::none : Error::unsupported_sasl_mechanism;
  call.connection->state().mechanism = is_offered ? request.mechanism : std::string();
  call.connection->state().expects_bare_token = is_offered && call.version() == 0;
  call.respond_to_anybody(response);
  co_return;
}

Served serve(Call call, SaslAuthenticateRequest request) {
  SaslAuthenticateResponse response;
  if (call.connection->state().mechanism.empty()) {
    response.error = Error::illegal_sasl_state;
    response.text = "send SaslHandshake first";
  } else {
    const Decision admitted = co_await sign_in(call.connection, std::move(request.message.bytes));
    // Clients do not retry after a failed authentication, but they do after a lost connection.
    if (!admitted && admitted.error().is_transient()) { co_return call.connection->leave(); }
    if (!admitted) {
      response.error = Error::sasl_authentication_failed;
      response.text = admitted.error().detail;
    } else if (call.caller() && call.caller()->expires_ms != 0) {
      response.lifetime_ms =
          std::max<std::int64_t>(1, static_cast<std::int64_t>(call.caller()->expires_ms - wall_clock_ms()));
    }
  }
  call.respond_to_anybody(response);
  if (response.error != Error::none) { call.connection->leave(); }
}

/// An empty frame says that it worked. There is no other way to fail than to close.
Served serve_bare_token(std::shared_ptr<Connection> connection, std::string message) {
  const Decision admitted = co_await sign_in(connection, std::move(message));
  if (admitted) {
    connection->respond(connection->expect_response(), std::string(kSizeBytes, '\0'));
  } else {
    connection->leave();
  }
}

}  // namespace weir::broker::kafka
