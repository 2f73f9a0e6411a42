#include "tests/sim/checkers/index_checker.hpp"

#include <algorithm>
#include <optional>

#include "tests/sim/sim_node.hpp"

namespace weir::sim {

void IndexChecker::after(SimNode& node) {
  if (!node.running()) { return; }
  const broker::LocalState& state = node.node().state();
  const std::pair now(node.boot(), state.applied_index());
  if (std::exchange(checked_at_[node.place()], now) == now && !state.is_applying()) { return; }
  // While there is a pack, some members no longer have the rows that a floor lies in.
  const bool has_all_rows = state.packs().rows().empty();
  std::optional<raft::Index> first_kept;
  Position removed_to = state.topics().forgotten().to();
  std::uint64_t kept_events = 0;
  for (const auto& [name, topic] : state.topics().by_name()) {
    removed_to = std::max({removed_to, state.topics()[topic].removed_to, state.topics()[topic].tombstones_to});
    kept_events += state.events().next_offset(topic) - state.topics()[topic].first_offset;
    if (!has_all_rows) { continue; }
    if (const auto oldest = state.events().part_at(topic, state.topics()[topic].first_offset)) {
      first_kept = std::min(first_kept.value_or(oldest->log_index), oldest->log_index);
    }
  }
  if (has_all_rows && state.events().first_kept() != first_kept) {
    verdict_.fail(node.name() + " takes another entry for the oldest that is needed than its topics say");
  }
  if (state.topics().kept_event_count() != kept_events) {
    verdict_.fail(node.name() + " counts other events than its topics have");
  }
  if (state.topics().some_removed_to() != removed_to) {
    verdict_.fail(node.name() + " takes another position for the highest that was removed than its topics say");
  }
}

}  // namespace weir::sim
