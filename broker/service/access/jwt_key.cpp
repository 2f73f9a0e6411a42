#include "broker/service/access/jwt_key.hpp"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/param_build.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <utility>

#include "values/base64.hpp"
#include "values/secret.hpp"

namespace weir::broker {
namespace {

/// RFC 7518 §3.3.
constexpr int kRsaBitsMin = 2048;
/// Of a coordinate of P-256, and of each half of an ES256 signature.
constexpr std::size_t kP256Bytes = 32;
constexpr std::string_view kPemBegin = "-----BEGIN ";

using JwtKeys = std::expected<std::vector<JwtKey>, std::string>;
template <class Value>
using Freed = std::unique_ptr<Value, void (*)(Value*)>;

const unsigned char* octets_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

BIGNUM* big_number(std::string_view bytes) {
  return BN_bin2bn(octets_of(bytes), static_cast<int>(bytes.size()), nullptr);
}

/// Empty if weir does not support the key.
std::string_view algorithm_of(const EVP_PKEY* key) {
  if (EVP_PKEY_is_a(key, "RSA") == 1) { return EVP_PKEY_get_bits(key) >= kRsaBitsMin ? "RS256" : ""; }
  if (EVP_PKEY_is_a(key, "ED25519") == 1) { return "EdDSA"; }
  std::array<char, 32> curve{};
  const bool has_curve = EVP_PKEY_get_group_name(key, curve.data(), curve.size(), nullptr) == 1;
  return has_curve && std::string_view(curve.data()) == SN_X9_62_prime256v1 ? "ES256" : "";
}

/// A token has the two numbers side by side (RFC 7518 §3.4), and OpenSSL wants DER. Empty if it has another size.
std::string der_signature(std::string_view signature) {
  const Freed<ECDSA_SIG> numbers(ECDSA_SIG_new(), ECDSA_SIG_free);
  if (signature.size() != 2 * kP256Bytes || !numbers ||
      ECDSA_SIG_set0(numbers.get(), big_number(signature.substr(0, kP256Bytes)),
                     big_number(signature.substr(kP256Bytes))) != 1) {
    return {};
  }
  std::string der(static_cast<std::size_t>(std::max(i2d_ECDSA_SIG(numbers.get(), nullptr), 0)), '\0');
  auto* out = reinterpret_cast<unsigned char*>(der.data());
  return i2d_ECDSA_SIG(numbers.get(), &out) > 0 ? der : std::string{};
}

/// Null if the block holds no public key.
EVP_PKEY* key_in_pem(std::string_view label, std::string base64) {
  std::erase_if(base64, [](char c) { return c <= ' '; });
  const std::string der = values::decode_base64(base64).value_or("");
  const unsigned char* in = octets_of(der);
  const auto size = static_cast<std::int64_t>(der.size());
  if (label == "PUBLIC KEY") { return d2i_PUBKEY(nullptr, &in, size); }
  if (label == "RSA PUBLIC KEY") { return d2i_PublicKey(EVP_PKEY_RSA, nullptr, &in, size); }
  const Freed<X509> certificate(label == "CERTIFICATE" ? d2i_X509(nullptr, &in, size) : nullptr, X509_free);
  return certificate ? X509_get_pubkey(certificate.get()) : nullptr;
}

JwtKeys keys_in_pem(std::string_view text) {
  constexpr std::string_view kDashes = "-----";
  std::vector<JwtKey> keys;
  for (auto begin = text.find(kPemBegin); begin != std::string_view::npos; begin = text.find(kPemBegin)) {
    text.remove_prefix(begin + kPemBegin.size());
    const std::string_view label = text.substr(0, text.find(kDashes));
    if (label.contains("PRIVATE")) {
      return std::unexpected("it has a private key; give the broker the public one (openssl pkey -pubout)");
    }
    text.remove_prefix(std::min(text.size(), label.size() + kDashes.size()));
    auto key = JwtKey::of_public(key_in_pem(label, std::string(text.substr(0, text.find(kDashes)))), {});
    if (!key) { return std::unexpected(std::move(key.error())); }
    keys.push_back(*std::move(key));
  }
  return keys;
}

std::string_view jwk_text(const boost::json::object& jwk, std::string_view name) {
  const auto* const member = jwk.if_contains(name);
  return member != nullptr && member->is_string() ? std::string_view(member->get_string()) : std::string_view();
}

std::string jwk_bytes(const boost::json::object& jwk, std::string_view name) {
  return decode_base64url(jwk_text(jwk, name)).value_or("");
}

/// The algorithm that weir would use with this key; empty if it is for something else.
std::string_view jwk_algorithm(const boost::json::object& jwk) {
  const std::string_view curve = jwk_text(jwk, "crv");
  std::string_view algorithm;
  if (jwk_text(jwk, "kty") == "RSA") { algorithm = "RS256"; }
  if (curve == "P-256") { algorithm = "ES256"; }
  if (curve == "Ed25519") { algorithm = "EdDSA"; }
  const std::string_view named = jwk_text(jwk, "alg");
  const bool is_meant = named.empty() || named == algorithm || named == curve;
  return is_meant && jwk_text(jwk, "use") != "enc" ? algorithm : "";
}

/// Null if its numbers make no key.
EVP_PKEY* key_in_jwk(const boost::json::object& jwk, std::string_view algorithm) {
  const std::string x = jwk_bytes(jwk, "x");
  if (algorithm == "EdDSA") { return EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, octets_of(x), x.size()); }
  const bool is_rsa = algorithm == "RS256";
  // The builder points to these until the parameters are made.
  const std::string point = '\x04' + x + jwk_bytes(jwk, "y");
  const Freed<BIGNUM> modulus(big_number(jwk_bytes(jwk, "n")), BN_free);
  const Freed<BIGNUM> exponent(big_number(jwk_bytes(jwk, "e")), BN_free);
  const Freed<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  if (is_rsa) {
    OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get());
    OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get());
  } else {
    OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, SN_X9_62_prime256v1, 0);
    OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size());
  }
  const Freed<OSSL_PARAM> parameters(OSSL_PARAM_BLD_to_param(builder.get()), OSSL_PARAM_free);
  const Freed<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, is_rsa ? "RSA" : "EC", nullptr),
                                    EVP_PKEY_CTX_free);
  EVP_PKEY* key = nullptr;
  if (EVP_PKEY_fromdata_init(context.get()) == 1) {
    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get());
  }
  return key;
}

