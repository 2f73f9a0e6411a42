// Formats consumer groups for people. Pure: no thread rule.
#pragma once

#include <string>
#include <vector>

#include "clients/cpp/group_view.hpp"

namespace weir::cli {

/// One row for each group.
[[nodiscard]] std::string groups_table(const std::vector<client::GroupView>& groups);

/// One group: its row, its settings, its leases, and the events that hold it up.
[[nodiscard]] std::string group_details(const client::GroupView& group);

}  // namespace weir::cli
