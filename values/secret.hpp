// Secrets and the tokens made of them (docs/api/access.md#rights). A token is `weir_NAME_SECRET`: whoever holds the
// whole text has the token's rights, so only its digest is kept. Callable on any thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "values/input_error.hpp"

namespace weir::values {

inline constexpr std::size_t kTokenNameBytesMax = 32;
/// At least 128 bits if it is written in hexadecimal digits, which is what people make by hand.
inline constexpr std::size_t kSecretBytesMin = 32;

using Digest = std::array<std::uint8_t, 32>;
[[nodiscard]] Digest sha256(std::string_view text);
/// As 64 hexadecimal digits.
[[nodiscard]] std::string to_text(const Digest& digest);

/// 32 random bytes as 43 characters of base64url. The error says that this machine has no random bytes.
[[nodiscard]] std::expected<std::string, std::string> random_secret();

/// Whether every user of this machine may read the file. False if nobody can tell.
[[nodiscard]] bool is_open_to_others(const std::string& file);

/// What to print for a file's name that somebody gave. People give a secret in place of the name of its file, so this
/// is a placeholder unless the file or its directory exists, or the name is too plain to be a secret.
[[nodiscard]] std::string shown_file_name(const std::string& name);
/// "NAME cannot be read: …" for that `errno`, with the name as above.
[[nodiscard]] InputError unreadable_file(const std::string& name, int error);

/// Compares in a time that does not depend on where the two differ.
[[nodiscard]] bool is_same_secret(std::string_view a, std::string_view b);
[[nodiscard]] bool is_same_secret(const Digest& a, const Digest& b);

/// 1 to 32 of a-z, 0-9 and '-'.
[[nodiscard]] bool is_token_name(std::string_view name);
[[nodiscard]] std::string token_text(std::string_view name, std::string_view secret);
/// The name in a token. nullopt: the text does not have a token's form, with at least 32 characters of
/// `A-Z a-z 0-9 - . _ ~ + / =` after the name.
[[nodiscard]] std::optional<std::string_view> token_name(std::string_view token);

/// Whether a text that stands for a name is a token or a JWT instead, also after `jwt:` or `Bearer `.
[[nodiscard]] bool is_credential(std::string_view text);
/// What to say of such a name.
inline constexpr std::string_view kCredentialAsName =
    "this is a token, not a name, and it stays valid: use the NAME of weir_NAME_SECRET, or the claim sub of a JWT";
/// The text without the secret parts of the tokens and JWTs in it.
[[nodiscard]] std::string without_credentials(std::string_view text);

}  // namespace weir::values
