// Applies committed entries to the state machine in log order. It takes them from Raft's memory or else from disk, and
// looks up the ids that an entry needs before it applies the entry.
// Runs on the core strand. The disk outlives it; callbacks of a destroyed applier do nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/history/shelf/pack_work.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/status.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/id_prefetch.hpp"
#include "broker/core/tasks/loop.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class PackedIdSearch;

class Applier : public Task {
 public:
  struct Hooks {
    /// Called for each entry, right after it was applied.
    std::function<void(const DecodedEntry&, Applied&)> applied;
    /// Called after a run of entries, when no more can be applied at the moment or in this turn.
    std::function<void()> settled;
    /// Called when the next entry needs ids on disk that are damaged. It may take minutes to rebuild them; go_on()
    /// follows.
    std::function<void()> stalled;
    /// Called before `stalled` if the next entry needs ids from packs that cannot be read. It waits for another shelf.
    PackTrouble pack_trouble = {};
  };

  /// `cache_bytes`: the limit of cache(). `looks`: NodeConfig::looks_per_turn.
  Applier(LocalState& state, std::size_t cache_bytes, std::size_t looks, const Replica& replica, Disk& disk, Life& life,
          Loop& loop, Hooks hooks);

  /// Entries up to `index` are committed and durable here.
  void commit_to(raft::Index index);

  /// Call this when the state has new runs of ids, as the next entry may wait for them, and after a turn that was cut
  /// short.
  void go_on() { pump(); }
  /// The last turn stopped at its limit, so that other work gets a turn.
  [[nodiscard]] bool is_cut_short() const { return is_cut_short_; }

  void tick() override { pump(); }
  void reset() override { pause(); }

  /// Nothing is applied until resume(), and reads under way are ignored.
  void pause();
  /// The state is now that of a checkpoint, with this CONFIG entry in force. The entries after it may be applied.
  void resume(raft::Entry config);
  /// The CONFIG entry in force at the applied index, as it stands in the log. Requires that one was applied.
  [[nodiscard]] const raft::Entry& config() const { return config_; }
  /// The entries that were applied last, and others that somebody has read since. Readers look here first.
  [[nodiscard]] EntryCache& cache() { return cache_; }
  [[nodiscard]] const ApplyPeaks& peaks() const { return peaks_; }

 private:
  /// Makes a callback of the disk an input of the loop.
  template <class Callback>
  [[nodiscard]] auto completion(Callback callback) {
    return scope().guard(loop_.handler(std::move(callback)));
  }
  void pump();
  /// Fills queue_ from memory. Returns false if it had to ask the disk instead.
  bool refill();
  using Found = std::move_only_function<void(const std::vector<raft::Entry>&)>;
  /// Like Disk::read. `found` is not called if the applier was destroyed or paused in the meantime, or if the read
  /// fails. Finding no entry is a failure.
  void read(raft::Index first, raft::Index last, std::size_t bytes_max, Found found);
  void take(const std::vector<raft::Entry>& entries);
  /// An entry with many events has a turn for each step that prepares it. True: this turn was for such a step.
  bool ends_turn(const DecodedEntry& entry);
  /// True if everything that the first entry in queue_ refers to is at hand. Otherwise the disk is asked, or the entry
  /// waits for other runs or for the next turn.
  bool look_up(const DecodedEntryPtr& entry);
  /// The prefetch begins again if ids have moved since it began.
  void follow_moved_ids();
  /// Null if it has to be read.
  [[nodiscard]] DecodedEntryPtr earlier_entry(raft::Index index);
  void read_earlier(raft::Index first, raft::Index last);
  void ask_runs(std::vector<storage::IdKey> keys);
  void ask_packs();
  void begin_front();
  void go_on_applying();
  void fail(const storage::Error& error);

  LocalState& state_;
  EntryCache cache_;
  const std::size_t prefetch_bytes_;  ///< how much of earlier entries, or of rows of packs, is read at a time
  const std::size_t events_per_turn_;
  const Replica& replica_;
  Disk& disk_;
  Life& life_;  ///< fails if the log cannot be read or understood (FAULTS 38): no entry is skipped
  Loop& loop_;
  Hooks hooks_;
  raft::Index target_;
  std::deque<DecodedEntryPtr> queue_;  ///< contiguous from applied_index + 1
  std::deque<raft::Entry> configs_;    ///< the CONFIG entries among those in queue_
  raft::Entry config_;
  /// What is known of the next entry, until it is applied.
  struct Next {
    std::optional<IdHashes> hashes;
    std::optional<IdPrefetch> prefetch;
    ShelfPtr shelf;                         ///< as of its beginning
    std::shared_ptr<PackedIdSearch> packs;  ///< while it has more rows
    std::vector<DecodedEntryPtr> entries;   ///< of the last read, without gaps
    std::size_t steps = 0;                  ///< in which the state machine has applied it

    void drop_prefetch() {
      prefetch.reset();
      shelf.reset();
      packs.reset();
      entries.clear();
    }
    void clear() {
      drop_prefetch();
      hashes.reset();
      steps = 0;
    }
  };
  Next next_;
  DecodedEntryPtr applying_;  ///< that entry, once it was begun and has left queue_
  storage::IdRuns runs_;
  std::weak_ptr<const Shelf> shelf_;
  bool waits_for_runs_ = false;   ///< some runs that the first entry needs are damaged: it waits for new ones
  bool waits_for_shelf_ = false;  ///< the same for packs
  std::size_t reads_ = 0;         ///< disk reads under way; while there are any, pump() does nothing
  bool paused_ = false;
  bool is_cut_short_ = false;
  bool failed_ = false;
  ApplyPeaks peaks_;
};

}  // namespace weir::broker
