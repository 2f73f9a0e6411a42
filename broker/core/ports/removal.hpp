// A request to remove events, and what a node finds for it (docs/api/topics.md#removing-events).
// Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <variant>

#include "wire/outcome.hpp"

namespace weir::broker {

/// One request examines so many events for a key, which takes less than a second.
inline constexpr std::size_t kRemovalScanMax = 100'000;

/// What is left of a removal by key: its events in (after, last].
struct RemovalCursor {
  std::string epoch;
  Position after;
  Position last;
  friend bool operator==(const RemovalCursor&, const RemovalCursor&) = default;
};

struct RemovalQuery {
  struct ByOffset {
    Offset offset;
    std::uint32_t partition = 0;
  };
  struct ByKey {
    std::string key;
    std::optional<RemovalCursor> rest = {};  ///< of an earlier plan
    std::size_t events_max = wire::kEventsPerRemovalMax;
    std::size_t scan_max = kRemovalScanMax;
  };
  std::string topic;  ///< a valid name
  std::variant<ByOffset, ByKey> events;
};

struct RemovalPlan {
  wire::TopicChange change;  ///< must not be written if its removal has no events
  std::optional<RemovalCursor> next = {};
};

/// Refused as `no_topic` if the topic, partition or offset does not exist, and as `conflict` only for the latest event
/// of a key in a compacted topic.
using PlannedRemoval = std::expected<RemovalPlan, wire::Refused>;
using RemovalDone = std::move_only_function<void(PlannedRemoval)>;

}  // namespace weir::broker
