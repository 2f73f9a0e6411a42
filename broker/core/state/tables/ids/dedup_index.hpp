// Which ids were stored, and where: maps the hash of an id to the log entries that may hold it. Derived by apply.
// Runs on the state machine's strand.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "raft/types.hpp"
#include "storage/ids/id_run.hpp"

namespace weir::broker {

/// Takes 16 to 24 bytes per id until the id is in a run. Together with the runs, find never misses an id that was
/// inserted. A place that it returns is only a candidate, which the caller confirms in the log. So equal hashes of
/// different ids cost a look-up, never an event.
class DedupIndex {
 public:
  DedupIndex();
  ~DedupIndex();
  DedupIndex(DedupIndex&&) noexcept;
  DedupIndex& operator=(DedupIndex&&) noexcept;

  struct Id {
    storage::IdHash hash;
    storage::IdPlace place;
  };

  void insert(storage::IdHash hash, storage::IdPlace place);
  /// Same as one by one, but the memory for each id is fetched ahead.
  void insert(std::span<const Id> ids);
  /// For a start, which brings millions of ids: they are collected, and go into one part of the table at a time, which
  /// then fits into the processor's cache. They cannot be found before finish_loading(), which frees up to 32 MiB.
  void load(std::span<const Id> ids);
  /// Stops once it has touched about `ids_max` ids. False: it must be called again.
  bool finish_loading(std::size_t ids_max = SIZE_MAX);
  /// Ids in these runs leave the table part by part (sweep). Until then they are in both.
  void take_runs(storage::IdRuns runs);
  [[nodiscard]] const storage::IdRuns& runs() const;
  /// Whether a run may hold ids with this key. Only the disk can say for certain.
  [[nodiscard]] bool runs_may_contain(storage::IdKey key) const;
  /// The runs of the shelf. They only add to candidates().
  void take_pack_runs(storage::IdRuns runs);
  /// Whether the ids of this entry are in a run.
  [[nodiscard]] bool is_in_runs(raft::Index log_index) const;

  /// Ids of entries before `index` are no longer needed. find() may still return them until sweep() has removed them.
  /// Runs that have no others are let go.
  void forget_before(raft::Index index);
  /// Removes forgotten ids from one of the table's 1,024 parts. This takes about a millisecond at 100 million ids, and
  /// hardly any time if there is nothing to remove. After a part in which many ids have stayed, it skips some calls.
  void sweep();
  /// Does all of sweep()'s work, after that of finish_loading(). `ids_max` and the result are as there.
  bool sweep_all(std::size_t ids_max = SIZE_MAX);
  /// The places in the table, in order of insertion; nearly always none or one.
  [[nodiscard]] std::vector<storage::IdPlace> find(storage::IdHash hash) const;
  [[nodiscard]] bool may_contain(storage::IdHash hash) const;
  /// Which of these ids may have been inserted, in the table or in runs: their numbers, ascending. Nearly all ids of
  /// events are new, and the table and the filters of runs are larger than the processor's caches. So memory is asked
  /// ahead, and several look-ups wait for it at the same time.
  [[nodiscard]] std::vector<std::uint32_t> candidates(std::span<const storage::IdHash> hashes) const;
  /// Grows whenever candidates() may have found more than before.
  [[nodiscard]] std::uint64_t additions() const;
  /// Counts the ids in runs and in the table, including those that sweep() has yet to remove.
  [[nodiscard]] std::uint64_t size_with_runs() const;
  // --- only the table, including ids that sweep() has yet to remove
  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::size_t memory_bytes() const;

 private:
  struct Table;
  std::unique_ptr<Table> table_;
};

}  // namespace weir::broker
