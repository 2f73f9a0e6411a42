// The runs that say which pack holds an id or a topic (PackStore::index; storage/README.md#runs-of-packs). They are a
// chain like that of the log's ids, but derived from packs.
//
// Thread rule: runs() from any thread; all else one call at a time. Uses a mutex: docs/design/log.md#locks.
#pragma once

#include <atomic>
#include <cstddef>
#include <expected>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "storage/ids/id_run_files.hpp"
#include "storage/packs/pack_store.hpp"

namespace weir::storage {

/// Whether more than half of the runs' keys are in none of `packs`, or there are runs without any pack.
[[nodiscard]] bool are_mostly_unused(const IdRuns& runs, std::span<const IndexedPack> packs);

class PendingRun;

class PackRuns {
 public:
  /// How many keys, besides those of one pack, are held in memory before they go into a run.
  static constexpr std::size_t kKeysInMemory = std::size_t{1} << 20U;
  /// Keys wait in memory only while this many come at a time. So a start reads at most 32 packs for them.
  static constexpr std::size_t kPendingKeysMin = std::size_t{1} << 15U;

  /// Removes temporary runs, and those that are damaged or follow a gap.
  [[nodiscard]] static std::expected<std::unique_ptr<PackRuns>, Error> open(const std::string& generation,
                                                                            std::size_t keys_in_memory = kKeysInMemory);

  [[nodiscard]] IdRuns runs() const;
  /// See PackStore::index.
  [[nodiscard]] std::expected<void, Error> update(std::span<const IndexedPack> packs, const KeysOf& keys_of,
                                                  OldKeys old_keys);
  /// Whether update() may leave the rest of a large merge to its next calls.
  void pace_merges(bool are_paced);
  /// See PackStore::forget_runs_behind.
  void forget_behind(raft::Index index);

 private:
  using Done = std::expected<void, Error>;
  PackRuns(const std::string& generation, std::shared_ptr<IdRunFiles> durable, std::size_t keys_in_memory);
  /// Empties `chain`, fills it from `packs`, and uses it from then on.
  [[nodiscard]] Done rebuild(IdRunFiles& chain, std::span<const IndexedPack> packs, const KeysOf& keys_of);
  /// Takes the keys of all packs that end behind the runs. They wait in memory, or make one run with those that do. So
  /// a crash leaves all of these or none.
  [[nodiscard]] Done extend(IdRunFiles& chain, std::span<const IndexedPack> packs, const KeysOf& keys_of);
  [[nodiscard]] Done add_run(IdRunFiles& chain, std::span<const IndexedPack> packs, const KeysOf& keys_of);
  /// Null unless there are pending keys that continue this entry.
  [[nodiscard]] std::shared_ptr<const PendingRun> pending_behind(raft::Index covered) const;
  void set_pending(std::shared_ptr<const PendingRun> pending);

  const std::size_t keys_in_memory_;
  const std::shared_ptr<IdRunFiles> durable_;
  /// Takes the place of damaged runs until they may be renewed. A start, which may need other keys, does not use it.
  IdRunFiles interim_;
  IdRunFiles drafts_;  ///< parts of the run that is being made; their indexes only count them
  std::atomic<IdRunFiles*> in_use_;
  bool has_rebuild_failed_ = false;
  mutable std::mutex mutex_;  // protects pending_
  std::shared_ptr<const PendingRun> pending_;
};

}  // namespace weir::storage
