// Every id that apply has seen: ids of events, ids of claims, and keys of batches (docs/design/publishing.md#ids).
// IdSearch finds out what that means for a new event.
// Runs on the core strand. Deterministic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/ids/dedup_index.hpp"
#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "broker/core/state/tables/ids/state_delta.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// An id counts for all partitions of its topic.
[[nodiscard]] storage::IdHash hash_of(std::string_view topic, const EventId& id);
/// Keys of batches stand among the ids, of no topic.
[[nodiscard]] storage::IdHash hash_of_batch(std::string_view key);

class KnownIds {
 public:
  explicit KnownIds(std::size_t forever_bytes_max = kForeverBytesMax) : forever_(forever_bytes_max) {}

  /// Which entries may hold an id.
  [[nodiscard]] const DedupIndex& index() const { return index_; }
  /// Where ids are that have moved from memory to disk.
  [[nodiscard]] const storage::IdRuns& runs() const { return index_.runs(); }
  /// The ids that outlive their events.
  [[nodiscard]] const ForeverIds& forever() const { return forever_; }

  // --- additions, which go into `delta` too
  /// The id of an event, or the key of a batch. index() and `delta` have it only after update_index(), because many ids
  /// are added faster together than one by one.
  void add(storage::IdHash hash, storage::IdPlace place) { added_.push_back({.hash = hash, .place = place}); }
  void update_index(DeltaWriter& delta);
  /// For all that no event of its entry keeps in the log. `time_ms` is that of the entry.
  void add_claim(storage::IdHash hash, storage::IdPlace place, std::uint64_t time_ms, DeltaWriter& delta);
  /// Requires that forever() has room for it and does not have it yet.
  void add_forever(TopicId topic, storage::IdHash hash, const EventId& id, const ForeverRow& row, DeltaWriter& delta);
  /// The refusal if it has no room for an id of this topic.
  [[nodiscard]] wire::Refused no_room_forever(std::string_view topic) const;

  // --- claims that are retained
  /// Claims made by entries before this one are forgotten.
  [[nodiscard]] raft::Index claims_before() const { return claims_before_; }
  /// So are claims from before this log time.
  [[nodiscard]] std::uint64_t claims_before_ms() const { return claims_before_ms_; }
  /// The oldest entry with claims that is not packed.
  [[nodiscard]] std::optional<raft::Index> first_claims() const;
  [[nodiscard]] bool has_claims(raft::Index index) const;
  /// Whether a claim that is not packed may have a log time in [from_ms, before_ms). Members may differ in this.
  [[nodiscard]] bool may_have_claims(std::uint64_t from_ms, std::uint64_t before_ms) const {
    return !claim_entries_.empty() && first_claim_ms_ < before_ms && last_claim_ms_ >= from_ms;
  }

  // --- what is forgotten
  void forget_claims_before(raft::Index index);
  void forget_claims_before_ms(std::uint64_t time_ms) { claims_before_ms_ = std::max(claims_before_ms_, time_ms); }
  /// The entries up to this one are packed, so first_claims() no longer counts them.
  void pack_claims(raft::Index last);
  /// Ids of events and claims in entries before this one.
  void forget_before(raft::Index index) { index_.forget_before(index); }
  void forget_forever(TopicId topic) { forever_.clear(topic); }
  /// As in ForeverIds. No delta says so: a start conceals what it finds in older ones.
  void begin_concealing() { forever_.begin_concealing(); }
  [[nodiscard]] bool resume_concealing(std::size_t budget) { return forever_.resume_concealing(budget); }
  /// Frees memory in small steps, or all at once (DedupIndex).
  void sweep() { index_.sweep(); }
  bool sweep_all(std::size_t ids_max) { return index_.sweep_all(ids_max); }
  void take_runs(storage::IdRuns runs) { index_.take_runs(std::move(runs)); }
  void take_pack_runs(storage::IdRuns runs) { index_.take_pack_runs(std::move(runs)); }

  // --- checkpoints
  /// Saves how many ids deltas must hold that outlive their events, and their digest. The ids themselves are in deltas.
  void save(ImageWriter& image) const;
  void restore(ImageReader& image);
  /// The index finds them after finish_restore().
  void restore_ids(std::span<const DedupIndex::Id> ids) { index_.load(ids); }
  bool finish_restore(std::size_t ids_max = SIZE_MAX) { return index_.finish_loading(ids_max); }
  /// This entry has claims, and a log time between these.
  void note_claims(raft::Index index, std::uint64_t earliest_ms, std::uint64_t latest_ms);
  /// Ignores an id that an earlier delta had already.
  void restore_forever(TopicId topic, storage::IdHash hash, const EventId& id, const ForeverRow& row);
  /// Whether deltas held all ids that outlive their events.
  [[nodiscard]] bool is_whole() const;
  /// Puts these into `delta` once more, `bytes` of them at a time, and continues at `walk`. Once it has returned true,
  /// they are all in deltas taken since it began, and older deltas are not needed for them.
  bool restate_forever(ForeverIds::Walk& walk, std::size_t bytes, DeltaWriter& delta) const;

 private:
  DedupIndex index_;
  std::vector<DedupIndex::Id> added_;  ///< not in index_ yet
  ForeverIds forever_;
  raft::Index claims_before_;
  std::uint64_t claims_before_ms_ = 0;
  raft::Index packed_to_;
  std::deque<raft::Index> claim_entries_;  ///< unpacked entries whose claims are retained, ascending
  std::uint64_t first_claim_ms_ = 0;       ///< none of them is earlier
  std::uint64_t last_claim_ms_ = 0;
  std::uint64_t forever_size_saved_ = 0;  ///< as restore() read it
  std::uint64_t forever_digest_saved_ = 0;
};

}  // namespace weir::broker
