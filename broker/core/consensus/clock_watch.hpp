// Lets LogTime look for jumps of the clock, logs when trouble with it begins and ends, and passes the cluster's time
// on. Runs on the core strand.
#pragma once

#include "broker/core/consensus/life.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/state/entries/log_time.hpp"

namespace weir::broker {

void watch_clock(LogTime& log_time, const Clock& clock, const Life& life);

}  // namespace weir::broker
