// Makes the planned changes in an order in which no topic, not even for a moment, has a limit that it has neither
// before nor after them. Main thread only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "clients/cli/apply/plan.hpp"

namespace weir::cli {

/// Sets PlannedChange::is_done. Stops at the first failure. `own_token`: the name of the one that makes the requests.
[[nodiscard]] std::optional<PlanFailure> roll_out(RequestPool& pool, std::vector<PlannedChange>& plan,
                                                  const std::string& own_token);

}  // namespace weir::cli
