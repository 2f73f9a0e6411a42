#include "broker/core/state/query/id_candidate.hpp"

#include <utility>

#include "raft/check.hpp"
#include "values/partition_name.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {

wire::EventView EventRef::content() const {
  const wire::PublishColumns& columns = events->columns();
  return {.key = columns.key.at(ordinal),
          .content_type = columns.content_type.at(ordinal),
          .body = columns.body.at(ordinal)};
}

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
  WEIR_CHECK(dedup != nullptr && ordinal < dedup->claims.size());
  const wire::IdClaim& claim = dedup->claims[ordinal];
  if (claim.id != id.id || claim.source != id.source || claim.topic != topic) { return std::nullopt; }
  const bool is_release = claim.action == wire::ClaimAction::release;
  candidate.kind = is_release ? storage::packs::IdKind::release : storage::packs::IdKind::claim;
  candidate.original.time_ms = dedup->time_ms;
  candidate.text = claim.owner;
  return candidate;
}

void IdCandidate::detach(EventRef retry, wire::Level level) {
  const EventRef own = std::exchange(twin, retry);
  if (own.events == nullptr || retry.events == nullptr) { return; }
  const wire::EventView stored = own.content();
  const wire::EventView event = retry.content();
  if (has_same_bytes(stored, event)) { return; }
  digests = ContentDigests::of(stored);
  if (!is_same_content(*digests, event, level)) { text = difference(stored, event); }
}

bool IdCandidate::has_content_of(const wire::EventView& event, wire::Level level) const {
  WEIR_CHECK(kind == storage::packs::IdKind::event && twin.events != nullptr);
  return digests ? is_same_content(*digests, event, level) : is_same_content(twin.content(), event, level);
}

std::string IdCandidate::difference_from(const wire::EventView& event) const {
  if (!digests) { return difference(twin.content(), event); }
  return !text.empty() && has_same_bytes(twin.content(), event) ? text : std::string(kSomeDifference);
}

}  // namespace weir::broker
