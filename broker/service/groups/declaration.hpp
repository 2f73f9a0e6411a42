// Plans a PUT of a group, so that it passes no event unnoticed (docs/design/groups.md#declarations). Apply reads no
// events, so the node that was asked searches them, and apply checks only what has happened since.
// Runs on the client's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>

#include "broker/core/state/query/group_info.hpp"
#include "broker/service/failure.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

/// An event that a group would never deliver.
struct PassedEvent {
  std::string topic;  ///< or its partition
  Offset offset;
  Position position;
  bool has_partitions = false;
};

struct GroupDeclaration {
  wire::GroupChange change;
  bool skips = false;  ///< added topics may have events before the group's place
  bool is_dry_run = false;
  std::uint32_t timeout_ms = 0;
};

struct GroupPlan {
  wire::GroupChange change;  ///< to be written
  std::optional<GroupInfo> before = {};
  std::optional<PassedEvent> passes = {};  ///< of an added topic, before the group's place
  std::optional<PassedEvent> drops = {};   ///< only in a dry run: behind its cursor, of a topic that it stops reading
};

/// If the write of the plan's change is refused as moved_on, plan again.
boost::asio::awaitable<std::expected<GroupPlan, Failure>> plan_declaration(std::shared_ptr<NetThread> thread,
                                                                           GroupDeclaration asked);

}  // namespace weir::broker
