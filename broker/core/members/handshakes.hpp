// Whom a node accepts as a peer, and what follows from a handshake (FAULTS 24, 25;
// docs/design/consensus.md#older-copies). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string>

#include "broker/core/members/peer_table.hpp"

namespace weir::broker {

/// The fields of wire::Welcome, and what else is to be done.
struct HelloDecision {
  std::string refusal = {};  ///< empty = accepted
  bool older_copy = false;
  raft::Index replaced_at = {};
  PeerEffects effects = {};
};

/// Decides on a node that this one has dialled.
[[nodiscard]] HelloDecision on_callee(PeerTable& peers, const LocalView& local, const wire::Hello& callee);
/// Decides on a node that has dialled this one. Unlike a callee, it may be a second process beside the member's.
[[nodiscard]] HelloDecision on_caller(PeerTable& peers, const LocalView& local, const wire::Hello& caller);
/// The node at the address of `by` has refused this one.
[[nodiscard]] PeerEffects on_refusal(PeerTable& peers, const LocalView& local, raft::NodeId by,
                                     const wire::Welcome& welcome);

enum class Reached : std::uint8_t {
  no = 1,   ///< the peer has only called
  yes = 2,  ///< it has accepted this node's call
};
void on_connected(PeerRow& row, const wire::Hello& hello, Reached reached);
void on_disconnected(PeerTable& peers, const LocalView& local, raft::NodeId peer, std::uint64_t now_us);

}  // namespace weir::broker
