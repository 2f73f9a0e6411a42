// A chain of runs of ids in one generation. They are derived, from checkpoints or from packs: runs that are damaged,
// unfinished or missing are removed and made again. Chains of different names never touch each other's files.
//
// Thread rule: runs() and covered() from any thread; all other functions one call at a time, except that
// try_forget_before() may run beside take_ids().
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/ids/id_run.hpp"
#include "storage/ids/id_run_merge.hpp"

namespace weir::storage {

class CheckpointFiles;

class IdRunFiles {
 public:
  /// This many runs of about the same size, and smaller ones after them, are merged into one of the next size. So an id
  /// is written once for each size, and a look-up asks only a handful of filters.
  static constexpr std::ptrdiff_t kFanIn = 4;
  /// With this many runs, add() merges them itself.
  static constexpr std::size_t kRunsMax = 16;

  /// Opens the existing runs that are still useful: their entries are needed by the log, from `first_needed` on, and
  /// covered by checkpoints, up to `last_covered`.
  [[nodiscard]] static std::expected<std::shared_ptr<IdRunFiles>, Error> find(const std::string& generation,
                                                                              raft::Index first_needed,
                                                                              raft::Index last_covered,
                                                                              std::string_view chain = kLogIdsChain);

  explicit IdRunFiles(std::string generation, std::string_view chain = kLogIdsChain)
      : generation_(std::move(generation)), chain_(chain), begun_(generation_ + "/" + chain_ + ".new") {}

  [[nodiscard]] IdRuns runs() const;
  /// The last entry whose ids are in a run; 0 = there is none.
  [[nodiscard]] raft::Index covered() const;
  /// Makes runs of the ids that checkpoints up to `up_to` have in their deltas (LogStore::move_ids). Ids of entries
  /// before `first_needed` are no longer needed. An error leaves the runs that were made so far.
  [[nodiscard]] std::expected<void, Error> take_ids(const CheckpointFiles& checkpoints, raft::Index up_to,
                                                    const IdsOf& ids_of, raft::Index first_needed);

  /// Adds the ids of entries [covered() + 1, last]. Durable on return. An error changes no run.
  [[nodiscard]] std::expected<void, Error> add(raft::Index last, const IdBuckets& ids, raft::Index first_needed);
  /// The same with all ids of `parts`, which are runs of another chain.
  [[nodiscard]] std::expected<void, Error> add_merged(raft::Index last, const IdRuns& parts);
  /// Merges runs as kFanIn says, without ids of entries before `first_needed`. If this fails, there are more runs until
  /// the next time. Call it after the last of several add() calls, so that the new runs are merged at once.
  void merge(raft::Index first_needed);
  /// From now on, a call of merge() takes each merge only so many ids further, or kFanIn times those of the newest run.
  /// A large one then goes on with the next calls, and is complete before its like is due.
  void pace_merges(std::uint64_t ids) { merge_step_ids_ = ids; }
  /// Removes runs whose entries all lie before `index`.
  void forget_before(raft::Index index);
  /// The same, unless take_ids() is running.
  void try_forget_before(raft::Index index);
  /// Removes runs that have an entry behind `index`.
  void forget_behind(raft::Index index);
  /// Removes a run that was found damaged and all after it, because each run must begin where the one before ends.
  void forget_damaged();
  /// Removes all runs, durably.
  [[nodiscard]] std::expected<void, Error> clear();

 private:
  /// A merge that has begun. Unless it is completed, its file goes with it.
  struct Merge {
    Merge(IdRuns merged, std::string written) : parts(std::move(merged)), path(std::move(written)) {}
    Merge(const Merge&) = delete;
    Merge& operator=(const Merge&) = delete;
    ~Merge();

    const IdRuns parts;
    const std::string path;
    MergeStep step;
  };
  enum class Merging : std::uint8_t { goes_on = 1, complete = 2, failed = 3 };

  [[nodiscard]] std::string path_of(raft::Index first, raft::Index last) const;
  /// Gives a file that was written its final name.
  [[nodiscard]] std::expected<std::shared_ptr<const IdRun>, Error> put_in_place(const std::string& written,
                                                                                raft::Index first, raft::Index last);
  /// Makes the file `begun_` the next run if it was `written`, and removes it otherwise.
  [[nodiscard]] std::expected<void, Error> append(raft::Index last, std::expected<void, Error> written);
  /// Null if none is due among the runs behind those that are being merged.
  [[nodiscard]] Merge* next_merge();
  /// A merge that is complete replaces its parts.
  [[nodiscard]] Merging go_on(Merge& merge, std::uint64_t ids, raft::Index first_needed);
  void publish(IdRuns runs);
  /// Removes all other runs.
  void keep(IdRuns kept);

  const std::string generation_;
  const std::string chain_;
  const std::string begun_;   ///< the path of a run until it is complete
  std::mutex taking_mutex_;   // held by take_ids()
  mutable std::mutex mutex_;  // protects runs_ (docs/design/publishing.md#ids-on-disk)
  IdRuns runs_;
  std::uint64_t merge_step_ids_ = UINT64_MAX;
  std::list<Merge> merges_;  ///< that go on, in the order of the log
};

}  // namespace weir::storage
