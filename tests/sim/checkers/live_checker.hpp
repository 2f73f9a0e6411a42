// Live delivery: each node has a thread with a LiveRouter, whose subscribers join late, take a part of what is pushed,
// and leave. What they are offered must be exactly the model's events. It has dice of its own and changes nothing in
// the cluster. One thread.
#pragma once

#include <cstddef>
#include <map>
#include <memory>

#include "tests/sim/checkers/model.hpp"
#include "tests/sim/checkers/verdict.hpp"
#include "tests/sim/sim_node.hpp"

namespace weir::sim {

class LiveChecker {
 public:
  LiveChecker(Verdict& verdict, const Model& model) : verdict_(verdict), model_(model) {}

  void started(SimNode& node);
  /// Requires a model that has all that the node has applied.
  void after(SimNode& node);

 private:
  class Subscriber;
  class Thread;

  Verdict& verdict_;
  const Model& model_;
  std::map<std::size_t, std::shared_ptr<Thread>> threads_;  ///< by the node's place
};

}  // namespace weir::sim
