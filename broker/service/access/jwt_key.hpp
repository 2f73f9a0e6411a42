// A key that verifies signed tokens (RFC 7515, 7518, 8037). The key decides the algorithm, never the token (RFC 8725
// §3.1): it verifies only the one that its JWK names or, if none is named, those of its type. Immutable: any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/token.hpp"

struct evp_pkey_st;

namespace weir::broker {

/// A token is tried with at most this many keys. That matters only where it or the keys have no id.
inline constexpr std::size_t kJwtKeysTriedMax = 32;
/// Of a key file or a published set: enough for a hundred keys, each with its certificate.
inline constexpr std::size_t kJwtKeysBytesMax = std::size_t{256} << 10U;

enum class JwtKeyType : std::uint8_t { unusable = 0, secret, rsa, p256, p384, p521, ed25519 };

/// The type of key that this `alg` needs; `unusable` if weir does not support it.
[[nodiscard]] JwtKeyType key_type_for(std::string_view algorithm);

class JwtKey {
 public:
  /// For HS256, HS384 and HS512. No error repeats the secret.
  [[nodiscard]] static std::expected<JwtKey, std::string> of_secret(std::string_view secret);
  /// Takes over `key`, which may be null. `id` and `algorithm` are empty if it names none. The result may be unusable.
  [[nodiscard]] static JwtKey of_public(evp_pkey_st* key, std::string id, std::string_view algorithm);
  /// Stands for a key that is skipped, so that the reason can be reported. It verifies nothing.
  [[nodiscard]] static JwtKey unusable(std::string id, std::string_view flaw);

  /// Reads a file: public keys or certificates in PEM, or what published_keys() reads. It fails if the file has a
  /// private key, or has signing keys and none of them is usable.
  [[nodiscard]] static std::expected<std::vector<JwtKey>, std::string> public_keys(std::string_view text);
  /// Reads what a server publishes: a JWK Set, one JWK, or PEM texts by their ids. It fails only if the text is none of
  /// these, because a set without a usable key still withdraws all others. Keys for encryption are left out.
  [[nodiscard]] static std::expected<std::vector<JwtKey>, std::string> published_keys(std::string_view text);

  [[nodiscard]] const std::string& id() const { return id_; }
  /// The same for the same secret or public key, whatever its id.
  [[nodiscard]] const wire::TokenDigest& fingerprint() const { return fingerprint_; }
  [[nodiscard]] bool is_usable() const { return type_ != JwtKeyType::unusable; }
  /// Why it is unusable, as a sentence that names it.
  [[nodiscard]] std::string flaw() const;
  /// Whether it is meant by a token's `alg` and `kid`. Ids count only if both sides have one.
  [[nodiscard]] bool is_named(std::string_view algorithm, std::string_view id) const;
  /// False also if the algorithm is not one of this key.
  [[nodiscard]] bool verifies(std::string_view algorithm, std::string_view message, std::string_view signature) const;

 private:
  JwtKey() = default;

  JwtKeyType type_ = JwtKeyType::unusable;
  std::string_view only_algorithm_;  ///< a literal; empty: any of its type
  std::string_view flaw_;            ///< a literal
  std::string id_;
  std::string secret_;
  wire::TokenDigest fingerprint_{};
  std::shared_ptr<evp_pkey_st> public_;  ///< null for a secret
};

}  // namespace weir::broker
