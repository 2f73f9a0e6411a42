// The settings that must be equal on all members. Members compare them (broker/core/members/member_settings.hpp).
#pragma once

#include <span>
#include <string_view>

#include "broker/config/config.hpp"
#include "wire/stated_settings.hpp"

namespace weir::broker {

[[nodiscard]] bool must_be_equal(std::string_view key);

/// What a node with these settings states to its peers.
[[nodiscard]] wire::SharedSettings shared_settings_of(std::span<const EffectiveSetting> in_force);

}  // namespace weir::broker
