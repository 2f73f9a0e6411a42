// Checks that a text is JSON within weir's limits, without building a tree: any payload costs one pass and a list of
// its keys. Refuses what RFC 8259 refuses, nesting beyond depth_max, bytes that are not UTF-8 and,
// outside payloads, repeated names and lone surrogates (FAULTS 95). Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "values/input_error.hpp"

namespace weir::broker {

/// A payload may have a name twice in an object, or half of a surrogate pair in a string, as weir only stores it.
enum class JsonRole : std::uint8_t {
  /// weir reads it. Its payloads are the members `data` of the outermost object, and of objects in arrays.
  envelope = 1,
  payload = 2,
  /// A payload whose type is guessed. A lone surrogate makes it text, as a retry must get the type of its original.
  untyped = 3,
};

/// Ends the text of an error.
inline constexpr std::string_view kLoneSurrogate =
    "half of a surrogate pair, such as a cut emoji, which UTF-8 cannot hold";

/// The kind of fault, for callers that know its likely cause.
enum class JsonFaultKind : std::uint8_t {
  malformed = 1,
  cut = 2,       ///< the text ends inside a value
  followed = 3,  ///< another value may follow
  too_deep = 4,
};
struct JsonFault {
  JsonFaultKind kind = JsonFaultKind::malformed;
  std::string text;  ///< what is wrong, and where

  [[nodiscard]] values::InputError error() const {
    return {kind == JsonFaultKind::too_deep ? values::Reason::field_limit : values::Reason::none, text};
  }
};

/// The half of a UTF-16 pair that the escape at the front of `text` stands for.
enum class Surrogate : std::uint8_t { none = 1, first = 2, second = 3 };
[[nodiscard]] Surrogate escaped_surrogate(std::string_view text);

[[nodiscard]] std::optional<JsonFault> find_json_fault(std::string_view text, std::size_t depth_max,
                                                       JsonRole role = JsonRole::envelope);
/// The same result without the fast path (usual_json.hpp). This function defines what is accepted.
[[nodiscard]] std::optional<JsonFault> parse_for_json_fault(std::string_view text, std::size_t depth_max,
                                                            JsonRole role = JsonRole::envelope);
[[nodiscard]] std::expected<void, values::InputError> check_json(std::string_view text, std::size_t depth_max,
                                                                 JsonRole role = JsonRole::envelope);

}  // namespace weir::broker
