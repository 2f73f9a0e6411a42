// What retained events count against quotas besides their payloads (docs/design/state.md#quotas). Neither the index
// nor the directory of a pack knows that, so this table has it by ranges of offsets. Runs on the core strand.
// Deterministic.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "broker/core/state/saving/indexed_table.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"

namespace weir::broker {

/// From Level::whole_usage on, every event counts. A range then grows up to this size in any case, so that a million
/// small topics have one row each, and a floor within such a range takes away its share.
inline constexpr std::uint64_t kSmallRangeBytes = 4096;

/// Consecutive events of a partition. Unless the range is small, they count until the last one is gone.
struct HeaderRange {
  /// The partition, and the first offset.
  using Key = std::pair<TopicId, Offset>;

  Offset last;
  std::uint64_t bytes = 0;

  void compared(ImageWriter& image, const Key& key) const;
  void save(ImageWriter& image, const Key& key) const;
  Key restore(ImageReader& image);
};

struct HeaderTotals {
  std::map<TopicId, std::uint64_t> bytes;

  void add(const HeaderRange::Key& key, const HeaderRange& range) { bytes[key.first] += range.bytes; }
  void remove(const HeaderRange::Key& key, const HeaderRange& range);
};

class HeaderSizes : public IndexedTable<HeaderRange::Key, HeaderRange, HeaderTotals> {
 public:
  [[nodiscard]] std::uint64_t bytes_of(TopicId partition) const;
  /// Where the range begins that this offset would divide; the offset itself if there is none.
  [[nodiscard]] Offset boundary_at(TopicId partition, Offset offset) const;
  /// Of the ranges that begin before this offset.
  [[nodiscard]] std::uint64_t bytes_before(TopicId partition, Offset offset) const;

  /// The last position when Level::whole_usage came into force; kNumberLimit below that level.
  [[nodiscard]] Position whole_after() const { return whole_after_; }
  void count_whole_after(Position position) { whole_after_ = position; }

  /// Requires the partition's latest events.
  void add(TopicId partition, Offset first, HeaderRange added);
  void drop_before(TopicId partition, Offset floor);

 private:
  [[nodiscard]] bool counts_whole() const { return whole_after_ != Position{kNumberLimit}; }

  Position whole_after_{kNumberLimit};
};

}  // namespace weir::broker
