// The feature that delivers delayed events (docs/design/groups.md#delayed-events).
#pragma once

#include "broker/core/feature.hpp"

namespace weir::broker {

class Delays final : public Feature {
 public:
  explicit Delays(const Kernel& kernel) : node_(kernel) {}

  void list_tasks(TaskList& tasks) override;
  void add_counters(Counters& counters) const override;

 private:
  const Kernel& node_;
};

}  // namespace weir::broker
