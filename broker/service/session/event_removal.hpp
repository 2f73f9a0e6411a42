// Removes events by offset or filter for a client (docs/api/topics.md#removing-events). Runs on the session's net
// thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <vector>

#include "broker/core/features/removal/removal_plan.hpp"
#include "broker/service/session/client_session.hpp"

namespace weir::broker {

struct RemovalRequest {
  RemovalQuery query;
  std::uint32_t timeout_ms = 0;
  bool keeps_current = false;  ///< otherwise, a key whose latest event must stay is a conflict
};

struct EventsRemoved {
  std::uint64_t count = 0;
  std::uint64_t copy_count = 0;
  std::vector<CurrentKey> current = {};
  std::optional<RemovalCursor> next = {};  ///< for RemovalQuery::rest, while events may be left
};

/// Needs `topic:`. Afterwards this node has applied the removal, unless it has lost its leader meanwhile.
[[nodiscard]] boost::asio::awaitable<std::expected<EventsRemoved, Failure>> remove_events(
    std::shared_ptr<ClientSession> session, RemovalRequest asked);

}  // namespace weir::broker
