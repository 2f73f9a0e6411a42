// Whom a node dials, and where (FAULTS 81).
#pragma once

#include <optional>

#include "broker/core/members/peer_table.hpp"

namespace weir::broker {

/// `peer` has connected.
void dial_peer(PeerTable& peers, const LocalView& local, const wire::Hello& peer, PeerNetwork& network);
/// CONFIG has changed. Members are dialled at the addresses in it, and other peers at the addresses that they state.
void dial_all(PeerTable& peers, const LocalView& local, PeerNetwork& network);
/// CONFIG with the new address of a member that answers elsewhere, if there is such a member.
[[nodiscard]] std::optional<wire::ConfigEntry> with_moved_member(const PeerTable& peers, const LocalView& local,
                                                                 const PeerNetwork& network);

}  // namespace weir::broker
