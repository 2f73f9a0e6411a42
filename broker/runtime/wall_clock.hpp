// The time of day for all that serves clients: tokens, revocations, `from=1h` and the like. It is the machine's, unless
// that is far from the cluster's (docs/design/state.md#the-clusters-time). Like the machine's clock, there is one for
// the process. Thread-safe.
#pragma once

#include <cstdint>
#include <optional>

namespace weir::broker {

/// In ms since 1970; 0 while neither this machine nor its cluster knows the time.
[[nodiscard]] std::uint64_t wall_clock_ms();
/// It is this time in the cluster now. Empty: the node knows no clock but its own.
void set_cluster_time(std::optional<std::uint64_t> ms);

}  // namespace weir::broker
