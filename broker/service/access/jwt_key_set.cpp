// Reads public keys in the forms in which identity providers serve them, which are more than RFC 7517 allows.
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <utility>

#include "broker/service/access/jwt_key.hpp"
#include "broker/service/access/openid_configuration.hpp"
#include "broker/service/access/openssl_values.hpp"
#include "values/base64.hpp"
#include "values/text_file.hpp"

namespace weir::broker {
namespace {

using JwtKeys = std::vector<JwtKey>;
using Jwk = boost::json::object;

constexpr std::string_view kPemBegin = "-----BEGIN ";
constexpr std::string_view kPrivateKeyFlaw = "is a private key; give the broker the public one (openssl pkey -pubout)";

struct JwkCurve {
  std::string_view name;  ///< OpenSSL knows it by the same
  std::size_t coordinate_size;
};
constexpr auto kJwkCurves = std::to_array<JwkCurve>({{"P-256", 32}, {"P-384", 48}, {"P-521", 66}});

/// Providers use both alphabets, with or without padding. Empty if it is not base64.
std::string key_bytes(std::string_view text) {
  return values::decode_any_base64(text).value_or("");
}

/// Null if the bytes are not the public key or the certificate that the label announces.
EVP_PKEY* key_in_der(std::string_view label, const unsigned char* der, std::int64_t size) {
  if (label == PEM_STRING_RSA_PUBLIC) { return d2i_PublicKey(EVP_PKEY_RSA, nullptr, &der, size); }
  if (!label.ends_with(PEM_STRING_X509)) { return d2i_PUBKEY(nullptr, &der, size); }
  const Freed<X509> certificate(d2i_X509(nullptr, &der, size), X509_free);
  return certificate ? X509_get_pubkey(certificate.get()) : nullptr;
}

void add_pem_key(JwtKeys& keys, const std::string& block, const std::string& id) {
  const Freed<BIO> in(BIO_new_mem_buf(block.data(), static_cast<int>(block.size())), BIO_free_all);
  char* label = nullptr;
  char* headers = nullptr;
  unsigned char* der = nullptr;
  long size = 0;
  if (PEM_read_bio(in.get(), &label, &headers, &der, &size) != 1) {
    ERR_clear_error();
    keys.push_back(
        JwtKey::unusable(id, "is not valid PEM, which has real line breaks (LF or CR LF) and no indentation"));
    return;
  }
  if (!std::string_view(label).ends_with("PARAMETERS")) {
    keys.push_back(JwtKey::of_public(key_in_der(label, der, size), id, {}));
  }
  OPENSSL_free(label);
  OPENSSL_free(headers);
  OPENSSL_free(der);
}

/// OpenSSL gets one block at a time, as it would pass over some damaged ones without a word.
void add_pem_keys(JwtKeys& keys, std::string_view text, const std::string& id) {
  if (text.contains("PRIVATE KEY-----")) { return keys.push_back(JwtKey::unusable(id, kPrivateKeyFlaw)); }
  for (auto begin = text.find(kPemBegin); begin != std::string_view::npos;) {
    const auto end = text.find(kPemBegin, begin + 1);
    add_pem_key(keys, std::string(text.substr(begin, end - begin)), id);
    begin = end;
  }
}

std::string_view jwk_text(const Jwk& jwk, std::string_view name) {
  const auto* const member = jwk.if_contains(name);
  return member != nullptr && member->is_string() ? std::string_view(member->get_string()) : std::string_view();
}

/// Null if the parameters make no key.
EVP_PKEY* key_of_parameters(const char* type, OSSL_PARAM_BLD* builder) {
  const Freed<OSSL_PARAM> parameters(OSSL_PARAM_BLD_to_param(builder), OSSL_PARAM_free);
  const Freed<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr), EVP_PKEY_CTX_free);
  EVP_PKEY* key = nullptr;
  if (EVP_PKEY_fromdata_init(context.get()) == 1) {
    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get());
  }
  return key;
}

EVP_PKEY* rsa_key_in(const Jwk& jwk) {
  const Freed<BIGNUM> modulus(big_number(key_bytes(jwk_text(jwk, "n"))), BN_free);
  const Freed<BIGNUM> exponent(big_number(key_bytes(jwk_text(jwk, "e"))), BN_free);
  const Freed<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get());
  OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get());
  return key_of_parameters("RSA", builder.get());
}

/// Libraries drop the leading zeros of a coordinate, or add one as a sign.
std::string jwk_coordinate(const Jwk& jwk, std::string_view name, std::size_t size) {
  std::string bytes = key_bytes(jwk_text(jwk, name));
  bytes.erase(0, bytes.find_first_not_of('\0'));
  return std::string(size - std::min(size, bytes.size()), '\0') + bytes;
}

EVP_PKEY* curve_key_in(const Jwk& jwk, const JwkCurve& curve) {
  // The builder points to these until the parameters are made.
  const std::string name(curve.name);
  const std::string point =
      '\x04' + jwk_coordinate(jwk, "x", curve.coordinate_size) + jwk_coordinate(jwk, "y", curve.coordinate_size);
  const Freed<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, name.c_str(), 0);
  OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size());
  return key_of_parameters("EC", builder.get());
}

