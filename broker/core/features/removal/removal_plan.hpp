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
#include <vector>

#include "broker/core/reading/event_filter.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// One request examines so many events, which takes less than a second.
inline constexpr std::size_t kRemovalScanMax = 100'000;

/// Where a removal continues. It passes its stages in this order.
struct RemovalCursor {
  enum class Stage : std::uint8_t { delayed = 1, originals = 2, copies = 3 };
  /// One pass over the positions (from, to] of each topic that may hold copies.
  struct Round {
    Position from = {};
    Position to = {};
    std::optional<TopicId> place = {};  ///< the topic that it has come to
    bool is_last = false;               ///< nothing was removed since `to`, so no copy can lie behind that
    friend bool operator==(const Round&, const Round&) = default;
  };

  std::string epoch;
  Position after;  ///< what it reads is searched up to here
  Position last;   ///< events that were published later stay
  Stage stage = Stage::originals;
  Round round = {};  ///< of Stage::copies
  friend bool operator==(const RemovalCursor&, const RemovalCursor&) = default;
};

struct RemovalQuery {
  struct ByOffset {
    Offset offset;
    std::uint32_t partition = 0;
  };
  std::string topic;                           ///< a valid name or, with a filter, a pattern
  std::variant<ByOffset, EventFilter> events;  ///< a filter has a term
  std::optional<RemovalCursor> rest = {};      ///< of an earlier plan, which has been written
  bool is_dry_run = false;                     ///< no plan will be written
  std::size_t events_max = wire::kEventsPerRemovalMax;
  std::size_t scan_max = kRemovalScanMax;
};

/// A key whose latest event was selected, and must stay.
struct CurrentKey {
  std::string topic;
  std::string key;
  friend bool operator==(const CurrentKey&, const CurrentKey&) = default;
};

struct RemovalPlan {
  wire::TopicChange change;
  std::vector<CurrentKey> current = {};
  std::optional<RemovalCursor> next = {};  ///< empty = nothing is left
  /// Set if it has delayed events. One that is delivered or moved before the write is found from here.
  std::optional<RemovalCursor> again = {};
  /// All that is left is to look for copies that are made until the write. It refuses those that come later.
  bool ends_round = false;

  [[nodiscard]] bool needs_write() const { return !change.removal.events.empty() || ends_round; }
  /// Where the removal continues after a write with this result.
  [[nodiscard]] const std::optional<RemovalCursor>& rest_after(const wire::TopicChanged& written) const {
    return again && written.removed_count + written.copy_count < change.removal.events.size() ? again : next;
  }
};

/// Refused as `no_topic` if the topic, partition or offset of a removal by offset does not exist.
using PlannedRemoval = std::expected<RemovalPlan, wire::Refused>;
using RemovalDone = std::move_only_function<void(PlannedRemoval)>;

}  // namespace weir::broker
