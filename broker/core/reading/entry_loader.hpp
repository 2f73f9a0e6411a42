// Brings log entries from the disk into the cache, for readers.
// Runs on the core strand. Everything that it is given outlives it. Open loads end with ReadError::stopping.
#pragma once

#include <expected>
#include <functional>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/reading/fetch_plan.hpp"
#include "broker/core/reading/read_pace.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class EntryLoader {
 public:
  /// The result is the first entry that was asked for; null if it has left the log.
  using Done = std::move_only_function<void(std::expected<DecodedEntryPtr, ReadError>)>;

  /// `damaged` is called if the disk returned wrong bytes, or none.
  EntryLoader(const LocalState& state, EntryCache& cache, Disk& disk, ReadPace& pace,
              std::function<void(const storage::Error&)> damaged)
      : state_(state), cache_(cache), disk_(disk), pace_(pace), damaged_(std::move(damaged)) {}

  /// Null if the entry is not in the cache.
  [[nodiscard]] DecodedEntryPtr cached(raft::Index index) { return cache_.find(index); }
  /// Reads one entry at once.
  void load(raft::Index index, Done done) { load_ranges({{.first = index, .last = index}}, std::move(done)); }
  /// Reads the ranges when ReadPace allows it, or at once if they are a small rest.
  void fetch(FetchPlan plan, Done done);

 private:
  using Entries = std::expected<std::vector<raft::Entry>, storage::Error>;
  /// What the disk returned for the range that begins with `first`.
  struct RangeRead {
    raft::Index first;
    Entries entries;
  };

  void load_ranges(const std::vector<LogRange>& ranges, Done done);
  [[nodiscard]] std::expected<DecodedEntryPtr, ReadError> cache_all(const std::vector<RangeRead>& reads);
  [[nodiscard]] std::expected<DecodedEntryPtr, storage::Error> cache_range(const RangeRead& read);

  const LocalState& state_;
  EntryCache& cache_;
  Disk& disk_;
  ReadPace& pace_;
  std::function<void(const storage::Error&)> damaged_;
  Scope scope_;
};

}  // namespace weir::broker
