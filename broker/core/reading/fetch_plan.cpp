#include "broker/core/reading/fetch_plan.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {
namespace {

/// How many matching rows a plan looks at. Fewer would not show whether they lie close together; more scattered reads
/// would keep the disk's reader from apply for long.
constexpr std::size_t kPlannedRowsMin = 8;
constexpr std::size_t kPlannedRowsMax = 64;
/// Backward, no range can be left open for the disk to fill. A plan has as many rows as a page has events, up to this.
constexpr std::size_t kPlannedRowsBackwardMax = 1024;
/// What a subscriber may have missed during a reconnect.
constexpr std::size_t kSmallRestRows = 16;
/// Reading through a gap of this size costs about as much as another read.
constexpr std::size_t kGapBytesMax = std::size_t{16} << 10U;
/// The index knows only the size of bodies. These are estimates for the rest of an entry, and of an event.
constexpr std::size_t kEntryFrameBytes = 256;
constexpr std::size_t kEventFrameBytes = 64;
/// The events of so many topics of a row stand for all of its events.
constexpr std::size_t kSampledParts = 4;

/// The estimated size of the events in rows [first, end). Counting stops once it has reached `enough`.
[[nodiscard]] std::size_t estimated_bytes(const EventIndex& events, std::size_t first, std::size_t end,
                                          std::size_t enough) {
  std::size_t bytes = 0;
  for (std::size_t row = first; row < end && bytes < enough; ++row) {
    std::size_t sampled_bytes = 0;
    std::size_t sampled_count = 0;
    for (std::size_t number = 0; number < std::min(events.part_count(row), kSampledParts); ++number) {
      const TopicPart part = events.part_of(row, number);
      sampled_bytes += part.bytes + part.count * kEventFrameBytes;
      sampled_count += part.count;
    }
    const std::size_t count = events.first_position(row + 1) - events.first_position(row);
    bytes += sampled_bytes * count / std::max<std::size_t>(sampled_count, 1);
  }
  return bytes;
}

/// Joins rows to ranges. They are added in one direction.
class PlannedRanges {
 public:
  explicit PlannedRanges(const EventIndex& events) : events_(events) {}

  void add(const EntryRow& stored) {
    const raft::Index index = stored.log_index;
    const std::size_t row = events_.row_at(stored.first_position);
    std::size_t gap_bytes = ranges_.empty() ? kGapBytesMax : bytes_between(index, row);
    if (gap_bytes >= kGapBytesMax) {
      ranges_.push_back({.first = index, .last = index, .bytes_max = 0});
      gap_bytes = 0;
    }
    const std::size_t bytes = gap_bytes + kEntryFrameBytes + estimated_bytes(events_, row, row + 1, kFetchBytes);
    LogRange& range = ranges_.back();
    range = {.first = std::min(range.first, index),
             .last = std::max(range.last, index),
             .bytes_max = range.bytes_max + bytes};
    bytes_ += bytes;
    last_index_ = index;
    last_row_ = row;
  }
  [[nodiscard]] bool has_room() const { return bytes_ < kFetchBytes && ranges_.size() < kPlannedRowsMax; }

  [[nodiscard]] std::vector<LogRange> take() && {
    // Estimates may be too low. A range that is cut short all the same only causes another fetch.
    for (LogRange& range : ranges_) { range.bytes_max += kFetchBytes / ranges_.size(); }
    return std::move(ranges_);
  }

 private:
  /// The estimated size of what lies between this entry and the one that was added last.
  [[nodiscard]] std::size_t bytes_between(raft::Index index, std::size_t row) const {
    const std::uint64_t entries = std::max(index, last_index_) - std::min(index, last_index_) - 1;
    // Looking at the rows misses the processor's cache, and cannot change the outcome.
    if (entries * kEntryFrameBytes >= kGapBytesMax) { return kGapBytesMax; }
    return (entries * kEntryFrameBytes) +
           estimated_bytes(events_, std::min(row, last_row_) + 1, std::max(row, last_row_), kGapBytesMax);
  }

  const EventIndex& events_;
  std::vector<LogRange> ranges_;
  std::size_t bytes_ = 0;
  raft::Index last_index_;
  std::size_t last_row_ = 0;
};

}  // namespace

FetchPlan plan_fetch(const LocalState& state, RowSearch rows, std::size_t events_max, std::size_t looks) {
  std::size_t rows_left = std::clamp(events_max, kPlannedRowsMin, kPlannedRowsMax);
  PlannedRanges planned(state.events());
  std::size_t count = 0;
  RowSearch::Found found = RowSearch::Found::row;
  while (found == RowSearch::Found::row) {
    planned.add(rows.row());
    ++count;
    if (--rows_left == 0 || !planned.has_room()) { break; }
    found = rows.next(rows.row().first_position.prev() + rows.row().stored_count, looks);
  }
  std::vector<LogRange> ranges = std::move(planned).take();
  // All rows lie close together, so those that follow probably do too.
  if (rows_left == 0 && ranges.size() == 1) {
    ranges = {{.first = ranges.front().first, .last = state.applied_index()}};
  }
  return {.ranges = std::move(ranges), .is_small_rest = found == RowSearch::Found::nothing && count <= kSmallRestRows};
}

FetchPlan plan_fetch(const LocalState& state, ReverseRowSearch rows, std::size_t events_max, std::size_t looks,
                     const std::function<bool(raft::Index)>& is_cached) {
  const raft::Index needed = rows.row().log_index;
  std::size_t rows_left = std::clamp(events_max, kPlannedRowsMin, kPlannedRowsBackwardMax);
  PlannedRanges planned(state.events());
  while (--rows_left > 0 && planned.has_room() &&
         rows.next(rows.row().first_position.prev(), looks) == RowSearch::Found::row &&
         !is_cached(rows.row().log_index)) {
    planned.add(rows.row());
  }
  std::vector<LogRange> ranges = std::move(planned).take();
  ranges.insert(ranges.begin(), {.first = needed, .last = needed});
  return {.ranges = std::move(ranges)};
}

}  // namespace weir::broker
