// How fast a node may take events from its clients (docs/design/limits.md#backpressure). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <string>

namespace weir::broker {

struct Backpressure {
  std::uint64_t bytes_per_s = 0;  ///< for all its publishers together; 0 = no limit
  std::string member = {};        ///< whose backlog of packing sets the limit
  std::string why_full = {};      ///< why the node refuses events; empty = it does not
  bool wants_frames = false;      ///< batches should be compressed before the log (wire/framer.hpp)
};

}  // namespace weir::broker
