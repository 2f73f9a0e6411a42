// What the large headers of retained events count against quotas (docs/design/state.md#quotas). Neither the index nor
// the directory of a pack knows that, so this table has it by ranges of offsets. Runs on the core strand.
// Deterministic.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "broker/core/state/saving/indexed_table.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"

namespace weir::broker {

/// Consecutive events of a partition. They count until the last one is gone.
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
  /// Of the ranges that begin before this offset.
  [[nodiscard]] std::uint64_t bytes_before(TopicId partition, Offset offset) const;

  /// Requires the partition's latest event.
  void add(TopicId partition, Offset offset, std::uint64_t bytes);
  void drop_before(TopicId partition, Offset floor);
};

}  // namespace weir::broker