/// The keys for algorithms that weir knows. Nothing if the text is not a JWK Set.
std::optional<std::vector<boost::json::object>> members_of_set(std::string_view text) {
  boost::json::error_code error;
  const boost::json::value set = boost::json::parse(text, error);
  const auto* const members = set.is_object() ? set.get_object().if_contains("keys") : nullptr;
  if (members == nullptr || !members->is_array()) { return std::nullopt; }
  std::vector<boost::json::object> jwks;
  for (const boost::json::value& member : members->get_array()) {
    const auto* const jwk = member.if_object();
    if (jwk != nullptr && !jwk_algorithm(*jwk).empty()) { jwks.push_back(*jwk); }
  }
  return jwks;
}

std::expected<JwtKey, std::string> public_key_of(const boost::json::object& jwk) {
  if (jwk.contains("d")) { return std::unexpected("it has a private key; give the broker the public one"); }
  return JwtKey::of_public(key_in_jwk(jwk, jwk_algorithm(jwk)), std::string(jwk_text(jwk, "kid")));
}

JwtKeys keys_in_set(std::string_view text) {
  const auto jwks = members_of_set(text);
  if (!jwks) { return std::unexpected(R"(it is neither PEM nor a JWK Set, {"keys":[…]})"); }
  std::vector<JwtKey> keys;
  for (const boost::json::object& jwk : *jwks) {
    auto key = public_key_of(jwk);
    if (!key) { return std::unexpected(std::move(key.error())); }
    keys.push_back(*std::move(key));
  }
  return keys;
}

