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
  values::Reason reason = values::Reason::none;
  PeerEffects effects = {};
};

/// Decides on a node that this one has dialled.
[[nodiscard]] HelloDecision on_callee(PeerTable& peers, const LocalView& local, const wire::Hello& callee);
/// Decides on a node that has dialled this one. Unlike a callee, it may be a second process beside the member's.
[[nodiscard]] HelloDecision on_caller(PeerTable& peers, const LocalView& local, const wire::Hello& caller);
/// The node at the address of `by` has refused this one.
[[nodiscard]] PeerEffects on_refusal(PeerTable& peers, const LocalView& local, raft::NodeId by,
                                     const wire::Welcome& welcome);

/// `reached_at` is where the peer has accepted this node's call; empty if it has only called.
void on_connected(PeerRow& row, const wire::Hello& hello, std::string reached_at);
void on_disconnected(PeerTable& peers, const LocalView& local, raft::NodeId peer, std::uint64_t now_us);
/// Drops the refusals and the rows that no longer matter.
void forget_former_peers(PeerTable& peers, const LocalView& local);

}  // namespace weir::broker
