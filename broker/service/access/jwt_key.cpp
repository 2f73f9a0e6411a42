#include "broker/service/access/jwt_key.hpp"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/service/access/openssl_values.hpp"
#include "values/secret.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

/// RFC 7518 §3.3.
constexpr int kRsaBitsMin = 2048;

struct JwtAlgorithm {
  std::string_view name;
  JwtKeyType key_type;
  const EVP_MD* (*digest)() = nullptr;  ///< null: the scheme has its own
};

constexpr auto kJwtAlgorithms = std::to_array<JwtAlgorithm>({
    {"HS256", JwtKeyType::secret, EVP_sha256},
    {"HS384", JwtKeyType::secret, EVP_sha384},
    {"HS512", JwtKeyType::secret, EVP_sha512},
    {"RS256", JwtKeyType::rsa, EVP_sha256},
    {"RS384", JwtKeyType::rsa, EVP_sha384},
    {"RS512", JwtKeyType::rsa, EVP_sha512},
    {"PS256", JwtKeyType::rsa, EVP_sha256},
    {"PS384", JwtKeyType::rsa, EVP_sha384},
    {"PS512", JwtKeyType::rsa, EVP_sha512},
    {"ES256", JwtKeyType::p256, EVP_sha256},
    {"ES384", JwtKeyType::p384, EVP_sha384},
    {"ES512", JwtKeyType::p521, EVP_sha512},
    {"EdDSA", JwtKeyType::ed25519},
});

/// Null if weir does not support it.
const JwtAlgorithm* find_algorithm(std::string_view name) {
  // RFC 9864 names EdDSA by its curve.
  const std::string_view usual = name == "Ed25519" ? "EdDSA" : name;
  const auto* const found = std::ranges::find(kJwtAlgorithms, usual, &JwtAlgorithm::name);
  return found == kJwtAlgorithms.end() ? nullptr : found;
}

JwtKeyType type_of_key(const EVP_PKEY* key) {
  if (EVP_PKEY_is_a(key, "RSA") == 1) {
    return EVP_PKEY_get_bits(key) >= kRsaBitsMin ? JwtKeyType::rsa : JwtKeyType::unusable;
  }
  if (EVP_PKEY_is_a(key, "ED25519") == 1) { return JwtKeyType::ed25519; }
  std::array<char, 32> name{};
  if (EVP_PKEY_get_group_name(key, name.data(), name.size(), nullptr) != 1) { return JwtKeyType::unusable; }
  const std::string_view curve(name.data());
  if (curve == SN_X9_62_prime256v1) { return JwtKeyType::p256; }
  if (curve == SN_secp384r1) { return JwtKeyType::p384; }
  return curve == SN_secp521r1 ? JwtKeyType::p521 : JwtKeyType::unusable;
}

/// A token has the two numbers side by side (RFC 7518 §3.4), and OpenSSL wants DER. Empty if it has another size.
std::string der_signature(std::string_view signature, const EVP_PKEY* key) {
  const auto half = static_cast<std::size_t>((EVP_PKEY_get_bits(key) + 7) / 8);
  const Freed<ECDSA_SIG> numbers(ECDSA_SIG_new(), ECDSA_SIG_free);
  if (signature.size() != 2 * half || !numbers ||
      ECDSA_SIG_set0(numbers.get(), big_number(signature.substr(0, half)), big_number(signature.substr(half))) != 1) {
    return {};
  }
  std::string der(static_cast<std::size_t>(std::max(i2d_ECDSA_SIG(numbers.get(), nullptr), 0)), '\0');
  auto* out = reinterpret_cast<unsigned char*>(der.data());
  return i2d_ECDSA_SIG(numbers.get(), &out) > 0 ? der : std::string{};
}

bool is_mac_of(const JwtAlgorithm& algorithm, std::string_view secret, std::string_view message,
               std::string_view signature) {
  std::array<char, EVP_MAX_MD_SIZE> mac{};
  unsigned size = 0;
  return HMAC(algorithm.digest(), secret.data(), static_cast<int>(secret.size()), octets_of(message), message.size(),
              reinterpret_cast<unsigned char*>(mac.data()), &size) != nullptr &&
         values::is_same_secret(signature, {mac.data(), size});
}

