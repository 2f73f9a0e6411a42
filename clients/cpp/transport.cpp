#include "clients/cpp/transport.hpp"

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/error.hpp>
#include <string>
#include <vector>

#include "tls/tls_error.hpp"

namespace weir::client {
namespace asio = boost::asio;
namespace beast = boost::beast;
using beast::error_code;
using tcp = asio::ip::tcp;

namespace {

/// A try ends up to one such part of its silence early.
constexpr int kLooksPerSilence = 16;

/// Resolves a host name, and blocks meanwhile; an IP address is used as it is.
error_code resolve(const Endpoint& endpoint, asio::io_context& io, std::vector<tcp::endpoint>& addresses) {
  error_code error;
  const auto address = asio::ip::make_address(endpoint.host, error);
  if (!error) {
    addresses.emplace_back(address, endpoint.port);
    return error;
  }
  tcp::resolver resolver(io);
  error = {};
  for (const auto& found : resolver.resolve(endpoint.host, std::to_string(endpoint.port), error)) {
    addresses.push_back(found.endpoint());
  }
  return error;
}

/// tls_error.cpp: the reasons to refuse a certificate are negative.
bool is_refused_certificate(const error_code& error) {
  return error.category() == tls::truncated().category() && error.value() < 0;
}

}  // namespace

bool ends_in_time(asio::io_context& io, tls::Stream& stream, TimeLimit limit, const bool& done) {
  const auto silence_max = std::min(limit.silence_max, kAnySilence);
  ProgressWatch watch(Clock::duration(silence_max) / kLooksPerSilence);
  Deadline end = std::min(limit.deadline, Clock::now() + silence_max);
  io.restart();
  while (!done) {
    // Handlers that are ready run even after the deadline.
    if (io.run_one_until(std::min(end, watch.next_look())) > 0 || io.poll_one() > 0) { continue; }
    end = std::min(limit.deadline, watch.look(stream.socket().native_handle()) + silence_max);
    if (Clock::now() < end) { continue; }
    error_code ignored;  // a socket that is closed already ends the operation too
    stream.socket().close(ignored);
    io.restart();
    while (!done && io.run_one() > 0) {}
    return false;
  }
  return true;
}

error_code out_of_time() {
  return beast::error::timeout;
}

std::expected<void, TransportError> connect_to(const Endpoint& endpoint, const Trust& trust, asio::io_context& io,
                                               tls::Stream& stream, TimeLimit limit) {
  const auto failed = [&](std::string why, bool certificate_refused) {
    error_code ignored;  // the connection is not used in any case
    stream.socket().close(ignored);
    return std::unexpected(TransportError{.handover = Handover::no,
                                          .text = endpoint.text() + ": " + std::move(why),
                                          .certificate_refused = certificate_refused});
  };
  std::vector<tcp::endpoint> addresses;
  error_code error = resolve(endpoint, io, addresses);
  if (!error) {
    error = finish(io, stream, limit, [&](Finished done) { asio::async_connect(stream.socket(), addresses, done); });
  }
  if (error) { return failed(error.message(), false); }
  error_code ignored;  // a failure only makes small messages slower
  stream.socket().set_option(tcp::no_delay(true), ignored);
  if (!endpoint.is_tls) { return {}; }
  const auto context = trust.context();
  if (!context) { return failed("no server can be trusted: " + context.error(), true); }
  stream.encrypt_as_client(**context, endpoint.host);
  error = finish(io, stream, limit, [&](Finished done) { stream.async_handshake(done); });
  if (is_refused_certificate(error)) {
    const std::string cure = tls::is_another_hosts(error)
                                 ? "the certificate is not for '" + endpoint.host + "'; renew it with this address"
                                 : "--ca FILE names the authorities to trust";
    return failed(error.message() + "; " + cure, true);
  }
  if (tls::is_refusal(error) && !tls::is_alert(error)) {
    return failed(error.message() + "; if this port has no TLS, write http://" + endpoint.address() + endpoint.path,
                  false);
  }
  if (error) { return failed(error.message(), false); }
  return {};
}

}  // namespace weir::client
