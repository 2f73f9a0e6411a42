#include "broker/core/state/tables/ids/known_ids.hpp"

#include <algorithm>
#include <string>

#include "values/partition_name.hpp"

namespace weir::broker {

storage::IdHash hash_of(std::string_view topic, const EventId& id) {
  const wire::Hash128 hash = wire::id_hash(values::whole_topic(topic), id.source, id.id);
  return {.high = hash.high, .low = hash.low};
}

storage::IdHash hash_of_batch(std::string_view key) {
  return hash_of({}, {.source = {}, .id = key});
}

// --- additions

void KnownIds::update_index(DeltaWriter& delta) {
  if (added_.empty()) { return; }
  delta.add(added_, DeltaWriter::Kind::event);
  index_.insert(added_);
  added_.clear();
}

void KnownIds::add_claim(storage::IdHash hash, storage::IdPlace place, std::uint64_t time_ms, DeltaWriter& delta) {
  index_.insert(hash, place);
  const DedupIndex::Id id{.hash = hash, .place = place};
  delta.add({&id, 1}, DeltaWriter::Kind::claim);
  note_claims(place.log_index, time_ms, time_ms);
}

void KnownIds::add_forever(TopicId topic, storage::IdHash hash, const EventId& id, const ForeverRow& row,
                           DeltaWriter& delta) {
  update_index(delta);  // so that the order in a delta does not depend on the steps in which an entry was applied
  forever_.add(topic, hash, id, row);
  delta.add(topic, id, row);
}

wire::Refused KnownIds::no_room_forever(std::string_view topic) const {
  return {.kind = wire::RefusalKind::quota,
          .event = 0,
          .offset = {},
          .detail = "topic '" + std::string(topic) + "' remembers ids forever, and the " +
                    std::to_string(forever_.bytes_max()) + " bytes that all such topics share hold no more than " +
                    std::to_string(forever_.size()) +
                    " of them; nothing was stored: give a topic another dedup, or remove one"};
}

// --- claims

std::optional<raft::Index> KnownIds::first_claims() const {
  return claim_entries_.empty() ? std::nullopt : std::optional(claim_entries_.front());
}

bool KnownIds::has_claims(raft::Index index) const {
  return std::ranges::binary_search(claim_entries_, index);
}

void KnownIds::pack_claims(raft::Index last) {
  packed_to_ = last;
  claim_entries_.erase(claim_entries_.begin(), std::ranges::upper_bound(claim_entries_, last));
}

void KnownIds::forget_claims_before(raft::Index index) {
  claims_before_ = std::max(claims_before_, index);
  while (!claim_entries_.empty() && claim_entries_.front() < claims_before_) { claim_entries_.pop_front(); }
}

// --- checkpoints

void KnownIds::save(ImageWriter& image) const {
  image.number(forever_.size());
  image.number(forever_.digest());
}

void KnownIds::restore(ImageReader& image) {
  forever_size_saved_ = image.u64();
  forever_digest_saved_ = image.u64();
}

void KnownIds::note_claims(raft::Index index, std::uint64_t earliest_ms, std::uint64_t latest_ms) {
  if (index >= claims_before_ && index > packed_to_ && (claim_entries_.empty() || claim_entries_.back() != index)) {
    if (claim_entries_.empty()) { first_claim_ms_ = earliest_ms; }
    last_claim_ms_ = latest_ms;
    claim_entries_.push_back(index);
  }
}

void KnownIds::restore_forever(TopicId topic, storage::IdHash hash, const EventId& id, const ForeverRow& row) {
  forever_.restore(topic, hash, id, row);
}

bool KnownIds::is_whole() const {
  return forever_.size() == forever_size_saved_ && forever_.digest() == forever_digest_saved_;
}

bool KnownIds::restate_forever(ForeverIds::Walk& walk, std::size_t bytes, DeltaWriter& delta) const {
  return forever_.visit(
      walk, bytes, [&delta](TopicId topic, const EventId& id, const ForeverRow& row) { delta.add(topic, id, row); });
}

}  // namespace weir::broker
