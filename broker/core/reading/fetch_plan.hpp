// Decides which log entries a reader fetches when it misses the cache: those that it needs next, and others only where
// skipping them would cost more than reading them.
// Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/state/query/topic_search.hpp"
#include "raft/types.hpp"

namespace weir::broker {

/// About how much one fetch brings. A reader holds that much of the cache.
inline constexpr std::size_t kFetchBytes = std::size_t{1} << 20U;

/// The arguments of one Disk::read.
struct LogRange {
  raft::Index first;
  raft::Index last;
  std::size_t bytes_max = kFetchBytes;
};

struct FetchPlan {
  std::vector<LogRange> ranges;
  /// These few entries are all that the reader lacks, so it does not give way to publishers.
  bool is_small_rest = false;
};

/// Ascending. The first range begins with the row that `rows` has just found. `events_max` is how many events the
/// reader wants at a time, and `looks` bounds the search for further rows.
[[nodiscard]] FetchPlan plan_fetch(const LocalState& state, RowSearch rows, std::size_t events_max, std::size_t looks);

/// The same backward, descending. The disk cuts a range short at its end, so the entry that is needed now is a range
/// of its own. The plan ends at an entry that is cached.
[[nodiscard]] FetchPlan plan_fetch(const LocalState& state, ReverseRowSearch rows, std::size_t events_max,
                                   std::size_t looks, const std::function<bool(raft::Index)>& is_cached);

}  // namespace weir::broker
