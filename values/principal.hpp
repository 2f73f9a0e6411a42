// The names by which lists, logs and the `source` of events show users and stored tokens, and the way back from them
// (docs/api/access.md#names). Pure: no thread rule.
#pragma once

#include <string>
#include <string_view>

namespace weir::values {

inline constexpr std::string_view kUserPrefix = "jwt:";
inline constexpr std::string_view kTokenPrefix = "token:";

/// The name of the user whose JWTs have this `sub`. It has no slash, so that no user's key begins like another's.
[[nodiscard]] std::string user_name(std::string_view subject);
/// The inverse of user_name(). A text without kUserPrefix is a subject already.
[[nodiscard]] std::string subject_of(std::string_view user);
/// Whether this subject would be taken for the name of another user, or of a token.
[[nodiscard]] bool is_ambiguous_subject(std::string_view subject);
/// A token's name, which may be written as its source.
[[nodiscard]] std::string_view bare_token_name(std::string_view name);

}  // namespace weir::values
