// Checks that all changes of a plan fit the cluster's limits together, where a dry run checks only one. Main thread
// only.
#pragma once

#include <vector>

#include "clients/cli/apply/plan.hpp"

namespace weir::cli {

/// What the plan frees does not count, as its changes run side by side.
[[nodiscard]] client::Result<void> check_capacity(client::Client& broker, const std::vector<PlannedChange>& plan);

}  // namespace weir::cli
