// Compares the indexes that a node keeps to avoid loops over all topics with the results of such loops, whenever its
// state may have changed. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "raft/types.hpp"
#include "tests/sim/checkers/verdict.hpp"

namespace weir::sim {

class SimNode;

class IndexChecker {
 public:
  explicit IndexChecker(Verdict& verdict) : verdict_(verdict) {}

  void after(SimNode& node);

 private:
  Verdict& verdict_;
  std::map<std::size_t, std::pair<std::uint64_t, raft::Index>>
      checked_at_;  ///< by node: its boot, and what was applied
};

}  // namespace weir::sim
