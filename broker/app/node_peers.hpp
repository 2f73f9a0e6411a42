// Connects the peer port to the node. Core strand.
#pragma once

#include <utility>

#include "broker/core/node.hpp"
#include "broker/peers/peer_links.hpp"

namespace weir::broker {

class NodePeers final : public PeerHandler {
 public:
  explicit NodePeers(Node& node) : node_(node) {}
  [[nodiscard]] wire::Hello hello() const override { return node_.hello(); }
  [[nodiscard]] std::expected<void, std::string> judge(const wire::Hello& peer) override { return node_.judge(peer); }
  [[nodiscard]] wire::Welcome welcome(const wire::Hello& caller) override { return node_.welcome(caller); }
  void refused(raft::NodeId by, const wire::Welcome& answer) override { node_.refused(by, answer); }
  void peer_up(const wire::Hello& peer) override { node_.peer_up(peer); }
  void peer_down(raft::NodeId peer) override { node_.peer_down(peer); }
  void peer_message(raft::NodeId peer, PeerLife life, wire::PeerMessage message) override {
    node_.peer_message(peer, life, std::move(message));
  }
  void peer_is_sending(raft::NodeId peer, wire::FrameType type) override { node_.peer_is_sending(peer, type); }

 private:
  Node& node_;
};

}  // namespace weir::broker
