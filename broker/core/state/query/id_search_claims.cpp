// What IdSearch knows of claims of ids (docs/design/publishing.md#claims).
#include <algorithm>
#include <string>

#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

std::string claimed_text(const wire::Claimed& claimed, std::uint64_t now_ms) {
  std::string text = "this id was claimed without an event";
  if (!claimed.owner.empty()) { text += " by '" + claimed.owner + "'"; }
  if (claimed.expires_ms != 0) { text += "; the claim ends in " + std::to_string(claimed.expires_ms - now_ms) + " ms"; }
  return text;
}

wire::Claimed IdSearch::describe_claim(const IdMatch& match) {
  wire::Claimed claimed{.state = wire::ClaimState::claimed_before, .original = {}};
  claimed.original.storing = wire::Storing::duplicate;
  if (match.lease != nullptr) {
    claimed.original.time_ms = match.lease->claimed_ms;
    claimed.owner = match.lease->owner;
    claimed.expires_ms = match.lease->expires_ms;
  } else if (match.packed != nullptr) {
    claimed.original.time_ms = match.packed->row.time_ms;
    claimed.owner = match.packed->detail;
  } else if (match.row) {
    claimed.original.time_ms = match.row->time_ms;
  } else {
    claimed.original.time_ms = match.logged->original.time_ms;
    claimed.owner = match.logged->text;
  }
  return claimed;
}

/// Counts only what is retained: some nodes no longer have what is older.
std::size_t IdSearch::releases(storage::IdHash hash, const wire::IdClaim& claim, const Past& past) const {
  const raft::Index first = std::max(first_remembered(claim.topic), state_.ids().claims_before());
  const bool has_packs = state_.level() >= wire::Level::packs;
  const auto is_packed_release = [&](const PackedId& packed) {
    return packed.kind == storage::packs::IdKind::release && is_kept(packed);
  };
  const auto is_release = [&](const IdCandidate& candidate) {
    return candidate.kind == storage::packs::IdKind::release && candidate.place.log_index >= first &&
           (!has_packs || is_kept(candidate, claim.topic));
  };
  const EventId id{.source = claim.source, .id = claim.id};
  const IdHistory* const history = past.find(hash, claim.topic, id);
  return static_cast<std::size_t>(std::ranges::count_if(packed_of(history), is_packed_release) +
                                  std::ranges::count_if(logged_of(history), is_release) +
                                  std::ranges::count_if(candidates_in_entry(hash, claim.topic, id, past), is_release));
}

}  // namespace weir::broker