/// Null if the chain is missing or damaged.
EVP_PKEY* certified_key_in(const Jwk& jwk) {
  const auto* const member = jwk.if_contains("x5c");
  const auto* const chain = member == nullptr ? nullptr : member->if_array();
  if (chain == nullptr || chain->empty() || !chain->front().is_string()) { return nullptr; }
  const std::string der = key_bytes(chain->front().get_string());
  return key_in_der(PEM_STRING_X509, octets_of(der), std::ssize(der));
}

/// Null if its numbers make no key.
EVP_PKEY* key_in_jwk(const Jwk& jwk) {
  if (!jwk.contains("n") && !jwk.contains("x")) { return certified_key_in(jwk); }
  if (jwk_text(jwk, "kty") == "RSA") { return rsa_key_in(jwk); }
  const std::string_view name = jwk_text(jwk, "crv");
  if (name == "Ed25519") {
    const std::string x = key_bytes(jwk_text(jwk, "x"));
    return EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, octets_of(x), x.size());
  }
  const auto* const curve = std::ranges::find(kJwkCurves, name, &JwkCurve::name);
  return curve == kJwkCurves.end() ? nullptr : curve_key_in(jwk, *curve);
}

void add_jwk(JwtKeys& keys, const Jwk& jwk) {
  if (jwk_text(jwk, "use") == "enc") { return; }
  std::string id(jwk_text(jwk, "kid"));
  if (jwk.contains("d")) {
    keys.push_back(JwtKey::unusable(std::move(id), kPrivateKeyFlaw));
  } else if (jwk_text(jwk, "kty") == "oct") {
    keys.push_back(JwtKey::unusable(std::move(id), "is a secret, which belongs in jwt.secret_file"));
  } else {
    keys.push_back(JwtKey::of_public(key_in_jwk(jwk), std::move(id), jwk_text(jwk, "alg")));
  }
}

/// Google's form: {"ID": "-----BEGIN CERTIFICATE-----…", …}.
bool is_pem_by_id(const boost::json::object& document) {
  return !document.empty() && std::ranges::all_of(document, [](const boost::json::key_value_pair& member) {
    return member.value().is_string() && std::string_view(member.value().get_string()).starts_with(kPemBegin);
  });
}

/// Nothing if the document is in none of the forms of a set.
std::optional<JwtKeys> keys_in_document(const boost::json::object& document) {
  JwtKeys keys;
  const auto* const members = document.if_contains("keys");
  if (members != nullptr && members->is_array()) {
    for (const boost::json::value& member : members->get_array()) {
      if (member.is_object()) { add_jwk(keys, member.get_object()); }
    }
  } else if (document.contains("kty")) {
    add_jwk(keys, document);
  } else if (is_pem_by_id(document)) {
    for (const auto& member : document) { add_pem_keys(keys, member.value().get_string(), std::string(member.key())); }
  } else if (members == nullptr || !members->is_null()) {  // Go writes an empty list as null
    return std::nullopt;
  }
  return keys;
}

std::expected<JwtKeys, std::string> keys_in_file(std::string_view text) {
  if (text.starts_with('{')) { return JwtKey::published_keys(text); }
  JwtKeys keys;
  add_pem_keys(keys, text, {});
  if (!keys.empty()) { return keys; }
  return std::unexpected(
      "it is neither PEM nor a JWK Set: it lacks -----BEGIN PUBLIC KEY-----, and does not begin with {");
}

}  // namespace

std::expected<JwtKeys, std::string> JwtKey::public_keys(std::string_view text) {
  auto keys = keys_in_file(text);
  if (!keys || keys->empty()) { return keys; }
  const auto secret = std::ranges::find(*keys, kPrivateKeyFlaw, &JwtKey::flaw_);
  if (secret != keys->end()) { return std::unexpected(secret->flaw()); }
  if (std::ranges::none_of(*keys, &JwtKey::is_usable)) { return std::unexpected(keys->front().flaw()); }
  const auto has_no_id = [](const JwtKey& key) { return key.is_usable() && key.id().empty(); };
  if (std::cmp_greater(std::ranges::count_if(*keys, has_no_id), kJwtKeysTriedMax)) {
    return std::unexpected("it has more than " + std::to_string(kJwtKeysTriedMax) + " keys without an id");
  }
  return keys;
}

std::expected<JwtKeys, std::string> JwtKey::published_keys(std::string_view text) {
  text.remove_prefix(values::mark_size(text));
  boost::system::error_code error;
  const boost::json::value parsed = boost::json::parse(text, error);
  if (const auto* const document = parsed.if_object()) {
    if (auto keys = keys_in_document(*document)) { return *std::move(keys); }
  }
  if (const auto configuration = OpenIdConfiguration::parse(text)) {
    return std::unexpected("it is not a JWK Set, but the OpenID configuration of " + configuration->issuer +
                           ", whose keys are at " + configuration->keys_url);
  }
  if (error) { return std::unexpected("it is not a JWK Set, nor valid JSON: " + error.message()); }
  return std::unexpected(R"(it is not a JWK Set, {"keys":[…]})");
}

}  // namespace weir::broker
