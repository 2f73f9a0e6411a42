// Says so if this node's writes would not survive a power cut. Any thread, once the data directory exists.
#pragma once

#include "broker/config/config.hpp"
#include "broker/runtime/log.hpp"
#include "wire/stated_settings.hpp"

namespace weir::broker {

/// Adds it to what the node states to its peers.
void state_durability(const Config& config, wire::SharedSettings& stated);
void log_durability(const Config& config, const Log& log);

}  // namespace weir::broker
