// Stands for a node's net thread, which may compress a request on its way to the core. One thread.
#pragma once

#include "broker/core/ports/write_job.hpp"

namespace weir::sim {

class SimNode;
struct World;

/// With Feature::frames, two of three requests get frames, if the node has their level. Those are tiny, so that entries
/// mix them with plain bodies, and a retry often comes in the other form. Requires a running node.
[[nodiscard]] broker::WriteRequest perhaps_framed(const World& world, SimNode& node, broker::WriteRequest request);

}  // namespace weir::sim
