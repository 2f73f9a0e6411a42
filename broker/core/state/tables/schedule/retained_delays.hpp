// The key of a batch cannot say where its delayed events will be stored, only when they are due. So a topic notes up to
// which due time they have all gone (Topic::Dedup::delays_from_ms), and this table lets that time follow its floors
// (docs/design/publishing.md#keys-of-batches). Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <span>
#include <utility>

#include "broker/core/state/saving/saved_table.hpp"
#include "broker/core/state/tables/schedule/schedule.hpp"
#include "broker/core/state/tables/topics/topics.hpp"

namespace weir::broker {

/// The delivered events of one partition. Two runs bound its size, and keep a key for about twice the retention at
/// most: the newer one grows until a floor has passed the older one.
struct RetainedDelay {
  /// A whole topic, and the number of the partition.
  using Key = std::pair<TopicId, std::uint16_t>;
  struct Run {
    std::uint64_t due_ms = 0;  ///< the earliest
    Offset end = {};           ///< after its last event; 0 = it has none
  };

  Run older = {};
  Run newer = {};

  void compared(ImageWriter& image, const Key& key) const;
  void save(ImageWriter& image, const Key& key) const;
  Key restore(ImageReader& image);
};

class RetainedDelays : public SavedTable<RetainedDelay::Key, RetainedDelay> {
 public:
  /// An event that was due at `due_ms`, or later, has been delivered at this offset.
  void add(const RetainedDelay::Key& key, Offset offset, std::uint64_t due_ms);
  /// Call this once the floors are raised. `now_ms` is log time.
  void follow(std::span<const wire::Floor> floors, const Schedule& schedule, std::uint64_t now_ms, Topics& topics);
  void forget(TopicId topic);

 private:
  /// Drops the runs that floors have passed, and returns the earliest due time of the others.
  [[nodiscard]] std::uint64_t trim(TopicId topic, const Topics& topics);
};

}  // namespace weir::broker
