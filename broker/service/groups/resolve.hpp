// Finds the waiting event that an operator wants to retry, dead-letter or skip, as apply reads no events
// (docs/design/groups.md#resolving-a-waiting-event).
// Runs on the client's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>

#include "broker/service/groups/lease_events.hpp"

namespace weir::broker {

struct Resolution {
  wire::GroupChange change;
  /// Removed events of the same range, which no worker may hear of after the change.
  std::optional<RemovedRange> gap;
};

/// Completes `asked`, which has the group, the action, and in `to` a cursor from the group's list of waiting events.
boost::asio::awaitable<std::expected<Resolution, Failure>> plan_resolution(std::shared_ptr<NetThread> thread,
                                                                           wire::GroupChange asked,
                                                                           std::uint32_t timeout_ms);

}  // namespace weir::broker
