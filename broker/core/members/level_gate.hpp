// Decides when a cluster moves to a higher feature level (wire/level.hpp): once all its members know that level, none
// is told to hold it back, and all are connected. A member that is stopped may return as an older release.
// Pure functions: no thread rule.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/core/members/membership.hpp"
#include "broker/core/ports/status.hpp"
#include "wire/config_entry.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

/// The highest level that all members allow.
struct LevelAllowed {
  wire::Level level = wire::Level::first;
  std::vector<HeldBack> held_back;  ///< the members that keep it below the highest level that this node knows
};

/// `self` is this node's own hello. A member without a hello in `peers` allows wire::kLevelServed: if it returns with
/// a release that knows less, the handshake refuses it.
[[nodiscard]] LevelAllowed level_allowed(const wire::ConfigEntry& config, const wire::Hello& self, const Peers& peers);

/// Those that keep the cluster from serving.
[[nodiscard]] std::vector<HeldBack> below_served(std::vector<HeldBack> held_back);

/// "n2 (runs an older weir, which knows level 8), n3 (is not connected)"
[[nodiscard]] std::string to_text(const std::vector<HeldBack>& held_back);

}  // namespace weir::broker
