// Accepts members' connections and receives what they send. Runs on the io strand; call listen() before that runs.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/peers/peer_port.hpp"
#include "broker/peers/peer_socket.hpp"
#include "broker/runtime/log_rate.hpp"

namespace weir::broker {

class PeerListener : public std::enable_shared_from_this<PeerListener> {
 public:
  explicit PeerListener(std::shared_ptr<PeerPort> port);

  [[nodiscard]] std::expected<void, std::string> listen();
  [[nodiscard]] std::uint16_t port() const;
  void start();
  void stop();
  /// Closes the connections from `node`.
  void hang_up(raft::NodeId node, const std::string& why);

 private:
  struct Caller {
    raft::NodeId node;
    std::uint64_t incarnation = 0;
    friend auto operator<=>(const Caller&, const Caller&) = default;
  };
  struct Stranger {
    std::shared_ptr<PeerSocket> socket;
    bool is_expected = false;  ///< it calls from the address of a member
  };

  static boost::asio::awaitable<void> accept(std::shared_ptr<PeerListener> self);
  /// Makes room for another stranger.
  void turn_one_away();
  /// Serves one accepted connection from its first byte to its end.
  static boost::asio::awaitable<void> serve(std::shared_ptr<PeerListener> self, std::shared_ptr<PeerSocket> socket,
                                            std::string address);
  /// Has the caller prove that it is a member before anything that it says is read. Null: it may speak without proof.
  static boost::asio::awaitable<std::expected<tls::SharedProof, PeerFault>> prove(std::shared_ptr<PeerListener> self,
                                                                                  std::shared_ptr<PeerSocket> socket);
  /// Returns the caller's hello if it is a member.
  static boost::asio::awaitable<std::expected<wire::Hello, PeerFault>> handshake(std::shared_ptr<PeerListener> self,
                                                                                 std::shared_ptr<PeerSocket> socket);
  static boost::asio::awaitable<PeerFault> receive(std::shared_ptr<PeerListener> self,
                                                   std::shared_ptr<PeerSocket> socket, wire::Hello peer);
  /// Registers the connection. If a member connects again, its old connection is dead, whether or not this side has
  /// noticed. Another incarnation under the same name (a wiped folder, a stranger) must not displace the member.
  [[nodiscard]] bool admit(const wire::Hello& peer, const std::shared_ptr<PeerSocket>& socket);
  void hand_over(raft::NodeId peer, PeerLife life, std::vector<wire::PeerMessage> messages);
  void log_refused(const std::string& address, const PeerFault& fault);
  void log_end(const std::string& address, const std::string& peer, const PeerFault& fault);

  const std::shared_ptr<PeerPort> port_;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer pause_;
  /// Their handshakes are not complete. In the order of their arrival; at most handshakes_max.
  std::deque<Stranger> strangers_;
  std::map<Caller, std::shared_ptr<PeerSocket>> members_;  ///< at most kIncarnationsMax for each name

  // A stranger that connects a thousand times a second causes one log line a second.
  LogRate refusal_lines_{1, std::chrono::seconds(1)};
  LogRate violation_lines_;
};

}  // namespace weir::broker
