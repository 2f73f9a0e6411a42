// How members detect copies of each other's data directories (FAULTS 25; docs/design/consensus.md#duplicates). A probe
// tells a member that has restarted from one that runs twice, and the leader reports what each has acknowledged.
// Time is counted in polls, so a pause of this node makes nobody look silent. Pure: no thread rule.
#pragma once

#include <optional>

#include "broker/core/members/handshakes.hpp"
#include "broker/core/members/peer_table.hpp"

namespace weir::broker {

// --- in a handshake
void note_running(PeerRow& row, const wire::Hello& process);
/// Another process with the caller's incarnation has run lately.
[[nodiscard]] bool has_rival(const PeerRow& row, const wire::Hello& caller);
/// Refuses a caller whose incarnation is connected with another process, unless that one ignores probes.
[[nodiscard]] std::optional<HelloDecision> refuse_duplicate(PeerTable& peers, const LocalView& local,
                                                            const wire::Hello& caller);
/// The index of the committed CONFIG entry that replaced this data directory; 0 if there is none. A majority of the
/// others has everything that was acknowledged up to there, and after it the directory no longer counts.
[[nodiscard]] raft::Index replaced_at(const LocalView& local, const wire::Hello& hello);

// --- between handshakes
[[nodiscard]] PeerEffects on_check(PeerTable& peers, const LocalView& local, raft::NodeId from, const PeerLife& life,
                                   const wire::MemberCheck& check);
/// Call five times a second. `own` is what this node has on disk, if it leads and its term is durable.
[[nodiscard]] PeerEffects on_poll(PeerTable& peers, const LocalView& local, const std::optional<wire::MemberAck>& own);

}  // namespace weir::broker
