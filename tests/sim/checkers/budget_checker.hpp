// Checks that a node keeps to the budgets that it was started with: the work of every turn, that of one step of apply
// or of a read, and the bytes of earlier entries that apply holds. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "broker/core/ports/node_config.hpp"
#include "broker/core/ports/reading.hpp"
#include "tests/sim/checkers/verdict.hpp"

namespace weir::sim {

class SimNode;

class BudgetChecker {
 public:
  explicit BudgetChecker(Verdict& verdict) : verdict_(verdict) {}

  void starts(const SimNode& node, const broker::NodeConfig& config);
  void ticked(SimNode& node);
  /// A turn has ended, in which the core has run so many basic blocks (work_counter.hpp).
  void ran(SimNode& node, std::uint64_t blocks);
  /// How many turns of this node have ended.
  [[nodiscard]] std::uint64_t turns(const SimNode& node) const;
  /// A read of events has returned. It began when turns() was `asked_in`.
  void returned(SimNode& node, const broker::ReadBatch& batch, std::uint64_t asked_in);

 private:
  struct Budgets {
    std::uint64_t looks = 0;
    std::uint64_t step_work = 0;
    std::uint64_t prefetched_bytes = 0;
    std::uint64_t ticks = 0;
    std::uint64_t turns = 0;
    std::uint64_t applied_index = 0;  ///< after the last turn
  };

  Verdict& verdict_;
  std::map<std::size_t, Budgets> budgets_;  ///< by node
};

}  // namespace weir::sim
