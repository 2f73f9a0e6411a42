#include "bench/link.hpp"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <utility>

namespace weir::bench {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

/// The input buffer begins small, as there may be 20,000. It grows to the larger size while reads fill it, and beyond
/// that for a larger message.
constexpr std::size_t kFirstReadBytes = std::size_t{16} << 10U;
constexpr std::size_t kReadBytes = std::size_t{256} << 10U;

}  // namespace

Link::Link(asio::io_context& io, Handlers handlers)
    : stream_(asio::ip::tcp::socket(io)), handlers_(std::move(handlers)), in_(kFirstReadBytes) {}

void Link::connect(const client::Endpoint& server, const client::Trust& trust) {
  error_code unresolved;
  asio::ip::tcp::resolver resolver(stream_.get_executor());
  const auto addresses = resolver.resolve(server.host, std::to_string(server.port), unresolved);
  if (unresolved) { return end(unresolved.message()); }
  // Asio's connect reports a socket that cannot be opened as "Operation canceled".
  error_code unopened;
  stream_.socket().open(addresses.begin()->endpoint().protocol(), unopened);
  if (unopened == asio::error::no_descriptors) { return end(unopened.message() + "; raise the limit with ulimit -n"); }
  asio::async_connect(stream_.socket(), addresses,
                      [self = shared_from_this(), server, trust](error_code error, const asio::ip::tcp::endpoint&) {
                        if (self->closed_) { return; }
                        if (!error) { self->stream_.socket().set_option(asio::ip::tcp::no_delay(true), error); }
                        if (error) {
                          self->end(error.message());
                        } else if (server.is_tls) {
                          self->encrypt(server.host, trust);
                        } else {
                          self->start();
                        }
                      });
}

void Link::encrypt(const std::string& host, const client::Trust& trust) {
  const auto context = trust.context();
  if (!context) { return end(context.error()); }
  stream_.encrypt_as_client(**context, host);
  stream_.async_handshake([self = shared_from_this()](error_code error) {
    if (error) { return self->end(error.message()); }
    self->start();
  });
}

void Link::start() {
  if (closed_) { return; }
  is_open_ = true;
  handlers_.on_open();
  flush();
  read();
}

void Link::flush() {
  if (closed_ || !is_open_ || out_.empty() || !under_way_.empty()) { return; }
  std::swap(out_, under_way_);
  asio::async_write(stream_, asio::buffer(under_way_), [self = shared_from_this()](error_code error, std::size_t) {
    self->under_way_.clear();
    if (error) { return self->end(error.message()); }
    self->flush();
  });
}

void Link::read() {
  if (closed_) { return; }
  if (end_ == in_.size() && in_.size() < kReadBytes) { in_.resize(kReadBytes); }
  if (begin_ > 0) {
    std::copy(in_.begin() + static_cast<std::ptrdiff_t>(begin_), in_.begin() + static_cast<std::ptrdiff_t>(end_),
              in_.begin());
    end_ -= std::exchange(begin_, 0);
  }
  if (end_ == in_.size()) { in_.resize(2 * in_.size()); }
  stream_.async_read_some(asio::buffer(in_.data() + end_, in_.size() - end_),
                          [self = shared_from_this()](error_code error, std::size_t n) {
                            if (error) { return self->end(error.message()); }
                            self->received(n);
                          });
}

void Link::received(std::size_t count) {
  if (closed_) { return; }
  end_ += count;
  const auto taken = handlers_.on_bytes({in_.data() + begin_, end_ - begin_});
  if (!taken) { return end(taken.error()); }
  begin_ += *taken;
  flush();
  read();
}

void Link::end(const std::string& why) {
  if (closed_) { return; }
  close();
  handlers_.on_end(why);
}

void Link::close() {
  closed_ = true;
  error_code ignored;  // the connection is closed either way
  stream_.socket().close(ignored);
}

}  // namespace weir::bench
