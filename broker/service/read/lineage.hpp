// Decides which cursors hold in this log: those of its epoch, and those of the epochs that it was restored or recovered
// from, as far as both have the same events. Pure: no thread rule.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/status.hpp"
#include "broker/service/failure.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker {

struct Lineage {
  std::string epoch;  ///< empty while the node is not part of a cluster
  std::vector<wire::Ancestor> ancestors = {};
};

[[nodiscard]] Lineage lineage_of(const NodeStatus& status);

/// Passes if the positions of `cursor` mean the same in this log as in the one that issued it. Otherwise fails as
/// epoch_changed, or transiently while there is no epoch.
[[nodiscard]] Decision check_cursor(const Cursor& cursor, const Lineage& lineage);
/// The same for the start of a read or a group, which becomes one of the present epoch.
[[nodiscard]] Decision adopt_cursor(FromCursor& from, const Lineage& lineage);

/// Tells the client where it can start again in `epoch`.
[[nodiscard]] Failure epoch_changed(std::string detail, std::string_view epoch);
/// For a node without an epoch.
[[nodiscard]] Failure not_running();

}  // namespace weir::broker
