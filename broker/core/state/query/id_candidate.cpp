#include "broker/core/state/query/id_candidate.hpp"

#include <utility>

#include "raft/check.hpp"
#include "storage/packs/id_digest.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

std::optional<IdCandidate> IdCandidate::at(const DecodedEntry& entry, std::uint32_t ordinal, std::string_view topic,
                                           const EventId& id) {
  if (entry.command == raft::Command::hollow) {
    return std::nullopt;  // whatever had this hash is no longer retained
  }
  IdCandidate candidate{.place = {.log_index = entry.index, .ordinal = ordinal}};
  if (const auto* events = entry.publish()) {
    // The key of a batch has the number of its request, and may have the same hash as an id.
    if (ordinal >= events->event_count() || events->id(ordinal) != id.id || events->source(ordinal) != id.source) {
      return std::nullopt;
    }
    const values::PartitionName name = values::split_partition(events->topics()[events->topic_number(ordinal)]);
    if (name.topic != topic) { return std::nullopt; }
    candidate.original.partition = name.number;
    candidate.twin = {.events = events, .ordinal = ordinal};
    return candidate;
  }
  const auto* dedup = entry.dedup();
  WEIR_CHECK(dedup != nullptr && ordinal < dedup->claims.size() + dedup->replaced.size());
  candidate.original.time_ms = dedup->time_ms;
  if (dedup->claims.empty()) {
    const wire::ReplacedId& replaced = dedup->replaced[ordinal];
    if (replaced.name != storage::packs::id_digest(topic, id.source, id.id)) { return std::nullopt; }
    candidate.kind = storage::packs::IdKind::replaced;
    candidate.replaced = ReplacedEvent{.content = replaced.content, .due_ms = replaced.due_ms};
    return candidate;
  }
  const wire::IdClaim& claim = dedup->claims[ordinal];
  if (claim.id != id.id || claim.source != id.source || claim.topic != topic) { return std::nullopt; }
  const bool is_release = claim.action == wire::ClaimAction::release;
  candidate.kind = is_release ? storage::packs::IdKind::release : storage::packs::IdKind::claim;
  candidate.text = claim.owner;
  return candidate;
}

void IdCandidate::detach(EventRef retry, wire::Level level) {
  const EventRef own = std::exchange(twin, retry);
  if (own.events == nullptr || retry.events == nullptr) { return; }
  if (are_twins(own, retry)) { return; }
  digests = ContentDigests::of(own, level);
  // A request may name an id in each of thousands of frames, and a more exact refusal is not worth their memory.
  if (own.events->carried_digest(own.ordinal)) { return; }
  if (!is_same_content(*digests, retry, level)) { text = difference(own.content(), retry.content()); }
}

bool IdCandidate::has_content_of(EventRef event, wire::Level level) const {
  WEIR_CHECK(kind == storage::packs::IdKind::event && twin.events != nullptr);
  return digests ? is_same_content(*digests, event, level) : is_same_content(twin, event, level);
}

std::string IdCandidate::difference_from(const wire::EventView& event) const {
  if (!digests) { return difference(twin.content(), event); }
  return !text.empty() && has_same_bytes(twin.content(), event) ? text : std::string(kSomeDifference);
}

}  // namespace weir::broker
