// Finds out whether an id was stored or claimed before, and where. Apply never reads the disk, so a search has two
// steps: lookups() says what has to be fetched, and the caller passes that to the search itself.
// Runs on the core strand, within one call. Only reads the state machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/tables/ids/dedup_index.hpp"
#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "broker/core/state/tables/ids/leased_ids.hpp"
#include "broker/core/state/tables/ids/packed_ids.hpp"
#include "broker/core/state/tables/schedule/schedule.hpp"
#include "storage/ids/id_run.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class StateView;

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
/// Computed once for each entry, as both lookups() and apply need them.
[[nodiscard]] IdHashes id_hashes(const DecodedEntry& entry);

/// What the runs on disk answered, by key. A key that they do not have has an empty list. Valid only as long as the
/// same runs are in use.
using RunPlaces = std::map<storage::IdKey, std::vector<storage::IdPlace>>;
/// Adds the answer to `keys`.
void add_places(const std::vector<storage::IdKey>& keys, const std::vector<storage::KeyedPlace>& found,
                RunPlaces& places);

/// What has to be fetched before an id can be searched for.
struct Lookups {
  std::vector<storage::IdKey> keys;     ///< keys that runs may have and that were not looked up yet; ascending
  std::vector<raft::Index> entries;     ///< entries that may hold the id, as far as that is known; ascending
  std::vector<PackedName> packed = {};  ///< ids that packs of the shelf may hold; ascending
};

/// The same for an entry with many ids, while they are being looked at.
struct LookupsSoFar {
  Lookups found;
  std::size_t next = 0;  ///< how many of the ids that may be known have been looked at
};

/// Returns an earlier entry that lookups() named. Never null.
using EntrySource = std::function<DecodedEntryPtr(raft::Index)>;
/// What was fetched.
struct Past {
  const EntrySource& entries;
  const RunPlaces& places;
  const PackedIds& packed = no_packed_ids();

  [[nodiscard]] std::span<const PackedId> packed_rows(storage::IdHash hash) const;
};

/// An id or a batch that was seen before. It is known by its place in the log, or by a row if it is packed or
/// outlives its event.
struct IdMatch {
  storage::IdPlace place;  ///< for a batch, the ordinal is the number of its request
  DecodedEntryPtr entry;   ///< null if it is packed, or there is a row or a lease, or it is scheduled
  std::optional<ForeverRow> row = std::nullopt;
  const IdLease* lease = nullptr;            ///< valid until the state changes
  const PackedId* packed = nullptr;          ///< points into what was fetched; a packed event has `row` too
  const Schedule::Row* scheduled = nullptr;  ///< valid until the state changes
  /// False = the id was claimed, a claim was released, or the event is delayed.
  [[nodiscard]] bool is_event() const;
  [[nodiscard]] bool is_release() const;
};

struct BatchMatch {
  IdMatch place;
  BatchResults results;  ///< without places, if it is of the entry that is being applied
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
  explicit IdSearch(const StateView& state) : state_(state) {}

  // --- what has to be fetched. `places` has what runs were asked already. Once no key is named, the entries are
  // complete.
  [[nodiscard]] Lookups lookups(const DecodedEntry& entry, const IdHashes& hashes, const RunPlaces& places = {}) const;
  /// The same in steps of `looks` ids. True: that was the last step.
  bool go_on(const DecodedEntry& entry, const IdHashes& hashes, const RunPlaces& places, std::size_t looks,
             LookupsSoFar& so_far) const;
  [[nodiscard]] Lookups lookups_for(const wire::IdClaim& id, const RunPlaces& places) const;

  // --- for readers
  [[nodiscard]] std::optional<wire::Claimed> find(const wire::IdClaim& id, const EntrySource& earlier,
                                                  const RunPlaces& places = {},
                                                  const PackedIds& packed = no_packed_ids()) const;
  /// The latest entry that may have stored or claimed this id, as far as memory knows.
  [[nodiscard]] std::optional<raft::Index> last_entry_of(const wire::IdClaim& id) const;

  // --- for apply
  [[nodiscard]] std::optional<IdMatch> match(storage::IdHash hash, std::string_view topic, const EventId& id,
                                             const Past& past) const;
  /// The part of match() that needs no entry: an id that outlives its event, has a lease, or is scheduled.
  [[nodiscard]] std::optional<IdMatch> match_in_memory(storage::IdHash hash, std::string_view topic,
                                                       const EventId& id) const;
  /// Whether match_in_memory() can find any id at all.
  [[nodiscard]] bool has_ids_in_memory() const;
  /// How often this id was claimed for good and then released, as far as the log still says so (id_claims.cpp).
  [[nodiscard]] std::size_t releases(storage::IdHash hash, const wire::IdClaim& claim, const Past& past) const;
  /// The batch that this one repeats, or whose key it reuses (id_search_batches.cpp).
  [[nodiscard]] std::optional<BatchMatch> match_batch(std::string_view key, const BatchScope& scope,
                                                      const Past& past) const;
  [[nodiscard]] wire::Claimed describe(const IdMatch& match) const;
  /// Offset, position and time of the event that has this id.
  [[nodiscard]] wire::EventResult original(const IdMatch& match) const;

 private:
  [[nodiscard]] std::optional<ForeverRow> forever_row(storage::IdHash hash, std::string_view topic,
                                                      const EventId& id) const;
  [[nodiscard]] static wire::Claimed describe_claim(const IdMatch& match);
  /// The places in memory and in runs, in log order. Leaves out those of an entry that is not applied yet.
  [[nodiscard]] std::vector<storage::IdPlace> places_of(storage::IdHash hash, const RunPlaces& places) const;
  /// Adds what has to be fetched for this hash. `topic` and `now_ms` say how far back that goes.
  void look_up(storage::IdHash hash, std::string_view topic, const EventId& id, std::uint64_t now_ms,
               const RunPlaces& places, Lookups& lookups) const;
  /// For the records of batches that the entry stages.
  void look_up_staged(const wire::PublishView& events, std::uint64_t now_ms, const RunPlaces& places,
                      Lookups& lookups) const;
  /// Like look_up(), but needs nothing if there is a row.
  void look_up_id(storage::IdHash hash, std::string_view topic, const EventId& id, std::uint64_t now_ms,
                  const RunPlaces& places, Lookups& lookups) const;

  // --- how long an id counts
  /// The first entry that can have a remembered id of this topic in the log, by log time `now_ms`. is_kept() decides
  /// about the ids from there on.
  [[nodiscard]] raft::Index first_remembered(std::string_view topic, std::uint64_t now_ms) const;
  /// Whether neither retention nor the topic's window for ids has passed it.
  [[nodiscard]] bool is_kept(const IdMatch& match) const;
  /// Requires the id of an event, a claim or a release.
  [[nodiscard]] bool is_kept(const PackedId& packed) const;
  [[nodiscard]] bool is_claim_kept(std::string_view topic, raft::Index index, std::uint64_t time_ms) const;
  [[nodiscard]] bool is_above_floor(const IdMatch& match, TopicId topic) const;
  [[nodiscard]] bool is_in_window(std::uint64_t time_ms, TopicId topic) const;
  /// The batches with this key that still hold, in log order.
  [[nodiscard]] std::vector<BatchMatch> batches_with(std::string_view key, const Past& past) const;

  const StateView& state_;
};

}  // namespace weir::broker
