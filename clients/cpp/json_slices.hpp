#pragma once

#include <optional>
#include <string_view>

/// JSON cut into pieces that keep their bytes. Parsing and writing again would change a payload: 1.0 becomes 1E0, and
/// 12345678901234567890123 becomes something else.
namespace weir::client {

/// Returns the value of one member, unchanged.
[[nodiscard]] std::optional<std::string_view> json_member(std::string_view text, std::string_view name);

}  // namespace weir::client
