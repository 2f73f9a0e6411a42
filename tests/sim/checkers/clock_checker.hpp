// Compares log time with true time. The models check leases, delays and retention against log time, so together they
// show that these end, and do not end early, whatever the clocks do. One thread.
#pragma once

#include <cstddef>
#include <cstdint>

#include "raft/entry.hpp"
#include "tests/sim/checkers/verdict.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class ClockChecker {
 public:
  ClockChecker(const World& world, Verdict& verdict) : world_(world), verdict_(verdict) {}

  void started(SimNode& node);
  /// `time_ms` is log time after this entry.
  void committed(const raft::Entry& entry, std::uint64_t time_ms);

 private:
  void check_lead(std::uint64_t time_ms);

  const World& world_;
  Verdict& verdict_;
  bool has_started_in_glitch_ = false;  ///< some node has, and could not know that its clock was wrong
  std::uint64_t time_ms_ = 0;
  std::uint64_t reached_us_ = 0;  ///< when log time became time_ms_
  std::size_t entries_since_ = 0;
};

}  // namespace weir::sim
