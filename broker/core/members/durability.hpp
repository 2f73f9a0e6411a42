// Members whose writes do not survive a power cut: how they state that in their hello, and how others warn of it
// (docs/design/log.md#durability). Pure: no thread rule.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "wire/stated_settings.hpp"

namespace weir::broker {

enum class Volatility : std::uint8_t {
  no_fsync = 1,   ///< `disk.durability` is `os`
  in_memory = 2,  ///< the data directory is in a tmpfs
};

/// By name.
using VolatileVoters = std::map<std::string, Volatility>;

/// Each reason has a key of its own, which durable members leave out, so it never counts as a setting that differs.
void state_volatility(wire::SharedSettings& stated, Volatility volatility);
/// Empty for a durable member, and for one of a release that does not say.
[[nodiscard]] std::optional<Volatility> volatility_in(const wire::SharedSettings& stated);

/// One for each reason; the same on every member that knows the same.
[[nodiscard]] std::vector<std::string> volatility_warnings(const VolatileVoters& voters);

}  // namespace weir::broker
