// The port at which the console's pages reach the playground (docs/playground.md): HTTP with JSON, on loopback, and
// only for pages of this cluster's nodes. Runs on the thread of its io_context, and outlives its last run.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

/// What a page must show. Browsers do not let pages choose their Host and Origin, and only pages of a node are told the
/// secret.
struct PortRules {
  std::uint16_t port = 0;
  std::string secret;
  std::vector<std::string> origins;  ///< such as "http://127.0.0.1:7400"
};

struct PortVisitor {
  std::string host;
  std::string origin;
  std::string authorization;  ///< "Bearer SECRET"
};

/// Whether a request comes from a page of a node. Enough for a preflight request, which shows no secret.
[[nodiscard]] bool is_own_page(const PortRules& rules, const PortVisitor& visitor);
[[nodiscard]] bool knows_secret(const PortRules& rules, const PortVisitor& visitor);

class PlaygroundPort {
 public:
  struct Answer {
    unsigned status = 200;
    std::string body;  ///< JSON
  };
  using Reply = std::function<void(const Answer& answer)>;
  struct Hooks {
    /// POST /orders: calls `reply` once, on this thread.
    std::function<void(const std::string& body, const Reply& reply)> order;
    /// Another number of pages watches than before.
    std::function<void(std::size_t pages)> watched;
  };

  PlaygroundPort(boost::asio::io_context& io, PortRules rules, Hooks hooks);
  ~PlaygroundPort();
  PlaygroundPort(const PlaygroundPort&) = delete;
  PlaygroundPort& operator=(const PlaygroundPort&) = delete;

  /// Begins to serve, at a free port if that of the rules is 0. The error names the port that is taken.
  [[nodiscard]] std::expected<void, std::string> listen();
  [[nodiscard]] std::uint16_t port() const { return rules_.port; }
  /// Sends whole lines to all pages that watch: GET /watch.
  void tell(const std::string& lines);
  /// Ends everything.
  void close();

 private:
  class Session;
  void accept();
  void add(const std::shared_ptr<Session>& session);
  void remove(const std::shared_ptr<Session>& session);

  PortRules rules_;
  const Hooks hooks_;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer pause_;
  std::vector<std::shared_ptr<Session>> watching_;
};

}  // namespace weir::cli
