// Maintains one connection to one other member, for sending: dials, says hello, writes what the core sends, and dials
// again when the connection ends. Runs on the io strand.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "broker/peers/peer_port.hpp"
#include "broker/peers/peer_socket.hpp"
#include "broker/peers/proof_choice.hpp"

namespace weir::broker {

class PeerDialler : public std::enable_shared_from_this<PeerDialler> {
 public:
  PeerDialler(std::shared_ptr<PeerPort> port, Peer peer, std::shared_ptr<QueuedBytes> queued_bytes);

  void start();
  void stop();
  /// Closes the current connection. The member is dialled again.
  void end_session(const std::string& why);
  /// Ends a pause between two attempts, because the member has just shown that it is running.
  void dial_now();
  /// The member has called and proved itself. If this node speaks to it in plain, it dials again.
  void end_plain();
  /// As PeerNetwork::dial(). Without an address, this dialler ends and its port removes it.
  void dial_at(const std::vector<Endpoint>& addresses);
  /// Sends in order, except that bulk may be overtaken. Drops the messages if there is no connection.
  void send(const std::vector<OutboundMessage>& messages);

 private:
  struct QueuedFrame {
    wire::EncodedFrame frame;
    std::size_t cost = 0;
    bool is_bulk = false;
  };

  static boost::asio::awaitable<void> run(std::shared_ptr<PeerDialler> self);
  /// Runs one connection from dialling to its end. Returns why it ended.
  static boost::asio::awaitable<std::string> session(std::shared_ptr<PeerDialler> self);
  static boost::asio::awaitable<std::expected<void, std::string>> connect(std::shared_ptr<PeerDialler> self,
                                                                          std::shared_ptr<PeerSocket> socket);
  static boost::asio::awaitable<std::expected<void, std::string>> handshake(std::shared_ptr<PeerDialler> self,
                                                                            std::shared_ptr<PeerSocket> socket);
  /// Both sides prove that they are members, this one with number `which` of its proofs. The error says why not.
  /// Without a proof, nothing happens.
  static boost::asio::awaitable<std::expected<void, std::string>> prove(std::shared_ptr<PeerDialler> self,
                                                                        std::shared_ptr<PeerSocket> socket,
                                                                        tls::SharedProof proof, std::size_t which);
  /// Proves, says hello and returns the answer.
  static boost::asio::awaitable<std::expected<wire::Welcome, std::string>> greet(std::shared_ptr<PeerDialler> self,
                                                                                 std::shared_ptr<PeerSocket> socket);
  /// While a connection is plain, tries now and then on another one whether the member can prove itself, and then ends
  /// the plain one. A single handshake may have failed because the member was busy.
  static boost::asio::awaitable<void> ask_for_proof(std::shared_ptr<PeerDialler> self,
                                                    std::shared_ptr<PeerSocket> plain);
  static boost::asio::awaitable<bool> takes_proof(std::shared_ptr<PeerDialler> self, std::shared_ptr<PeerSocket> trial,
                                                  std::size_t which);
  /// Waits until the connection ends. The peer never sends on it.
  static boost::asio::awaitable<std::string> watch(std::shared_ptr<PeerSocket> socket);
  void write_next();
  /// Moves bulk for one write into the queue, unless that has some left.
  void admit_bulk();
  /// Writes what the socket takes without waiting, which is nearly always everything. Returns the rest.
  [[nodiscard]] boost::asio::const_buffer write_now(const std::vector<boost::asio::const_buffer>& buffers);
  void written(const std::shared_ptr<PeerSocket>& socket, const boost::system::error_code& code);
  /// Takes the frames that were being written out of the queue.
  void forget_written();
  void give_up(std::size_t cost);
  void drop_queue();
  /// `turn`: the attempt's place in the order of proofs.
  void log_end(std::size_t turn, const std::string& why);
  [[nodiscard]] bool is_dialling(const Endpoint& address) const;
  void take_next_address();
  [[nodiscard]] std::chrono::milliseconds next_pause();

  const std::shared_ptr<PeerPort> port_;
  Peer peer_;                        ///< with the address of the current attempt
  std::vector<Endpoint> addresses_;  ///< empty: the member is not dialled
  const raft::NodeId id_;
  const std::shared_ptr<QueuedBytes> queued_bytes_;
  boost::asio::steady_timer pause_;
  boost::asio::steady_timer plain_time_;
  std::minstd_rand jitter_;
  std::chrono::milliseconds backoff_;
  std::shared_ptr<PeerSocket> socket_;  ///< of the current session
  std::shared_ptr<PeerSocket> trial_;   ///< of ask_for_proof() while it tries, else null
  bool is_up_ = false;                  ///< the handshake is complete: frames may be queued
  ProofChoice choice_;
  /// For each address and turn: already logged, and not logged again.
  std::map<std::pair<std::string, std::size_t>, std::string> last_failures_;
  std::deque<QueuedFrame> bulk_;  ///< waits for its place in queue_
  std::deque<QueuedFrame> queue_;
  std::size_t writing_ = 0;  ///< how many frames at the front of queue_ are being written
  std::string small_write_;  ///< their bytes, if they are few. Stays as it is until they are written
};

}  // namespace weir::broker
