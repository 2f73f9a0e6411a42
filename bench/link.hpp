// One socket of a bench, with bytes that wait to be sent and bytes that have arrived. Everything that is appended
// within one turn leaves in one write. One thread; the io_context outlives it. It is held by a shared_ptr, as its
// operations keep it alive after it was closed.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/endpoint.hpp"
#include "clients/cpp/trust.hpp"
#include "tls/stream.hpp"

namespace weir::bench {

class Link : public std::enable_shared_from_this<Link> {
 public:
  /// None is called after close().
  struct Handlers {
    std::function<void()> on_open;
    /// Takes bytes off the front. Returns how many, or why the connection must end.
    std::function<std::expected<std::size_t, std::string>(std::string_view)> on_bytes;
    std::function<void(const std::string& why)> on_end;
  };

  Link(boost::asio::io_context& io, Handlers handlers);

  /// Blocks only to resolve a name. If the server is reached over TLS, `trust` says who vouches for it, and nothing is
  /// sent before it has proved its name.
  void connect(const client::Endpoint& server, const client::Trust& trust);
  /// The output buffer. The next flush() sends what was appended.
  [[nodiscard]] std::string& out() { return out_; }
  void flush();
  void close();

 private:
  void encrypt(const std::string& host, const client::Trust& trust);
  void start();
  void read();
  void received(std::size_t count);
  void end(const std::string& why);

  tls::Stream stream_;
  bool is_open_ = false;  // bytes can be sent
  Handlers handlers_;
  std::string out_;
  std::string under_way_;
  std::vector<char> in_;
  std::size_t begin_ = 0;  // in_[begin_, end_) has arrived and is not taken
  std::size_t end_ = 0;
  bool closed_ = false;
};

}  // namespace weir::bench