bool is_signature_of(const JwtAlgorithm& algorithm, EVP_PKEY* key, std::string_view message,
                     std::string_view signature) {
  const std::string sent = algorithm.name.starts_with("ES") ? der_signature(signature, key) : std::string(signature);
  const EVP_MD* const digest = algorithm.digest == nullptr ? nullptr : algorithm.digest();
  const Freed<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  EVP_PKEY_CTX* scheme = nullptr;  // belongs to the context
  if (!context || EVP_DigestVerifyInit(context.get(), &scheme, digest, nullptr, key) != 1) { return false; }
  // RFC 7518 §3.5: the salt is as long as the digest.
  if (algorithm.name.starts_with("PS") && (EVP_PKEY_CTX_set_rsa_padding(scheme, RSA_PKCS1_PSS_PADDING) != 1 ||
                                           EVP_PKEY_CTX_set_rsa_pss_saltlen(scheme, RSA_PSS_SALTLEN_DIGEST) != 1)) {
    return false;
  }
  return EVP_DigestVerify(context.get(), octets_of(sent), sent.size(), octets_of(message), message.size()) == 1;
}

wire::TokenDigest fingerprint_of(const EVP_PKEY& key) {
  std::string der(static_cast<std::size_t>(std::max(0, i2d_PUBKEY(&key, nullptr))), '\0');
  auto* end = reinterpret_cast<unsigned char*>(der.data());
  if (!der.empty()) { i2d_PUBKEY(&key, &end); }
  return values::sha256(der);
}

}  // namespace

JwtKeyType key_type_for(std::string_view algorithm) {
  const JwtAlgorithm* const found = find_algorithm(algorithm);
  return found == nullptr ? JwtKeyType::unusable : found->key_type;
}

std::expected<JwtKey, std::string> JwtKey::of_secret(std::string_view secret) {
  if (secret.contains("-----BEGIN ") || secret.contains("\"kty\"")) {
    return std::unexpected("it has a key, not a secret; public keys belong in jwt.keys_file");
  }
  if (secret.size() < values::kSecretBytesMin) {
    return std::unexpected("the secret must have at least 32 bytes; `weir secret create` makes one");
  }
  JwtKey key;
  key.type_ = JwtKeyType::secret;
  key.secret_ = secret;
  key.fingerprint_ = values::sha256(secret);
  return key;
}

JwtKey JwtKey::of_public(evp_pkey_st* key, std::string id, std::string_view algorithm) {
  JwtKey result;
  result.public_.reset(key, EVP_PKEY_free);
  if (key != nullptr) {
    const Freed<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_pkey(nullptr, key, nullptr), EVP_PKEY_CTX_free);
    if (EVP_PKEY_public_check(context.get()) == 1) { result.type_ = type_of_key(key); }
  }
  ERR_clear_error();
  if (!result.is_usable()) {
    return unusable(std::move(id),
                    "is damaged, or is not RSA with at least 2,048 bits, P-256, P-384, P-521 or Ed25519");
  }
  if (!algorithm.empty()) {
    const JwtAlgorithm* const named = find_algorithm(algorithm);
    if (named == nullptr || named->key_type != result.type_) {
      return unusable(std::move(id), "names an algorithm that weir does not support for its type");
    }
    result.only_algorithm_ = named->name;
  }
  result.id_ = std::move(id);
  result.fingerprint_ = fingerprint_of(*key);
  return result;
}

JwtKey JwtKey::unusable(std::string id, std::string_view flaw) {
  JwtKey key;
  key.id_ = std::move(id);
  key.flaw_ = flaw;
  return key;
}

std::string JwtKey::flaw() const {
  return (id_.empty() ? "a key" : "the key " + values::quoted(id_)) + ' ' + std::string(flaw_);
}

bool JwtKey::is_named(std::string_view algorithm, std::string_view id) const {
  if (!id.empty() && !id_.empty() && id != id_) { return false; }
  const JwtAlgorithm* const named = find_algorithm(algorithm);
  return named != nullptr && named->key_type == type_ && (only_algorithm_.empty() || only_algorithm_ == named->name);
}

bool JwtKey::verifies(std::string_view algorithm, std::string_view message, std::string_view signature) const {
  const JwtAlgorithm* const named = find_algorithm(algorithm);
  if (named == nullptr || !is_named(algorithm, {})) { return false; }
  if (type_ == JwtKeyType::secret) { return is_mac_of(*named, secret_, message, signature); }
  const bool holds = is_signature_of(*named, public_.get(), message, signature);
  ERR_clear_error();  // TLS streams of this thread would take the errors for their own
  return holds;
}

}  // namespace weir::broker
