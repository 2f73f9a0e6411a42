#include "broker/app/key_fetch.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <chrono>
#include <exception>
#include <optional>
#include <utility>

#include "tls/stream.hpp"

namespace weir::broker {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;

using KeyResponse = beast::http::response<beast::http::string_body>;

/// For the whole exchange. Only a lookup of the name can take longer, as long as the system's resolver allows.
constexpr std::chrono::seconds kKeyFetchTimeout{5};
/// Providers send long cookies and security policies.
constexpr std::uint32_t kKeyHeaderBytesMax = 32U << 10U;

asio::awaitable<KeyResponse> request_key_set(KeyServer server) {
  const auto executor = co_await asio::this_coro::executor;
  const Endpoint& endpoint = server.address.endpoint;
  const std::string port = std::to_string(endpoint.port);
  asio::ip::tcp::resolver resolver(executor);
  const auto addresses = co_await resolver.async_resolve(endpoint.host, port, asio::use_awaitable);
  tls::Stream stream{asio::ip::tcp::socket(executor)};
  co_await asio::async_connect(stream.socket(), addresses, asio::use_awaitable);
  if (server.address.scheme == Scheme::https) {
    if (!server.trust) { server.trust = tls::client_context({}).value(); }
    stream.encrypt_as_client(*server.trust, endpoint.host);
    co_await stream.async_handshake(asio::use_awaitable);
  }
  beast::http::request<beast::http::empty_body> request(beast::http::verb::get, server.target, 11);
  request.set("host", server.authority);
  request.set("accept", "application/jwk-set+json, application/json");
  request.set("user-agent", "weir");
  request.set("connection", "close");
  co_await beast::http::async_write(stream, request, asio::use_awaitable);
  beast::flat_buffer buffer(kJwtKeysBytesMax);
  beast::http::response_parser<beast::http::string_body> parser;
  parser.header_limit(kKeyHeaderBytesMax);
  parser.body_limit(kJwtKeysBytesMax);
  co_await beast::http::async_read(stream, buffer, parser, asio::use_awaitable);
  co_return parser.release();
}

std::expected<KeyResponse, std::string> key_response(const KeyServer& server, const std::stop_token& stop) {
  std::optional<KeyResponse> response;
  std::exception_ptr failure;
  try {
    // Destroying the context closes the connection of an exchange that has not ended.
    asio::io_context context;
    const std::stop_callback on_stop(stop, [&context] { context.stop(); });
    asio::co_spawn(context, request_key_set(server), [&](std::exception_ptr thrown, KeyResponse received) {
      failure = std::move(thrown);
      response = std::move(received);
    });
    context.run_for(kKeyFetchTimeout);
    if (failure) { std::rethrow_exception(failure); }
  } catch (const boost::system::system_error& error) { return std::unexpected(error.code().message()); }
  if (response) { return *std::move(response); }
  return std::unexpected("no complete response within " + std::to_string(kKeyFetchTimeout.count()) + " s");
}

}  // namespace

std::expected<std::vector<JwtKey>, std::string> fetch_keys(const KeyServer& server, const std::stop_token& stop) {
  const auto response = key_response(server, stop);
  if (!response) { return std::unexpected(response.error()); }
  if (response->result() != beast::http::status::ok) {
    return std::unexpected("the response has the status " + std::to_string(response->result_int()) + ", not 200");
  }
  return JwtKey::published_keys(response->body());
}

}  // namespace weir::broker
