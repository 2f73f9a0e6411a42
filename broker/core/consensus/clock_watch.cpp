#include "broker/core/consensus/clock_watch.hpp"

namespace weir::broker {

void watch_clock(LogTime& log_time, const Clock& clock, const Life& life) {
  const ClockStatus before = log_time.status();
  log_time.watch(clock);
  life.cluster_time_is(log_time.cluster_ms(clock));
  const ClockStatus& now = log_time.status();
  if ((before.jump_ms == 0) != (now.jump_ms == 0)) {
    life.notice(now.jump_ms == 0 ? "log time follows this node's clock again" : jump_warning(now));
  }
  if ((before.log_ahead_ms == 0) != (now.log_ahead_ms == 0)) {
    life.notice(now.log_ahead_ms == 0 ? "log time agrees with this node's clock again" : log_ahead_warning(now));
  }
}

}  // namespace weir::broker
