// Groups as versions 5 to 8 of the saved state have them (state_image.hpp): each with all its ranges, finished ones
// included. Below Level::dispatch, members compare these bytes with those of the releases, so they must never change.
// Values only: no thread rule.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/tables/groups/group.hpp"

namespace weir::broker {

/// How many ranges the group has in this form.
[[nodiscard]] std::size_t whole_range_count(const Group& group);

/// Writes the ranges, between the beginning of a group and its commits.
void save_whole_ranges(ImageWriter& image, const Group& group);
/// Requires that the group's frontier is its committed position. False = they make no sense.
[[nodiscard]] bool restore_whole_ranges(ImageReader& image, Group& group);

/// What came with Level::deliveries. Writes nothing for a group without any.
void save_deliveries_of(ImageWriter& image, const std::string& name, const Group& group);
/// Reads what follows the name. False = it makes no sense.
[[nodiscard]] bool restore_deliveries_of(ImageReader& image, Group& group);

}  // namespace weir::broker
