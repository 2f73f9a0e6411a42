// The network between simulated nodes. As in broker/peer_links, every node dials every other and sends only on the
// connection that it dialled. A handshake comes first. A connection keeps messages in order, and loses those under way
// when it breaks. Raft messages fare worse than over TCP: some are lost, repeated or reordered. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/ports/ports.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"
#include "wire/peer_message.hpp"

namespace weir::sim {

/// What one direction between two nodes is like, for good.
struct LinkShape {
  std::uint64_t delay_us = 0;
  std::uint64_t bytes_per_s = 0;  ///< 0 = no limit
  bool swallows = false;          ///< nothing arrives, and the connection stays up
};

class SimNetwork {
 public:
  SimNetwork(World& world, Dice dice);

  /// What it has drawn, like text_of_settings().
  [[nodiscard]] std::string text() const;

  void started(std::size_t node);
  /// As broker::PeerNetwork::dial(). A handshake fails if another node has the address.
  void dial_at(std::size_t from, const std::string& name, const std::vector<std::string>& addresses);
  [[nodiscard]] bool dials(std::size_t from, std::size_t to) const;
  /// `node` closes its connections to and from `peer`.
  void disconnect(std::size_t node, raft::NodeId peer);
  /// The connections of both directions work.
  [[nodiscard]] bool are_connected(std::size_t one, std::size_t other) const;
  /// Called when a process has ended; its peers notice sooner or later.
  void stopped(std::size_t node);
  /// From now on, nothing gets from `from` to `to`. Connections that need this direction break after a while.
  void cut(std::size_t from, std::size_t to);
  void heal(std::size_t from, std::size_t to);
  void heal_all();
  /// Ends losses, duplicates and spikes of latency.
  void calm_down() { calm_ = true; }
  /// For tests: loses this many of a thousand Raft messages even in a calm network, and adds this delay to all messages
  /// from and to `node`.
  void lose(std::uint32_t per_mille) { always_lost_per_mille_ = per_mille; }
  void slow_down(std::size_t node, std::uint64_t us) { slow_us_[node] = us; }
  /// Takes the place of the drawn delays.
  [[nodiscard]] LinkShape& shape(std::size_t from, std::size_t to) { return wires_[{from, to}].shape; }
  /// The size of all frames that carried entries or a snapshot to this node, over links with a shape.
  [[nodiscard]] std::uint64_t data_bytes_to(std::size_t node) const;

  broker::Sent send(std::size_t from, raft::NodeId to, wire::PeerMessage message);
  [[nodiscard]] std::string reached_at(std::size_t from, raft::NodeId to) const;

 private:
  using Way = std::pair<std::size_t, std::size_t>;  ///< from, to
  /// A dialling node's view of its connection.
  struct Link {
    std::uint64_t connection = 0;  ///< the latest attempt
    bool up = false;
    std::uint64_t backoff_ms = 50;
    std::vector<std::string> addresses = {};
    std::string address = {};        ///< of the latest attempt
    std::size_t attempts = 0;        ///< since the addresses changed
    std::uint64_t callee_nonce = 0;  ///< of the process that has responded
    bool is_dialling = false;        ///< an attempt is due or under way, or has succeeded
  };
  struct Connection {
    std::size_t from = 0;
    std::size_t to = 0;
    broker::PeerLife life;          ///< of the dialling node
    bool accepted = false;          ///< the called node reads from it
    bool broken = false;            ///< messages sent from now on are lost
    std::uint64_t clear_at_us = 0;  ///< arrival of the last message; later ones do not overtake it
    std::deque<wire::PeerMessage> held;
  };

  struct Wire {
    LinkShape shape;
    std::uint64_t free_at_us = 0;  ///< when the last frame has left
    std::uint64_t data_bytes = 0;
  };

  void dial(std::size_t from, std::size_t to, std::uint64_t delay_us);
  void attempt(std::size_t from, std::size_t to);
  void accept(std::uint64_t number, const wire::Hello& caller);
  void welcome(std::uint64_t number, const wire::Welcome& welcome);
  void hang_up(std::size_t from, std::size_t to);
  void retry(std::size_t from, std::size_t to);
  void break_connection(std::uint64_t number, std::uint64_t notice_us);
  void lose_callee(std::uint64_t number, std::size_t from, std::size_t to);
  void lose_caller(std::uint64_t number);
  void break_if_still_cut(Way way);
  void transmit(std::uint64_t number, wire::PeerMessage message);
  void transmit_shaped(std::uint64_t number, Wire& line, wire::PeerMessage message);
  /// Tells the receiver again and again that a frame is arriving.
  void trickle(std::uint64_t number, wire::FrameType type, std::uint64_t after_us, std::uint64_t until_us);
  void deliver(std::uint64_t number, wire::PeerMessage message);
  void spoil(wire::PeerMessage& message) const;
  [[nodiscard]] std::uint64_t delay_us();
  [[nodiscard]] std::size_t place_of(raft::NodeId node) const;
  [[nodiscard]] bool is_cut(std::size_t from, std::size_t to) const { return cuts_.contains({from, to}); }

  World& world_;
  Dice dice_;
  std::uint32_t usual_delay_us_;
  std::uint32_t lost_per_mille_;
  bool wild_;  ///< some networks have long delays and reorder often
  bool calm_ = false;
  std::uint32_t always_lost_per_mille_ = 0;
  std::map<std::size_t, std::uint64_t> slow_us_;  ///< by node
  std::map<Way, Link> links_;
  std::map<Way, Wire> wires_;
  std::map<std::uint64_t, Connection> connections_;
  std::map<Way, std::size_t> callers_;  ///< accepted connections, by (caller, called)
  std::map<Way, std::uint64_t> cuts_;   ///< with the number of each cut
  std::uint64_t last_connection_ = 0;
  std::uint64_t last_cut_ = 0;
};

/// One node's access to the network.
class SimPort final : public broker::PeerNetwork {
 public:
  SimPort(SimNetwork& network, std::size_t node) : network_(network), node_(node) {}
  broker::Sent send(raft::NodeId to, wire::PeerMessage message) override {
    return network_.send(node_, to, std::move(message));
  }
  void dial(const std::string& node, const std::vector<std::string>& addresses) override {
    network_.dial_at(node_, node, addresses);
  }
  void disconnect(raft::NodeId node) override { network_.disconnect(node_, node); }
  [[nodiscard]] std::string reached_at(raft::NodeId node) const override { return network_.reached_at(node_, node); }

 private:
  SimNetwork& network_;
  std::size_t node_;
};

}  // namespace weir::sim
