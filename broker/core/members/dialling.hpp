// Whom a node dials, and where (FAULTS 81; docs/design/consensus.md#addresses). That follows from CONFIG, `peers` and
// the hellos of those who are connected, and not from the order in which they came. Pure: no thread rule.
#pragma once

#include <optional>

#include "broker/core/members/peer_table.hpp"

namespace weir::broker {

/// Brings PeerRow::dialled up to date, and returns the differences.
[[nodiscard]] PeerEffects redial(PeerTable& peers, const LocalView& local);

/// CONFIG with the new address of a member that has responded there, if there is such a member.
[[nodiscard]] std::optional<wire::ConfigEntry> with_moved_member(const PeerTable& peers, const LocalView& local);

}  // namespace weir::broker
