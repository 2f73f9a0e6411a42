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

bool IdMatch::is_release() const {
  if (packed != nullptr) { return packed->kind == storage::packs::IdKind::release; }
  const auto* dedup = entry == nullptr ? nullptr : entry->dedup();
  return dedup != nullptr && dedup->claims[place.ordinal].action == wire::ClaimAction::release;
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
    claimed.original.time_ms = match.entry->time_ms();
    claimed.owner = match.entry->dedup()->claims[match.place.ordinal].owner;
  }
  return claimed;
}

/// Counts only what is retained: some nodes no longer have what is older.
std::size_t IdSearch::releases(storage::IdHash hash, const wire::IdClaim& claim, const Past& past) const {
  const raft::Index first = std::max(first_remembered(claim.topic, state_.time_ms()), state_.ids().claims_before());
  const bool has_packs = state_.level() >= wire::Level::packs;
  const auto is_packed_release = [&](const PackedId& packed) {
    return packed.kind == storage::packs::IdKind::release &&
           packed.is(claim.topic, {.source = claim.source, .id = claim.id}) && is_kept(packed);
  };
  const auto is_release = [&](const storage::IdPlace& place) {
    if (place.log_index < first) { return false; }
    const auto entry = past.entries(place.log_index);
    const auto* dedup = entry->dedup();
    if (dedup == nullptr) { return false; }
    const wire::IdClaim& other = dedup->claims[place.ordinal];
    return other.action == wire::ClaimAction::release && other.id == claim.id && other.source == claim.source &&
           other.topic == claim.topic && (!has_packs || is_claim_kept(claim.topic, place.log_index, entry->time_ms()));
  };
  return static_cast<std::size_t>(std::ranges::count_if(past.packed_rows(hash), is_packed_release) +
                                  std::ranges::count_if(places_of(hash, past.places), is_release));
}

}  // namespace weir::broker
