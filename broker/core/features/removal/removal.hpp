// The feature that finds the events which a request removes (docs/design/state.md#removing-events). The removal itself
// is a write, which every replica applies.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/core/feature.hpp"
#include "broker/core/features/removal/removal_plan.hpp"

namespace weir::broker {

class RemovalSearch;

class Removal final : public Feature {
 public:
  explicit Removal(const Kernel& kernel);
  ~Removal() override;

  /// Finds the events that the query names, among all that were committed before. Node::write then removes them.
  void plan(RemovalQuery query, std::uint32_t timeout_ms, RemovalDone done);

 private:
  const Kernel& node_;
  std::unique_ptr<RemovalSearch> search_;
};

}  // namespace weir::broker
