// What the log means: topics, offsets, positions, ids, groups and tokens, decided entry by entry in log order.
// Runs on the core strand. Deterministic: no clock, no disk, no randomness. Nodes that applied the same entries are in
// the same state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/state/apply/applied.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/id_search.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/state/tables/ids/state_delta.hpp"
#include "broker/core/state/tables/table_list.hpp"

namespace weir::broker {

struct EntryScope;

class StateMachine : public StateView {
 public:
  explicit StateMachine(std::unique_ptr<BuiltHistory> built);
  ~StateMachine();
  StateMachine(StateMachine&&) noexcept;
  StateMachine& operator=(StateMachine&&) noexcept;

  /// Begins to apply the entry of `past`, which an IdPrefetch has completed. Requires entries in log order, each once.
  /// Both arguments are used until the entry is applied.
  void begin(const Past& past, const IdHashes& hashes);
  /// Looks at about `looks` events. Empty: the entry is not applied yet. Its events are not visible (PublishPass), but
  /// an entry without events has made its changes, such as a removal, and only its follow-up is left.
  std::optional<Applied> go_on(std::size_t looks);
  /// Does it all at once.
  Applied apply(const Past& past, const IdHashes& hashes);

  /// Frees some of the memory of packed entries. Each applied entry does so too. Not while one is being applied.
  void free_packed();

  // --- ids that have moved from memory to disk
  /// From now on, look-ups use these runs on disk. Memory frees its copies gradually, or at once with sweep_ids().
  void take_id_runs(storage::IdRuns runs) { tables_.ids.take_runs(std::move(runs)); }
  /// Stops once it has touched about `ids_max` ids. False: it must be called again.
  bool sweep_ids(std::size_t ids_max = SIZE_MAX) { return tables_.ids.sweep_all(ids_max); }

  // --- checkpoints (state_saving.cpp)
  /// The small tables as of applied_index().
  [[nodiscard]] std::string save() const;
  /// Saves in steps, as the tables may be large. The result is that of save() at this moment, behind `before`. Not
  /// while an entry is being applied.
  void begin_saving(std::string before);
  /// Empty = not done yet.
  [[nodiscard]] std::optional<std::string> go_on_saving(std::size_t looks);
  /// Returns the rows and ids that entries added since the last call, or since restoring. If they are many, these are
  /// the oldest, and delta_bytes() is not 0 yet.
  [[nodiscard]] std::string take_delta() { return delta_.take(); }
  [[nodiscard]] std::size_t delta_bytes() const { return delta_.bytes(); }
  /// KnownIds::restate_forever.
  bool restate_forever_ids(ForeverIds::Walk& walk, std::size_t bytes) {
    return tables_.ids.restate_forever(walk, bytes, delta_);
  }

  /// For a new object: restore() takes what save() returned. Then comes add_delta() for every delta, oldest first, and
  /// finish_restore(). Deltas from before first_needed() may be missing. After an error the object must not be used.
  [[nodiscard]] std::expected<void, std::string> restore(std::string_view state);
  [[nodiscard]] std::expected<void, std::string> add_delta(std::string_view delta);
  [[nodiscard]] std::expected<void, std::string> finish_restore();
  /// Does the longest part of finish_restore() beforehand, in steps like sweep_ids().
  bool index_restored_ids(std::size_t ids_max) { return tables_.ids.finish_restore(ids_max); }

 protected:
  /// Call this when BuiltHistory has other packs, runs or jobs.
  void follow_built();

 private:
  struct Applying;
  /// The small tables on their way into an image.
  struct Saving {
    ImageWriter image;
    TablesSaving tables;
  };

  // --- claims of ids (id_claims.cpp)
  wire::Outcome claim(const wire::IdClaim& asked, storage::IdPlace place, const Past& past);
  /// The id is claimed already, or has an event.
  wire::Outcome claim_again(const wire::IdClaim& asked, storage::IdHash hash, storage::IdPlace place, const Past& past,
                            const IdMatch& found);
  /// A release of the id of a delayed event.
  wire::Outcome cancel(const wire::IdClaim& asked, const Schedule::Row& scheduled);
  /// The same for one that was replaced.
  void free_replaced(const wire::IdClaim& asked, storage::IdHash hash, storage::IdPlace place);
  /// The refusal if that is not possible.
  std::optional<wire::Refused> claim_for_good(const wire::IdClaim& asked, storage::IdHash hash, storage::IdPlace place,
                                              const Past& past);

  /// Requires that an entry is being applied.
  [[nodiscard]] EntryScope scope();
  /// Applies an entry that has no events.
  Applied apply_at_once(const DecodedEntry& entry, const Past& past);
  /// The part of such an entry that may take several steps. True: it is finished.
  [[nodiscard]] bool follow_up(std::size_t looks);
  wire::Outcome change(const wire::TopicChange& asked);
  wire::Outcome change(const wire::TokenChange& asked);
  wire::Outcome change(const wire::GroupChange& asked);
  wire::Outcome put_group(const wire::GroupChange& asked);
  wire::Outcome give_back(const wire::GroupChange& asked);
  wire::Outcome change(const wire::KafkaChange& asked, raft::Term term, wire::Stamp stamp);
  wire::Outcome open_topic(const wire::KafkaChange& asked);
  void retain(const wire::RetainEntry& entry);
  void raise_level(wire::Level level);
  /// This entry has removed events or claims.
  void note_removal();
  void pack(const wire::PackEntry& entry, raft::Term term);
  void compact(const wire::Compaction& compaction);
  void cut(raft::Index last);
  /// Floors have risen: drops what is no longer needed.
  void follow_floors();
  /// Brings removed_to() and the ids in line with first_index().
  void follow_first_index();
  /// Frees a little of the memory that is no longer needed.
  void trim();

  /// What stands before the tables.
  void save_head(ImageWriter& image) const;
  void restore_forever_id(TopicId topic, const EventId& id, const ForeverRow& row);

  DeltaWriter delta_;
  std::vector<TopicId> removed_;  ///< by the entry that is being applied
  std::optional<Saving> saving_;  ///< in steps; one at a time
  std::unique_ptr<Applying> applying_;
};

}  // namespace weir::broker
