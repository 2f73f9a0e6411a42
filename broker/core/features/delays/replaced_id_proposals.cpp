#include "broker/core/features/delays/replaced_id_proposals.hpp"

#include <cstddef>

#include "broker/core/state/apply/replaced_ids.hpp"

namespace weir::broker {
namespace {

/// An entry with so many is applied in about a millisecond.
constexpr std::size_t kReplacedIdsPerEntry = 1024;

}  // namespace

bool ReplacedIdProposals::is_behind() const {
  return node_.state.tables().replaced_ids.rows().size() >= kReplacedIdsPerEntry;
}

void ReplacedIdProposals::tick() {
  const raft::Index applied = node_.state.applied_index();
  if (!node_.replica.leads() || applied < proposed_ || !node_.replica.is_in_own_term(applied)) { return; }
  wire::DedupEntry entry;
  entry.replaced = unrecorded_ids(node_.state.tables(), kReplacedIdsPerEntry);
  if (entry.replaced.empty()) { return; }
  entry.time_ms = node_.log_time.next(node_.clock.wall_ms(), node_.clock.steady_us());
  // If it is refused, a later tick finds these ids again.
  proposed_ = node_.replica.propose(raft::Command::dedup, wire::encode(entry)).value_or(raft::Index{});
}

}  // namespace weir::broker
