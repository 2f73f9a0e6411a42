// Finds out whether an id was stored or claimed before, and where. Apply never reads the disk, so a search has two
// steps: IdPrefetch collects the Past, and the search itself decides by that.
// Runs on the core strand, within one call. Only reads the state machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/past.hpp"
#include "broker/core/state/tables/ids/dedup_index.hpp"
#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "broker/core/state/tables/ids/leased_ids.hpp"
#include "broker/core/state/tables/ids/packed_ids.hpp"
#include "broker/core/state/tables/schedule/schedule.hpp"
#include "storage/ids/id_run.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class StateView;
class StoredEntry;

/// By ordinal the hash of each event's id; 0 for an event without one. Empty for entries without events.
class IdHashes {
 public:
  explicit IdHashes(std::vector<storage::IdHash> hashes) : hashes_(std::move(hashes)) {}
  [[nodiscard]] storage::IdHash operator[](std::uint32_t ordinal) const { return hashes_[ordinal]; }
  /// DedupIndex::candidates. Answers the same question at once if nothing was added meanwhile: look-ups are repeated
  /// after the disk has answered. Requires the same index every time.
  [[nodiscard]] const std::vector<std::uint32_t>& candidates(const DedupIndex& index) const;
  /// By ordinal, whether the id is a candidate, or may stand in this entry more than once. Nearly all are neither, and
  /// apply need not look for them in the log.
  [[nodiscard]] std::vector<bool> may_be_in_log(const DedupIndex& index) const;

 private:
  std::vector<storage::IdHash> hashes_;
  mutable std::vector<std::uint32_t> candidates_;
  mutable std::optional<std::uint64_t> additions_;  ///< of the index, when candidates_ was filled
};
/// Computed once for each entry, as both IdPrefetch and apply need them.
[[nodiscard]] IdHashes id_hashes(const DecodedEntry& entry);

/// What the runs on disk have, by key. Valid only as long as the same runs are in use.
using RunPlaces = std::map<storage::IdKey, std::vector<storage::IdPlace>>;

/// An id that was seen before. It is known by its place in the log, or by a row if it is packed or outlives its event.
struct IdMatch {
  std::optional<IdCandidate> logged = std::nullopt;
  std::optional<ForeverRow> row = std::nullopt;
  const IdLease* lease = nullptr;            ///< valid until the state changes
  const PackedId* packed = nullptr;          ///< points into what was fetched; a packed event has `row` too
  const Schedule::Row* scheduled = nullptr;  ///< valid until the state changes
  std::optional<ReplacedEvent> replaced = std::nullopt;
  /// False = the id was claimed, a claim was released, or the event is delayed or was replaced.
  [[nodiscard]] bool is_event() const;
};

/// Why an event with this id is refused: who has claimed it, and until when. `now_ms` is no later than that.
[[nodiscard]] std::string claimed_text(const wire::Claimed& claimed, std::uint64_t now_ms);

/// For the event with this number in its request, if what has its id is no stored event.
[[nodiscard]] inline wire::Refused id_reuse_without_event(std::uint32_t number, std::string detail) {
  return {.kind = wire::RefusalKind::id_reuse,
          .event = number,
          .offset = {},
          .detail = std::move(detail),
          .names_no_event = true};
}

class IdSearch {
 public:
  /// It decides as of log time `as_of_ms`, or as of the state's if that is later.
  explicit IdSearch(const StateView& state, std::uint64_t as_of_ms = 0) : state_(state), as_of_ms_(as_of_ms) {}

  // --- for readers
  [[nodiscard]] std::optional<wire::Claimed> find(const wire::IdClaim& id, const Past& past) const;
  /// False: the id is certainly new. Reads nothing.
  [[nodiscard]] bool may_know(std::string_view topic, const EventId& id) const;
  /// The latest entry that may have stored or claimed this id, as far as memory knows.
  [[nodiscard]] std::optional<raft::Index> last_entry_of(const wire::IdClaim& id) const;

