#include "clients/cpp/http.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/error.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/error.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <optional>
#include <random>

#include "clients/cpp/process_local.hpp"
#include "clients/cpp/transport.hpp"
#include "values/typed.hpp"

namespace weir::client {
namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using beast::error_code;
using tcp = asio::ip::tcp;

HttpRequest json_request(std::string method, std::string target, std::string body) {
  HttpRequest request{std::move(method), std::move(target), {{"Accept", "application/json"}}, std::move(body)};
  if (!request.body.empty()) { request.headers.emplace_back("Content-Type", "application/json"); }
  return request;
}

std::string_view HttpResponse::header(std::string_view name) const {
  const auto found = std::ranges::find_if(headers, [&](const auto& one) {
    return beast::iequals(beast::string_view(one.first.data(), one.first.size()),
                          beast::string_view(name.data(), name.size()));
  });
  return found == headers.end() ? std::string_view{} : std::string_view(found->second);
}

std::string authorization(std::string_view token) {
  const std::string_view text = values::trim(token);
  std::size_t size = 0;
  while (size < text.size() && text[size] > ' ' && text[size] <= '~') { ++size; }
  return size == 0 ? std::string{} : "Bearer " + std::string(text.substr(0, size));
}

std::string random_id() {
  std::random_device random;
  return std::to_string(std::uniform_int_distribution<std::uint64_t>()(random));
}

struct HttpConnection::Impl {
  Impl(Endpoint to, std::string_view token, Trust whom)
      : endpoint(std::move(to)), access(authorization(token)), trust(std::move(whom)) {}
  ~Impl() { close(); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  template <class Start>
  error_code finish(TimeLimit limit, Start start) {
    return client::finish(io, stream, limit, std::move(start));
  }

  /// False if the connection is closed or has unread bytes: between requests the server has nothing to say.
  bool usable() {
    if (!connected || buffer.size() != 0) { return false; }
    char byte = 0;
    if (stream.is_encrypted()) {
      // What has arrived may be TLS's own, such as a ticket. That is taken here and does not count.
      error_code state;
      stream.read_now(asio::buffer(&byte, 1), state);
      return state == asio::error::would_block;
    }
    const auto got = ::recv(stream.socket().native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    return got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK);
  }

  void close() {
    // Without a goodbye, the server would take the end for a cut connection. Closing alone would not end it
    // while a child of this process has the socket too.
    if (connected) { stream.end_sending(); }
    connected = false;
    buffer.clear();
    error_code ignored;  // the connection is not used again in any case
    stream.socket().close(ignored);
  }

  std::string next_request_id() { return id_prefix + std::to_string(++request_count); }

  /// True, and the connection is closed, if `echoed` is the id of another request than the one with `id`.
  bool is_crossed(std::string_view echoed, std::string_view id) {
    if (echoed.empty() || echoed == id) { return false; }
    close();
    return true;
  }
  [[nodiscard]] std::unexpected<TransportError> crossed() const {
    return std::unexpected(
        TransportError{Handover::maybe, endpoint.text() + ": the response belongs to another request"});
  }

  Creator creator;
  std::string id_prefix = random_id() + '-';
  std::uint64_t request_count = 0;
  Endpoint endpoint;
  std::string access;  // the value of Authorization; empty: none is sent
  std::string cluster_id;
  Trust trust;
  asio::io_context io{1};
  tls::Stream stream{tcp::socket(io)};
  beast::flat_buffer buffer;
  bool connected = false;
};

void HttpConnection::Delete::operator()(Impl* impl) const {
  delete_if_own(impl);
}

HttpConnection::HttpConnection(Endpoint endpoint, std::string_view token, Trust trust)
    : impl_(new Impl(std::move(endpoint), token, std::move(trust))) {}
HttpConnection::~HttpConnection() = default;
HttpConnection::HttpConnection(HttpConnection&&) noexcept = default;
HttpConnection& HttpConnection::operator=(HttpConnection&&) noexcept = default;

const Endpoint& HttpConnection::endpoint() const {
  return impl_->endpoint;
}

void HttpConnection::set_token(std::string_view token) {
  impl_->access = authorization(token);
}

void HttpConnection::set_cluster(std::string_view cluster_id) {
  impl_->cluster_id = cluster_id;
}

std::expected<void, TransportError> HttpConnection::open(Deadline deadline, std::chrono::milliseconds silence_max) {
  if (impl_->creator.is_another_process()) {
    HttpConnection own(impl_->endpoint, {}, impl_->trust);
    own.impl_->access = impl_->access;
    own.impl_->cluster_id = impl_->cluster_id;
    *this = std::move(own);
  }
  if (impl_->usable()) { return {}; }
  impl_->close();
  auto opened = connect_to(impl_->endpoint, impl_->trust, impl_->io, impl_->stream, {deadline, silence_max});
  impl_->connected = opened.has_value();
  return opened;
}

namespace {

http::request<http::string_body> to_beast(const HttpRequest& request, const Endpoint& endpoint,
                                          const std::string& access, const std::string& cluster_id,
                                          const std::string& id) {
  http::request<http::string_body> out;
  out.version(11);
  out.method_string(request.method);
  out.target(endpoint.path + request.target);
  out.set(http::field::user_agent, "weir-client");
  for (const auto& [name, value] : request.headers) { out.insert(name, value); }
  if (out.count(http::field::host) == 0) { out.set(http::field::host, endpoint.address()); }
  if (!access.empty()) { out.set(http::field::authorization, access); }
  if (!cluster_id.empty()) { out.set(kClusterHeader, cluster_id); }
  out.set(kRequestIdHeader, id);
  out.body() = request.body;
  out.prepare_payload();
  return out;
}

/// Beast's default of 8 KiB is less than some web servers send.
constexpr std::uint32_t kResponseHeadBytesMax = 60U << 10U;
/// The size of one read: large, because a backup goes from here to a disk.
constexpr std::size_t kDownloadBytes = std::size_t{256} << 10U;

}  // namespace

std::expected<HttpResponse, TransportError> HttpConnection::exchange(const HttpRequest& request, Deadline deadline,
                                                                     std::chrono::milliseconds silence_max) {
  if (auto opened = open(deadline, silence_max); !opened) { return std::unexpected(std::move(opened.error())); }
  const std::string id = impl_->next_request_id();
  const auto outgoing = to_beast(request, impl_->endpoint, impl_->access, impl_->cluster_id, id);
  const auto written =
      impl_->finish({deadline, silence_max}, [&](Finished done) { http::async_write(impl_->stream, outgoing, done); });
  // A broker that refuses early (too large) answers and closes while the body is still being sent: read its answer.
  if (written == beast::error::timeout) {
    impl_->close();
    return std::unexpected(TransportError{Handover::no, impl_->endpoint.text() + ": " + written.message()});
  }
  std::optional<http::response_parser<http::string_body>> parser;
  error_code read;
  // RFC 9110 §15.2: interim responses may precede the final one.
  do {
    parser.emplace();
    parser->header_limit(kResponseHeadBytesMax);
    parser->body_limit(kAnswerBytesMax);
    read = impl_->finish({deadline, silence_max},
                         [&](Finished done) { http::async_read(impl_->stream, impl_->buffer, *parser, done); });
    if (!read && parser->get().result_int() < 200 && Clock::now() >= deadline) { read = out_of_time(); }
  } while (!read && parser->get().result_int() < 200);
  if (read) {
    impl_->close();
    const auto& error = written ? written : read;
    return std::unexpected(
        TransportError{written ? Handover::no : Handover::maybe, impl_->endpoint.text() + ": " + error.message()});
  }
  if (written || !parser->get().keep_alive()) { impl_->close(); }
  HttpResponse response = response_of(parser->get(), std::move(parser->get().body()));
  if (impl_->is_crossed(response.header(kRequestIdHeader), id)) { return impl_->crossed(); }
  return response;
}

std::expected<HttpResponse, TransportError> HttpConnection::download(const HttpRequest& request,
                                                                     std::chrono::milliseconds silence_max,
                                                                     const BodySink& sink) {
  const auto failed = [this](const error_code& error) {
    impl_->close();
    return std::unexpected(TransportError{Handover::maybe, impl_->endpoint.text() + ": " + error.message()});
  };
  if (auto opened = open(Clock::now() + silence_max); !opened) { return std::unexpected(std::move(opened.error())); }
  const std::string id = impl_->next_request_id();
  const auto outgoing = to_beast(request, impl_->endpoint, impl_->access, impl_->cluster_id, id);
  if (const auto error = impl_->finish({Deadline::max(), silence_max},
                                       [&](Finished done) { http::async_write(impl_->stream, outgoing, done); })) {
    return failed(error);
  }
  http::response_parser<http::buffer_body> parser;
  parser.body_limit(boost::none);
  if (const auto error = impl_->finish({Deadline::max(), silence_max}, [&](Finished done) {
        http::async_read_header(impl_->stream, impl_->buffer, parser, done);
      })) {
    return failed(error);
  }
  HttpResponse answer = response_of(parser.get(), {});
  if (impl_->is_crossed(answer.header(kRequestIdHeader), id)) { return impl_->crossed(); }
  std::string buffer(kDownloadBytes, '\0');
  while (!parser.is_done()) {
    parser.get().body() = {.data = buffer.data(), .size = buffer.size(), .more = true};
    const auto error = impl_->finish({Deadline::max(), silence_max}, [&](Finished done) {
      http::async_read_some(impl_->stream, impl_->buffer, parser, done);
    });
    if (error && error != http::error::need_buffer) { return failed(error); }
    const std::string_view bytes(buffer.data(), buffer.size() - parser.get().body().size);
    if (answer.status != 200 && answer.body.size() + bytes.size() <= kAnswerBytesMax) { answer.body += bytes; }
    if (answer.status == 200 && !bytes.empty() && !sink(bytes)) { break; }
  }
  impl_->close();
  return answer;
}

}  // namespace weir::client
