// Recognizes nearly all valid JSON in one pass, without allocating. It is the fast path of find_json_fault(), and
// never the reason for a refusal: what it does not recognize goes to the parser. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "values/json_slices.hpp"

namespace weir::broker {

/// True only if parse_for_json_fault() finds no fault. False for all other texts, and for valid ones that have a
/// repeated name, a lone surrogate, an escape in a name, an exponent of more than 4 digits, more than 128 levels, or
/// more than 512 names in the objects that are open at one time.
[[nodiscard]] bool is_usual_json(std::string_view text, std::size_t depth_max);

/// Recognizes an object, and lists its members in the same pass. Their names have no escapes. Returns nullopt unless
/// `text` is an object and is_usual_json().
[[nodiscard]] std::optional<values::JsonMembers> usual_json_members(std::string_view text, std::size_t depth_max);

}  // namespace weir::broker
