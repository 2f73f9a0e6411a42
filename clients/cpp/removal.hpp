// Removes stored events from a topic. The thread rule is that of the Client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cpp/client.hpp"

namespace weir::client {

/// Set either `offset` or `key`.
struct RemoveEventsOptions {
  std::optional<std::uint64_t> offset = {};
  std::optional<std::uint32_t> partition = {};  ///< of the offset
  std::string key = {};                         ///< all events of this key, in as many requests as that takes
  bool dry_run = false;                         ///< only count them
};

/// Returns how many events it has removed. A lost response is retried, and the events of that request are then not
/// counted. After an error, some events of a key may be gone already; calling it again is safe.
[[nodiscard]] Result<std::uint64_t> remove_events(Client& client, std::string_view topic,
                                                  const RemoveEventsOptions& options);

}  // namespace weir::client
