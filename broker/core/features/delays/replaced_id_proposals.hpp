// On the leader, proposes the DEDUP entries that record the ids of replaced events
// (docs/design/publishing.md#ids-of-replaced-events). Runs on the core strand. The kernel outlives it.
#pragma once

#include "broker/core/kernel.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class ReplacedIdProposals : public Task {
 public:
  explicit ReplacedIdProposals(const Kernel& kernel) : node_(kernel) {}

  void tick() override;
  [[nodiscard]] bool is_behind() const override;
  void reset() override { proposed_ = {}; }

 private:
  const Kernel& node_;
  raft::Index proposed_;  ///< the next entry is proposed once this one is applied
};

}  // namespace weir::broker
