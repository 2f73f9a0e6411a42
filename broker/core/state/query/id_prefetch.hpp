// Collects what apply must know of the ids and batch keys of an entry, as apply itself never reads the disk
// (docs/design/limits.md#what-apply-holds). It says what it needs next, and its caller fetches that. It looks at one
// earlier entry at a time and keeps none, so its memory depends on the entry to apply, and not on where the ids were
// stored. Runs on the core strand. The state outlives it. After ids have moved into runs or packs, begin a new one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/stored_entry.hpp"

namespace weir::broker {

/// Returns an earlier entry, or null if it has to be read.
using EntrySource = std::function<DecodedEntryPtr(raft::Index)>;

class IdPrefetch {
 public:
  /// past() is complete.
  struct Nothing {};
  /// The budget is used up.
  struct Turn {};
  /// All rows that packs have of these ids, for add_rows().
  struct Packs {
    std::vector<PackedName> names;
  };
  /// The places that runs have of these keys, which ascend, for add_places().
  struct Runs {
    std::vector<storage::IdKey> keys;
  };
  /// The source must have `first`. The others are needed right after it.
  struct Entries {
    raft::Index first;
    raft::Index last;
  };
  using Need = std::variant<Nothing, Turn, Packs, Runs, Entries>;

  /// For the next entry to apply. `hashes` outlives it.
  IdPrefetch(const StateView& state, DecodedEntryPtr entry, const IdHashes& hashes);
  /// For a reader. `id` outlives it.
  IdPrefetch(const StateView& state, const wire::IdClaim& id);
  IdPrefetch(const IdPrefetch&) = delete;
  IdPrefetch& operator=(const IdPrefetch&) = delete;

  /// Looks at about `budget` ids and candidates. Requires that the last need was met.
  [[nodiscard]] Need resume(std::size_t budget, const EntrySource& source);
  /// May be called several times, with the rows of each id in log order.
  void add_rows(PackedIds rows);
  void add_places(const std::vector<storage::KeyedPlace>& places);

  [[nodiscard]] const Past& past() const { return past_; }
  /// How many ids and candidates it has looked at.
  [[nodiscard]] std::uint64_t visits() const { return visits_; }

 private:
  /// Goes with each of Past::ids.
  struct Query {
    EventRef event;  ///< the first with the id
    bool may_be_in_runs = false;
    bool has_original = false;  ///< an event that is kept, so no later one counts
  };
  /// A place in the log, and the number of the id that it may have.
  using Place = std::pair<storage::IdPlace, std::uint32_t>;

  void open_staged_batches(const wire::PublishView& events);
  /// False: the budget is used up.
  [[nodiscard]] bool list_ids(std::size_t& budget);
  void list_item(std::size_t number);
  /// Empty if nothing can know it.
  std::optional<std::uint32_t> list(storage::IdHash hash, std::string_view topic, const EventId& id, EventRef event);
  [[nodiscard]] std::vector<storage::IdKey> next_keys();
  void locate_next();
  [[nodiscard]] Need examine_places(std::size_t& budget, const EntrySource& source);
  [[nodiscard]] Entries entries_from_next() const;
  /// Both return what it has cost.
  std::size_t examine_id(const DecodedEntryPtr& entry, const Place& place);
  std::size_t examine_key(const DecodedEntryPtr& entry, const Place& place);
  void offer(std::uint32_t key, const StoredBatch& batch);
  /// Whether a use of this id that is kept can change a decision.
  [[nodiscard]] bool counts(std::uint32_t id, storage::packs::IdKind kind);
  [[nodiscard]] const StoredEntry& stored(const DecodedEntryPtr& entry);

  const StateView& state_;
  const IdSearch search_;
  Past past_;
  std::vector<Query> queries_;
  std::map<std::uint32_t, std::vector<std::uint32_t>> requests_;  ///< for each batch key in Past::ids
  std::uint64_t visits_ = 0;

  // --- The items to list are, in this order: requests that may have a key, events, staged records, and claims.
  std::size_t request_count_ = 0;
  const IdHashes* hashes_ = nullptr;
  std::vector<std::uint32_t> ordinals_;  ///< of the events whose ids may be known
  std::vector<wire::PublishView> staged_batches_;
  std::vector<EventRef> staged_;  ///< their records with ids
  std::span<const wire::IdClaim> claims_;
  std::size_t listed_ = 0;
  std::vector<PackedName> names_;  ///< until packs are asked

  // --- The log is searched in rounds: for as many ids as their places allow.
  std::size_t asked_ = 0;    ///< of Past::ids, in runs
  std::size_t located_ = 0;  ///< of those
  RunPlaces run_places_;
  std::vector<Place> places_;
  std::optional<std::size_t> examined_;  ///< of places_, once they are sorted
  DecodedEntryPtr examining_;
  std::optional<StoredEntry> stored_;  ///< of that entry
};

}  // namespace weir::broker
