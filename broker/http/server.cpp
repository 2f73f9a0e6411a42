#include "broker/http/server.hpp"

#include <boost/asio/post.hpp>
#include <utility>

#include "broker/http/api/problem.hpp"
#include "broker/http/connection/recent_calls.hpp"
#include "broker/http/routes/route.hpp"
#include "broker/http/session.hpp"
#include "broker/http/websocket/encoders.hpp"
#include "broker/runtime/web_address.hpp"
#include "values/address.hpp"

namespace weir::broker::http {

namespace {

// A proxy may put another name into Host than its clients use. So the address that the cluster shows is an own one too.
AccessRules access_rules(const HttpConfig& config, const ServiceConfig& service) {
  AccessRules rules{.origins = config.origins, .loopback_only = config.loopback_only};
  if (config.behind_proxy) { rules.encrypted_by = EncryptedBy::proxy; }
  if (service.certificates) { rules.encrypted_by = EncryptedBy::broker; }
  std::vector<std::string> addresses = config.other_addresses;
  addresses.push_back(config.advertised);
  for (const std::string& address : addresses) {
    if (const auto parsed = parse_web_address(address)) { rules.own_names.push_back(parsed->endpoint.host); }
  }
  if (config.advertised.empty()) { return rules; }
  if (auto own = values::parse_origin(web_url(config.advertised))) { rules.advertised = *std::move(own); }
  return rules;
}

std::string refusal_text(const Failure& failure) {
  const Response response = to_response(failure);
  return head_text(response, BodyFraming::length, After::close, Request{}) + response.body;
}

}  // namespace

HttpServer::HttpServer(HttpConfig config, Service& service) : config_(std::move(config)), service_(service) {
  std::vector<std::string_view> names;
  for (const Route& route : route_table()) { names.push_back(route.name); }
  const auto metrics = std::make_shared<HttpMetrics>(names);
  const auto calls = std::make_shared<RecentCalls>();
  const AccessRules access = access_rules(config_, service_.threads().front()->server().config);
  while (threads_.size() < service_.threads().size()) {
    threads_.push_back(std::make_shared<HttpThread>(config_, access, metrics, calls));
  }
}

std::expected<void, std::string> HttpServer::start() {
  std::vector<std::shared_ptr<Encoders>> encoders;
  for (const auto& thread : service_.threads()) {
    const auto& own = encoders.emplace_back(std::make_shared<Encoders>(thread->server_ptr()));
    boost::asio::post(thread->net(), [thread, own] { thread->on_tick([own] { own->forget(); }); });
  }
  auto serve = [threads = threads_, encoders](boost::asio::ip::tcp::socket socket,
                                              std::shared_ptr<ClientSession> session) {
    const std::size_t number = session->thread()->number();
    start_session(std::make_shared<Connection>(std::move(socket), std::move(session), threads[number]),
                  encoders[number]);
  };
  auto port = service_.listen({.name = "http",
                               .address = config_.address,
                               .number = config_.port,
                               .serve = std::move(serve),
                               .refusal_text = refusal_text});
  if (!port) { return std::unexpected(std::move(port.error())); }
  port_ = *port;
  return {};
}

void HttpServer::set_origins(const std::vector<std::string>& origins) {
  for (const auto& thread : service_.threads()) {
    boost::asio::post(thread->net(), [own = threads_[thread->number()], origins] { own->set_origins(origins); });
  }
}

}  // namespace weir::broker::http
