// What the compiler calls at each basic block of the woven core.
#include "tests/sim/work_counter.hpp"

// NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming)
extern "C" void __sanitizer_cov_trace_pc() {
  ++weir::sim::blocks_run();
}
