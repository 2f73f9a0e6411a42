// What dialler and listener, the two halves of the peer port, share: settings, executors, access to the handler, and
// the number of running tasks. Each part names the strand it belongs to.
#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/peers/handshake_limit.hpp"
#include "broker/peers/peer_links.hpp"
#include "broker/peers/peer_socket.hpp"

namespace weir::broker {

class PeerDialler;

/// An outgoing message, and the bytes that it counts for in the queue until it is written or dropped.
struct OutboundMessage {
  wire::PeerMessage message;
  std::size_t cost = 0;
};

/// Bytes passed to send() but not yet to the socket. The core adds, io subtracts. Relaxed, as it only enforces a limit.
using QueuedBytes = std::atomic<std::size_t>;

class PeerPort : public std::enable_shared_from_this<PeerPort> {
 public:
  PeerPort(PeerLinksConfig config, boost::asio::any_io_executor io, boost::asio::any_io_executor core, const Log& log,
           AfterTurn after_turn);

  const PeerLinksConfig config;
  const boost::asio::any_io_executor io;
  const boost::asio::any_io_executor core;
  const Log& log;

  // --- core strand
  const AfterTurn after_turn;
  struct Outlet {
    std::string name;
    std::shared_ptr<PeerDialler> dialler;
    std::shared_ptr<QueuedBytes> queued_bytes;
    bool up = false;               ///< the handshake is complete, as far as the core knows
    std::uint64_t boot_nonce = 0;  ///< of the peer process that answered
    std::string address = {};      ///< at which it answered
    Channel channel = Channel::plain;
    std::string why_down = {};  ///< why the latest attempts to dial it failed; empty: none did since it was up
    std::vector<OutboundMessage> outbox;
    /// Set once its dialler was told to end: where a new one is to dial afterwards, if anywhere.
    std::optional<std::vector<Endpoint>> next_addresses = {};
  };
  PeerHandler* handler = nullptr;  ///< null before start and after stop
  std::map<raft::NodeId, Outlet> outlets;
  struct Caller {
    std::size_t connections = 0;  ///< that it dialled; never 0
    std::size_t plain = 0;        ///< of them
    wire::Hello latest;
  };
  std::map<raft::NodeId, Caller> callers;  ///< includes callers that are not members
  bool flush_is_due = false;
  bool has_proof = false;

  /// Its dialler has yet to be started.
  void add_outlet(const Peer& peer);
  /// As PeerNetwork::dial().
  void dial(const std::string& name, std::vector<Endpoint> addresses);
  /// The dialler of `peer` has ended, and makes no further call.
  void remove_outlet(raft::NodeId peer);
  /// Passes everything sent in this turn of the core to the diallers, together.
  void flush_after_turn();
  /// Judges a node that dialled this one, and returns the answer to send. nullopt: this node is stopping.
  [[nodiscard]] std::optional<wire::Welcome> admit_caller(const wire::Hello& caller, Channel channel);
  /// Judges the node that this one dialled. On success, messages may be sent to it.
  [[nodiscard]] std::expected<void, std::string> admit_callee(raft::NodeId peer, const wire::Hello& callee,
                                                              const Endpoint& address, Channel channel);
  /// The node that this one dialled refused it.
  void refused_by(raft::NodeId peer, const wire::Welcome& answer) const;
  void lose_callee(raft::NodeId peer);
  /// An attempt to dial `peer` has failed.
  void miss_callee(raft::NodeId peer, std::string why);
  /// Ends a connection from a peer. If it was the last, and this node has none to the peer, the peer is down.
  void lose_caller(raft::NodeId peer, Channel channel);
  /// See PeerLinks.
  [[nodiscard]] std::vector<std::string> plain_peers() const;
  [[nodiscard]] std::vector<Unreached> unreached() const;

  // --- io strand
  bool stopping = false;
  tls::SharedProof proof;
  HandshakeLimit handshakes;  ///< of those who call
  /// Runs `task` to its end, logs an exception that escapes it, and counts it as running until then.
  void spawn(boost::asio::awaitable<void> task, std::string name);
  /// Calls `idle` on the core strand when no task is running any more.
  void when_idle(std::move_only_function<void()> idle);

 private:
  void flush();
  void task_ended();

  std::size_t tasks_ = 0;
  std::move_only_function<void()> idle_;
};

/// Forwarded writes and pieces of packs: they can fill a queue, and nothing depends on their order among the others.
[[nodiscard]] bool is_bulk(const wire::PeerMessage& message);

/// The approximate size of a message in the outbound queue, in bytes.
[[nodiscard]] std::size_t outbound_cost(const wire::PeerMessage& message);

}  // namespace weir::broker
