#include "clients/dev/playground/port.hpp"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <utility>

#include "values/secret.hpp"

namespace weir::cli {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::uint64_t kOrderBytesMax = std::uint64_t{64} << 10U;
constexpr std::chrono::seconds kOrderTimeout{10};
/// What waits for a page that does not read. It has to begin again then.
constexpr std::size_t kWatchBytesMax = std::size_t{4} << 20U;
/// After a page that could not be accepted, such as for lack of descriptors.
constexpr std::chrono::milliseconds kAcceptPause{100};

PlaygroundPort::Answer refusal(unsigned status, std::string_view detail) {
  return {.status = status, .body = "{\"detail\":\"" + std::string(detail) + "\"}\n"};
}

}  // namespace

bool is_own_page(const PortRules& rules, const PortVisitor& visitor) {
  const std::string port = ":" + std::to_string(rules.port);
  const bool is_host = visitor.host == "127.0.0.1" + port || visitor.host == "localhost" + port;
  return is_host && std::ranges::find(rules.origins, visitor.origin) != rules.origins.end();
}

bool knows_secret(const PortRules& rules, const PortVisitor& visitor) {
  return !rules.secret.empty() && values::is_same_secret(visitor.authorization, "Bearer " + rules.secret);
}

/// One request, and what is told to a page that watches. Keeps itself alive while it waits for anything.
class PlaygroundPort::Session : public std::enable_shared_from_this<Session> {
 public:
  Session(tcp::socket socket, PlaygroundPort& port) : port_(port), stream_(std::move(socket)) {
    parser_.body_limit(kOrderBytesMax);
  }

  void start() {
    stream_.expires_after(kOrderTimeout);
    http::async_read(stream_, buffer_, parser_, [self = shared_from_this()](const error_code& error, std::size_t) {
      if (!error) { self->serve(); }
    });
  }

  void tell(const std::string& lines) {
    waiting_ += lines;
    if (waiting_.size() > kWatchBytesMax) { return stream_.close(); }
    write_next();
  }

  void close() { stream_.close(); }

 private:
  [[nodiscard]] std::string field(http::field name) const { return std::string(parser_.get()[name]); }

  void serve() {
    const PortVisitor visitor{.host = field(http::field::host),
                              .origin = field(http::field::origin),
                              .authorization = field(http::field::authorization)};
    if (!is_own_page(port_.rules_, visitor)) {
      return answer(refusal(403, "only the console's pages of this 'weir dev' may use this port"));
    }
    origin_ = visitor.origin;
    const http::verb method = parser_.get().method();
    if (method == http::verb::options) { return answer({.status = 204, .body = {}}); }
    if (!knows_secret(port_.rules_, visitor)) {
      return answer(refusal(401, "show the secret of /ui/playground.json; it changes with each start of 'weir dev'"));
    }
    const std::string target(parser_.get().target());
    if (method == http::verb::get && target == "/watch") { return watch(); }
    if (method != http::verb::post || target != "/orders") {
      return answer(refusal(404, "there are only GET /watch and POST /orders"));
    }
    stream_.expires_never();
    port_.hooks_.order(parser_.get().body(), [self = shared_from_this()](const Answer& said) { self->answer(said); });
  }

  void answer(const Answer& said) {
    const auto response = std::make_shared<http::response<http::string_body>>();
    response->result(said.status);
    response->set(http::field::cache_control, "no-store");
    if (!said.body.empty()) { response->set(http::field::content_type, "application/json"); }
    if (!origin_.empty()) {
      response->set(http::field::access_control_allow_origin, origin_);
      response->set(http::field::access_control_allow_methods, "GET, POST");
      response->set(http::field::access_control_allow_headers, "Authorization, Content-Type");
      response->set(http::field::access_control_max_age, "600");
      response->set(http::field::vary, "Origin");
    }
    response->keep_alive(false);
    response->body() = said.body;
    response->prepare_payload();
    stream_.expires_after(kOrderTimeout);
    http::async_write(stream_, *response, [self = shared_from_this(), response](const error_code&, std::size_t) {
      error_code ignored;  // the page may have gone
      self->stream_.socket().shutdown(tcp::socket::shutdown_both, ignored);
    });
  }

  void watch() {
    stream_.expires_never();
    waiting_ =
        "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\nCache-Control: no-store\r\nConnection: close\r\n"
        "Vary: Origin\r\nAccess-Control-Allow-Origin: " +
        origin_ + "\r\n\r\n";
    write_next();
    port_.add(shared_from_this());
    // The page sends nothing more, so this ends when it goes.
    stream_.async_read_some(asio::buffer(&byte_, 1), [self = shared_from_this()](const error_code&, std::size_t) {
      self->stream_.close();
      self->port_.remove(self);
    });
  }

  void write_next() {
    if (is_writing_ || waiting_.empty()) { return; }
    is_writing_ = true;
    writing_ = std::exchange(waiting_, {});
    asio::async_write(stream_, asio::buffer(writing_),
                      [self = shared_from_this()](const error_code& error, std::size_t) {
                        self->is_writing_ = false;
                        if (!error) { self->write_next(); }
                      });
  }

  PlaygroundPort& port_;
  beast::tcp_stream stream_;
  beast::flat_buffer buffer_;
  http::request_parser<http::string_body> parser_;
  std::string origin_;  ///< empty until the request is known to be of an own page
  std::string waiting_;
  std::string writing_;
  bool is_writing_ = false;
  char byte_ = 0;
};

PlaygroundPort::PlaygroundPort(asio::io_context& io, PortRules rules, Hooks hooks)
    : rules_(std::move(rules)), hooks_(std::move(hooks)), acceptor_(io), pause_(io) {}

PlaygroundPort::~PlaygroundPort() = default;

std::expected<void, std::string> PlaygroundPort::listen() {
  error_code error;
  acceptor_.open(tcp::v4(), error);
  if (!error) { acceptor_.set_option(tcp::acceptor::reuse_address(true), error); }
  if (!error) { acceptor_.bind({asio::ip::address_v4::loopback(), rules_.port}, error); }
  if (!error) { acceptor_.listen(asio::socket_base::max_listen_connections, error); }
  if (error) {
    return std::unexpected("port " + std::to_string(rules_.port) + " of 127.0.0.1 cannot be used: " + error.message());
  }
  rules_.port = acceptor_.local_endpoint(error).port();
  accept();
  return {};
}

void PlaygroundPort::accept() {
  acceptor_.async_accept([this](const error_code& error, tcp::socket socket) {
    if (error == asio::error::operation_aborted) { return; }
    if (!error) {
      std::make_shared<Session>(std::move(socket), *this)->start();
      return accept();
    }
    pause_.expires_after(kAcceptPause);
    pause_.async_wait([this](const error_code& stopped) {
      if (!stopped) { accept(); }
    });
  });
}

void PlaygroundPort::tell(const std::string& lines) {
  for (const auto& session : watching_) { session->tell(lines); }
}

void PlaygroundPort::close() {
  error_code ignored;  // nobody is accepted any more, in any case
  acceptor_.close(ignored);
  pause_.cancel();
  for (const auto& session : std::exchange(watching_, {})) { session->close(); }
}

void PlaygroundPort::add(const std::shared_ptr<Session>& session) {
  watching_.push_back(session);
  hooks_.watched(watching_.size());
}

void PlaygroundPort::remove(const std::shared_ptr<Session>& session) {
  std::erase(watching_, session);
  hooks_.watched(watching_.size());
}

}  // namespace weir::cli
