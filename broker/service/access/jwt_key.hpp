// A key that verifies signed tokens (RFC 7515, 7518, 8037). The key decides the algorithm, never the token (RFC 8725
// §3.1). Immutable: any thread.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct evp_pkey_st;

namespace weir::broker {

/// A token without a key id is tried with each key of its algorithm.
inline constexpr std::size_t kJwtKeysMax = 32;
/// Of a key file or a published set: enough for all keys, each with its chain of certificates.
inline constexpr std::size_t kJwtKeysBytesMax = std::size_t{256} << 10U;

class JwtKey {
 public:
  /// For HS256. No error repeats the secret.
  [[nodiscard]] static std::expected<JwtKey, std::string> of_secret(std::string_view secret);
  /// Reads public keys or certificates in PEM, or a JWK Set. Keys of a set that are for other purposes are skipped.
  [[nodiscard]] static std::expected<std::vector<JwtKey>, std::string> public_keys(std::string_view text);
  /// Reads a JWK Set that a server publishes. Keys that are symmetric, private, weak or damaged are skipped (RFC 7517
  /// §5), because the operator cannot remove them.
  [[nodiscard]] static std::expected<std::vector<JwtKey>, std::string> published_keys(std::string_view text);
  /// Takes over `key`, which may be null. `id` is empty if it has none.
  [[nodiscard]] static std::expected<JwtKey, std::string> of_public(evp_pkey_st* key, std::string id);

  [[nodiscard]] const std::string& id() const { return id_; }
  /// Whether it is meant by a token's `alg` and `kid`. Ids count only if both sides have one.
  [[nodiscard]] bool is_named(std::string_view algorithm, std::string_view id) const;
  [[nodiscard]] bool verifies(std::string_view message, std::string_view signature) const;

 private:
  JwtKey() = default;

  std::string_view algorithm_;  ///< a literal
  std::string id_;
  std::string secret_;
  std::shared_ptr<evp_pkey_st> public_;  ///< null for a secret
};

/// Base64url without padding (RFC 7515 §2). There is exactly one accepted text for any bytes.
[[nodiscard]] std::optional<std::string> decode_base64url(std::string_view text);

}  // namespace weir::broker
