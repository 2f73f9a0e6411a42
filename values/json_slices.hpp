// JSON cut into pieces that keep their bytes. Parsing and writing again would change a payload: 1.0 becomes 1E0, and
// 12345678901234567890123 becomes something else. Values are only read as far as needed to find their ends, so a caller
// that needs valid JSON checks it first. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::values {

/// Names, without quotes and with their escapes as written, and values, without spaces around them.
using JsonMembers = std::vector<std::pair<std::string_view, std::string_view>>;

// Both stop at `count_max`, and do not look at the rest.

/// The members of an object in their order. Returns nullopt if `text` is not one object.
[[nodiscard]] std::optional<JsonMembers> json_members(std::string_view text, std::size_t count_max = SIZE_MAX);

/// The items of an array in their order. Returns nullopt if `text` is not one array.
[[nodiscard]] std::optional<std::vector<std::string_view>> json_items(std::string_view text,
                                                                      std::size_t count_max = SIZE_MAX);

}  // namespace weir::values
