// What a node tells people about its peers. Nothing here decides anything. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/core/members/peer_table.hpp"

namespace weir::broker {

// --- refusals
[[nodiscard]] std::string older_copy_text(const std::string& name, const std::string& why);
[[nodiscard]] std::string other_incarnation_text(const std::string& name);
[[nodiscard]] std::string late_hello_text(const std::string& name);
[[nodiscard]] std::string still_connected_text(const wire::Hello& member);
[[nodiscard]] std::string runs_twice_text(const wire::Hello& member, const wire::Hello& caller);
/// Why this node gives up its data.
[[nodiscard]] std::string replaced_text(const std::string& name);

// --- why there is no leader
/// Empty if there is a leader, or while a majority of the voters may still have their data.
[[nodiscard]] std::string lost_majority_text(const PeerTable& peers, const LocalView& local);
/// Empty if there is a leader, or unless learners alone forbid this node's vote.
[[nodiscard]] std::string learner_ahead_text(const PeerTable& peers, const LocalView& local);
/// Empty if there is a leader, or if the reason is not known.
[[nodiscard]] std::string no_leader_text(const PeerTable& peers, const LocalView& local);
/// "; n1 has not reached n2 for 4.1 s, n3 for 12.0 s", or nothing.
[[nodiscard]] std::string unreached_text(const PeerTable& peers, const LocalView& local, std::uint64_t now_us);
/// "cannot reach n2: it has another secret; cannot reach n3: Connection refused", or nothing.
[[nodiscard]] std::string dial_errors_text(const std::vector<Unreached>& unreached, const Members& members);

}  // namespace weir::broker
