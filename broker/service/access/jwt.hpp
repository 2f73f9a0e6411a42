// Verifies signed tokens (JWTs, RFC 7519), and derives their rights (docs/api/access.md#signed-tokens). Nothing is
// stored for them. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/service/access/jwt_key.hpp"
#include "broker/service/access/right_template.hpp"
#include "broker/service/access/rights.hpp"
#include "broker/service/failure.hpp"

namespace weir::broker {

/// The most for jwt.token_bytes: it fits into the 32 KiB that a Kafka client may send before it is authenticated.
inline constexpr std::size_t kJwtBytesMax = std::size_t{28} << 10U;

struct RequiredClaim {
  std::string path;
  std::string value;  ///< empty = any

  [[nodiscard]] std::string text() const { return value.empty() ? path : path + '=' + value; }
};

struct JwtRules {
  std::optional<JwtKey> secret;
  std::vector<JwtKey> keys;
  bool has_keys_file = false;  ///< which may hold an empty set
  /// From the key server; empty until it has responded. Nothing if there is no such server.
  std::optional<std::vector<JwtKey>> fetched;
  std::string key_server_warning;      ///< for /readyz; empty if all is well
  std::string issuer;                  ///< empty = any
  std::vector<std::string> audiences;  ///< empty = only tokens without `aud`
  std::vector<std::string> types;      ///< of jwt_type(); empty = any
  std::vector<RequiredClaim> required;
  std::optional<std::uint64_t> leeway_ms;
  std::size_t token_bytes_max = 8192;    ///< half of the default limit for all headers of a request
  std::vector<RightTemplate> allow;      ///< what every valid token gets
  std::vector<RightTemplate> allow_max;  ///< bounds the claim `weir_allow`
  wire::PublishRate rate = {};           ///< of each subject
  std::uint64_t burst = 0;               ///< as in Identity

  /// Whether there is a source of keys, even if it has none at the moment.
  [[nodiscard]] bool has_keys() const { return secret || has_keys_file || fetched; }
  [[nodiscard]] bool has_key(const wire::TokenDigest& fingerprint) const;
};

/// Whether the text has the form of a JWT. No stored token has it.
[[nodiscard]] bool is_jwt(std::string_view token);

/// The form in which values of `typ` are compared (RFC 7515 §4.1.9).
[[nodiscard]] std::string jwt_type(std::string_view text);

/// A failure may quote a member of the token, but never its signature. Only a token with a valid signature learns what
/// the settings ask for.
[[nodiscard]] std::expected<Caller, Failure> verify_jwt(std::string_view token, const JwtRules& rules,
                                                        std::uint64_t now_ms);

/// The token's `kid`, which may be empty, if the token may be signed with a key that has not been fetched yet.
[[nodiscard]] std::optional<std::string> unknown_key_id(std::string_view token, const JwtRules& rules);

}  // namespace weir::broker