std::unexpected<std::string> wrong_key_count() {
  return std::unexpected("it must have 1 to " + std::to_string(kJwtKeysMax) + " keys for RS256, ES256 or EdDSA");
}

}  // namespace

std::expected<JwtKey, std::string> JwtKey::of_secret(std::string_view secret) {
  if (secret.contains(kPemBegin) || secret.contains("\"kty\"")) {
    return std::unexpected("it has a key, not a secret; public keys belong in jwt.keys_file");
  }
  if (secret.size() < values::kSecretBytesMin) {
    return std::unexpected("the secret must have at least 32 bytes; `weir secret create` makes one");
  }
  JwtKey key;
  key.algorithm_ = "HS256";
  key.secret_ = secret;
  return key;
}

std::expected<JwtKey, std::string> JwtKey::of_public(evp_pkey_st* key, std::string id) {
  JwtKey result;
  result.id_ = std::move(id);
  result.public_.reset(key, EVP_PKEY_free);
  if (key != nullptr) {
    const Freed<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_pkey(nullptr, key, nullptr), EVP_PKEY_CTX_free);
    if (EVP_PKEY_public_check(context.get()) == 1) { result.algorithm_ = algorithm_of(key); }
  }
  ERR_clear_error();
  if (!result.algorithm_.empty()) { return result; }
  return std::unexpected("a key is damaged, or is not RSA with at least 2,048 bits, P-256 or Ed25519");
}

JwtKeys JwtKey::public_keys(std::string_view text) {
  JwtKeys keys = text.contains(kPemBegin) ? keys_in_pem(text) : keys_in_set(text);
  if (!keys || (!keys->empty() && keys->size() <= kJwtKeysMax)) { return keys; }
  return wrong_key_count();
}

JwtKeys JwtKey::published_keys(std::string_view text) {
  const auto jwks = members_of_set(text);
  if (!jwks) { return std::unexpected(R"(it is not a JWK Set, {"keys":[…]})"); }
  if (jwks->size() > kJwtKeysMax) { return wrong_key_count(); }
  std::vector<JwtKey> keys;
  for (const boost::json::object& jwk : *jwks) {
    if (auto key = public_key_of(jwk)) { keys.push_back(*std::move(key)); }
  }
  if (keys.empty()) { return wrong_key_count(); }
  return keys;
}

bool JwtKey::is_named(std::string_view algorithm, std::string_view id) const {
  // RFC 9864 names EdDSA by its curve.
  const bool is_same = algorithm == algorithm_ || (algorithm == "Ed25519" && algorithm_ == "EdDSA");
  return is_same && (id.empty() || id_.empty() || id == id_);
}

bool JwtKey::verifies(std::string_view message, std::string_view signature) const {
  if (!public_) {
    std::array<char, std::tuple_size_v<values::Digest>> mac{};
    return HMAC(EVP_sha256(), secret_.data(), static_cast<int>(secret_.size()), octets_of(message), message.size(),
                reinterpret_cast<unsigned char*>(mac.data()), nullptr) != nullptr &&
           values::is_same_secret(signature, {mac.data(), mac.size()});
  }
  const std::string sent = algorithm_ == "ES256" ? der_signature(signature) : std::string(signature);
  const EVP_MD* const digest = algorithm_ == "EdDSA" ? nullptr : EVP_sha256();
  const Freed<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const bool holds =
      context && EVP_DigestVerifyInit(context.get(), nullptr, digest, nullptr, public_.get()) == 1 &&
      EVP_DigestVerify(context.get(), octets_of(sent), sent.size(), octets_of(message), message.size()) == 1;
  ERR_clear_error();  // TLS streams of this thread would take the errors for their own
  return holds;
}

std::optional<std::string> decode_base64url(std::string_view text) {
  if (text.find_first_of("+/=") != std::string_view::npos) { return std::nullopt; }
  std::string padded(text);
  std::ranges::replace(padded, '-', '+');
  std::ranges::replace(padded, '_', '/');
  padded.append((4 - (padded.size() % 4)) % 4, '=');
  return values::decode_base64(padded);
}

}  // namespace weir::broker
