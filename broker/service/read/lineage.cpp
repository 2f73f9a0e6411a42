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
  const Baseline& baseline = cursor.context.baseline;
  const wire::KnownLosses& known = cursor.context.known_losses;
  // Dated losses are forgotten (adopt_cursor), so they need not hold.
  const Position known_to = known.as_of == raft::Index{} ? known.to : Position{};
  if (is_ancestor && std::max({cursor.position, known_to, baseline.position}) <= ancestor->position) { return {}; }
  std::string detail = "the log is in epoch " + lineage.epoch;
  if (is_ancestor) {
    detail += ", which has the events of epoch " + cursor.epoch + " only up to " +
              format_cursor(cursor.epoch, ancestor->position);
  }
  return std::unexpected(epoch_changed(detail + "; start again from earliest", lineage.epoch));
}

Decision adopt_cursor(FromCursor& from, const Lineage& lineage) {
  const CursorContext context{.baseline = from.baseline, .known_losses = from.known_losses};
  Decision holds = check_cursor({.epoch = from.epoch, .position = from.position, .context = context}, lineage);
  if (!holds || from.epoch == lineage.epoch) { return holds; }
  from.epoch = lineage.epoch;
  // The indexes of the entries that a restore has lost are used again, for other removals.
  if (from.known_losses.as_of != raft::Index{}) { from.known_losses = {}; }
  from.told = 0;  // so are the numbers of their records
  return holds;
}

Failure epoch_changed(std::string detail, std::string_view epoch) {
  return Failure{FailureKind::epoch_changed, std::move(detail)}.with("earliest", format_cursor(epoch, Position{0}));
}

Failure not_running() {
  return no_leader("this node is not part of a running cluster yet; /readyz says why");
}

}  // namespace weir::broker