  // --- for apply
  [[nodiscard]] std::optional<IdMatch> match(storage::IdHash hash, std::string_view topic, const EventId& id,
                                             const Past& past) const;
  /// The part of match() that needs no entry: an id that outlives its event, has a lease, is scheduled, or
  /// was just replaced.
  [[nodiscard]] std::optional<IdMatch> match_in_memory(storage::IdHash hash, std::string_view topic,
                                                       const EventId& id) const;
  /// Whether match_in_memory() can find any id at all.
  [[nodiscard]] bool has_ids_in_memory() const;
  /// How often this id was claimed for good and then released, as far as the log still says so (id_claims.cpp).
  [[nodiscard]] std::size_t releases(storage::IdHash hash, const wire::IdClaim& claim, const Past& past) const;
  /// The batch that this request of the entry repeats, or whose key it reuses (id_search_batches.cpp).
  [[nodiscard]] std::optional<BatchMatch> match_batch(std::uint32_t request, const Past& past) const;
  [[nodiscard]] static wire::Claimed describe(const IdMatch& match);
  /// Offset, position and time of the event that has this id, unless it is of the entry that is being applied.
  [[nodiscard]] static wire::EventResult original(const IdMatch& match);

  // --- for IdPrefetch: where an id may be
  [[nodiscard]] std::optional<ForeverRow> forever_row(storage::IdHash hash, std::string_view topic,
                                                      const EventId& id) const;
  [[nodiscard]] bool may_be_packed(storage::IdHash hash) const;
  /// The places in memory and in runs, as far back as the topic remembers ids. Leaves out those of an entry that is
  /// not applied yet.
  [[nodiscard]] std::vector<storage::IdPlace> places_in_log(storage::IdHash hash, std::string_view topic,
                                                            const RunPlaces& places) const;

  // --- for IdPrefetch: whether neither retention nor the topic's window for ids has passed it
  [[nodiscard]] bool is_kept(const IdCandidate& candidate, std::string_view topic) const;
  /// Requires that it is not the key of a batch.
  [[nodiscard]] bool is_kept(const PackedId& packed) const;
  /// Empty if its key no longer holds.
  [[nodiscard]] std::optional<StoredBatch> kept_batch(const PackedId& packed) const;
  /// The same for a request of a BATCH entry. Also empty if that has another key.
  [[nodiscard]] std::optional<StoredBatch> kept_batch(const DecodedEntry& entry, const StoredEntry& stored,
                                                      std::uint32_t number, std::string_view key) const;

 private:
  [[nodiscard]] static wire::Claimed describe_claim(const IdMatch& match);
  /// Leaves out those of an entry that is not applied yet.
  [[nodiscard]] std::vector<storage::IdPlace> places_in_memory(storage::IdHash hash) const;
  /// Those that earlier requests of the entry that is being applied have added.
  [[nodiscard]] std::vector<storage::IdPlace> places_in_entry(storage::IdHash hash, const Past& past) const;
  /// What these have of the id.
  [[nodiscard]] std::vector<IdCandidate> candidates_in_entry(storage::IdHash hash, std::string_view topic,
                                                             const EventId& id, const Past& past) const;

  // --- how long an id counts
  [[nodiscard]] std::uint64_t now_ms() const;
  [[nodiscard]] std::vector<TimeLeap> leaps() const;
  /// The first entry that can have a remembered id of this topic in the log. is_kept() decides about the ids from there
  /// on.
  [[nodiscard]] raft::Index first_remembered(std::string_view topic) const;
  [[nodiscard]] bool is_kept(const BatchResults& batch, raft::Index index, std::uint64_t time_ms) const;
  /// For a claim, a release, or the id of a replaced event.
  [[nodiscard]] bool is_kept(storage::packs::IdKind kind, std::string_view topic, raft::Index index,
                             std::uint64_t time_ms) const;

  const StateView& state_;
  std::uint64_t as_of_ms_;
};

}  // namespace weir::broker
