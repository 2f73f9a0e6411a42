#include "broker/service/read/lineage.hpp"

#include <algorithm>
#include <utility>

namespace weir::broker {

Lineage lineage_of(const NodeStatus& status) {
  return {.epoch = status.epoch, .ancestors = status.ancestors};
}

Decision check_cursor(const Cursor& cursor, const Lineage& lineage) {
  if (lineage.epoch.empty()) { return std::unexpected(not_running()); }
  if (cursor.epoch == lineage.epoch) { return {}; }
  const auto ancestor = std::ranges::find(lineage.ancestors, cursor.epoch, &wire::Ancestor::epoch);
  const bool is_ancestor = ancestor != lineage.ancestors.end();
  if (is_ancestor && std::max({cursor.position, cursor.gap_told, cursor.baseline.position}) <= ancestor->position) {
    return {};
  }
  std::string detail = "the log is in epoch " + lineage.epoch;
  if (is_ancestor) {
    detail += ", which has the events of epoch " + cursor.epoch + " only up to " +
              format_cursor(cursor.epoch, ancestor->position);
  }
  return std::unexpected(epoch_changed(detail + "; start again from earliest", lineage.epoch));
}

Failure epoch_changed(std::string detail, std::string_view epoch) {
  return Failure{FailureKind::epoch_changed, std::move(detail)}.with("earliest", format_cursor(epoch, Position{0}));
}

Failure not_running() {
  return no_leader("this node is not part of a running cluster yet; /readyz says why");
}

}  // namespace weir::broker
