#include "broker/app/key_fetch.hpp"

#include <chrono>
#include <utility>

#include "tls/outgoing/client.hpp"

namespace weir::broker {
namespace {

/// For the whole exchange.
constexpr std::chrono::seconds kKeyFetchTimeout{5};

}  // namespace

std::expected<std::string, std::string> fetch_document(const KeyServer& server, const std::stop_token& stop) {
  auto proxy = outgoing::read_proxy(server.proxy);
  if (!proxy) { return std::unexpected("jwt.keys_proxy " + proxy.error().text); }
  tls::SharedContext trust;
  if (server.address.scheme == Scheme::https) { trust = server.trust ? server.trust : tls::client_context({}).value(); }
  const Endpoint& endpoint = server.address.endpoint;
  outgoing::Client client({.address = {endpoint.host, endpoint.port},
                           .authority = server.authority,
                           .trust = std::move(trust),
                           .proxy = *std::move(proxy)},
                          0);
  outgoing::Timer timer({.total = kKeyFetchTimeout}, stop);
  const auto failed = [&timer](const outgoing::Error& error) {
    const bool is_late = error.fault == outgoing::Fault::exchange && timer.is_over();
    return std::unexpected(is_late ? timer.why_over() : error.text);
  };
  auto response =
      client.send({.method = "GET",
                   .target = server.target,
                   .headers = {{"Accept", "application/jwk-set+json, application/json"}, {"Connection", "close"}}},
                  timer);
  if (!response) { return failed(response.error()); }
  if (const unsigned status = response->head().status; status != 200) {
    return std::unexpected("the response has the status " + std::to_string(status) + ", not 200");
  }
  auto body = response->read_all(kJwtKeysBytesMax);
  if (!body) { return failed(body.error()); }
  return *std::move(body);
}

}  // namespace weir::broker
