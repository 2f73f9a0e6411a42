#include "tests/sim/checkers/budget_checker.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/history/shelf/local_state.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {
namespace {

/// A node reports its peaks since its start, so a few checks a second miss next to nothing.
constexpr std::uint64_t kTicksPerBudgetCheck = 25;

// The basic blocks that a turn may run. A million take about a millisecond.
constexpr std::uint64_t kBlocksPerTurn = 1'000'000;
constexpr std::uint64_t kBlocksPerLook = 500;
/// Apply goes on with the next entry until it has seen 1 MiB of them.
constexpr std::uint64_t kBlocksPerEntry = 100'000;

}  // namespace

/// As docs/design/limits.md states them.
void BudgetChecker::starts(const SimNode& node, const broker::NodeConfig& config) {
  budgets_[node.place()] = {.looks = config.looks_per_turn,
                            .step_work = (config.looks_per_turn + 1) / 2,
                            .prefetched_bytes = config.entry_cache_bytes / 8};
}

void BudgetChecker::ran(SimNode& node, std::uint64_t blocks) {
  Budgets& budgets = budgets_[node.place()];
  ++budgets.turns;
  if (!node.running()) { return; }
  const std::uint64_t applied = node.node().state().applied_index().value;
  const std::uint64_t entries = applied - std::min(applied, std::exchange(budgets.applied_index, applied));
  const std::uint64_t allowed = kBlocksPerTurn + (budgets.looks * kBlocksPerLook) + (entries * kBlocksPerEntry);
  if (blocks > allowed) {
    verdict_.fail(node.name() + " has run " + std::to_string(blocks) + " basic blocks in a turn that applied " +
                  std::to_string(entries) + " entries, with a budget of " + std::to_string(allowed));
  }
}

std::uint64_t BudgetChecker::turns(const SimNode& node) const {
  return budgets_.at(node.place()).turns;
}

/// Each entry of the log takes a look, and a turn may begin one more than it has looks for.
void BudgetChecker::returned(SimNode& node, const broker::ReadBatch& batch, std::uint64_t asked_in) {
  const Position packed = node.node().state().shelf()->last_position;
  std::uint64_t entries = 0;
  const wire::PublishView* last = nullptr;
  for (const broker::ReadEvent& event : batch.events) {
    if (event.position > packed && std::exchange(last, event.entry.get()) != event.entry.get()) { ++entries; }
  }
  const std::uint64_t taken = turns(node) - asked_in + 1;
  const std::uint64_t looks = budgets_.at(node.place()).looks;
  if (entries > taken * (looks + 1)) {
    verdict_.fail(node.name() + " has read " + std::to_string(entries) + " entries in " + std::to_string(taken) +
                  " turns of " + std::to_string(looks) + " looks");
  }
}

void BudgetChecker::ticked(SimNode& node) {
  Budgets& budgets = budgets_.at(node.place());
  if (!node.running() || ++budgets.ticks % kTicksPerBudgetCheck != 0) { return; }
  const broker::ApplyPeaks peaks = node.node().counters().ids.apply;
  if (peaks.step_work > budgets.step_work) {
    verdict_.fail(node.name() + " has looked at " + std::to_string(peaks.step_work) +
                  " events or ids in one step of apply, with a budget of " + std::to_string(budgets.step_work));
  }
  if (peaks.prefetched_bytes > budgets.prefetched_bytes) {
    verdict_.fail(node.name() + " has held " + std::to_string(peaks.prefetched_bytes) +
                  " bytes of earlier entries for apply, with a budget of " + std::to_string(budgets.prefetched_bytes));
  }
}

}  // namespace weir::sim
