// Removes stored events from a topic. The thread rule is that of the Client.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/client.hpp"
#include "clients/cpp/filter.hpp"

namespace weir::client {

/// Set either `offset`, or `key` and `filter`.
struct RemoveEventsOptions {
  std::optional<std::uint64_t> offset = {};
  std::optional<std::uint32_t> partition = {};  ///< of the offset
  std::string key = {};                         ///< counts as one of the filter's keys
  bool dry_run = false;                         ///< only count them
  EventFilter filter = {};                      ///< all that a read with it returns, in as many requests as that takes
  /// A key whose latest event must stay, as in a compacted topic, is listed in the result. Otherwise it is an error.
  bool keep_current = false;
};

struct RemovedEvents {
  struct Key {
    std::string topic;
    std::string key;
    friend std::strong_ordering operator<=>(const Key&, const Key&) = default;
  };
  std::uint64_t events = 0;
  std::uint64_t copies = 0;  ///< dead letters, replayed ones, and delayed events
  std::vector<Key> current = {};
};

/// With a filter, `topic` may be a pattern. A lost response is retried, and the finished removal then gives
/// errc::outcome_unknown for want of a count. After an error, some events may be gone already; calling it again is
/// safe.
[[nodiscard]] Result<RemovedEvents> remove_events(Client& client, std::string_view topic,
                                                  const RemoveEventsOptions& options);

}  // namespace weir::client
