#include <openssl/hmac.h>

#include <algorithm>
#include <array>

#include "broker/service/access/jwt.hpp"
#include "tests/fuzz/targets.hpp"
#include "values/base64.hpp"

namespace weir::fuzz {
namespace {

using broker::JwtKey;

constexpr std::string_view kSigningSecret = "0123456789abcdef0123456789abcdef";
constexpr std::string_view kRsaJwk =
    R"({"kty":"RSA","n":"ngNPKaqOieAh_FVMUirEO1dtOR12HysdmhgX_WFnLi4_qYQGNqfihQnfOH5Ys9ToDgaTgWne0MFhwmB6sFodcz9)"
    R"(UdLbnpIy3AFuXxquFVOm9dwhaoG3FiQ5AS35PFalaVwy-rB9-zspBR_uStbZumvfdOajI3Hmc-Qm0jFoIj1z6Rt9SAYktgl5nznkdy-_z)"
    R"(ShM-UmhL0xQZZcR69foeM7ceI47QTRt08D93sSiQqjqyWm1_xux9pA-Qbk9Bmpqh-y4Xko-cEMGOScTRUb-BdeR1Bbb745CKTfhgme4G5)"
    R"(HgVFBHCyhpFdoAGFklnsMTMBml08O5vHWwgIUqPoi8lDQ","e":"AQAB","kid":"rs"})";
constexpr std::string_view kP256Jwk =
    R"({"kty":"EC","crv":"P-256","x":"6fQGFXPvD9j6Ft8EGraevn9C6bFMBgcw22z5cp61iQo","y":"dXhhXbksyYSjpCw_hpx3oAgi)"
    R"(GL0kaz0sexpO16Y8j9I","kid":"es"})";
constexpr std::string_view kEd25519Jwk =
    R"({"x":"72SMFJJAIbJGnG31P7YhIlMBGBmA8x7mgVzTNESwoak","kty":"OKP","crv":"Ed25519","kid":"ed"})";
constexpr std::string_view kP256Pem =
    "-----BEGIN PUBLIC KEY-----\n"
    "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE6fQGFXPvD9j6Ft8EGraevn9C6bFM\n"
    "Bgcw22z5cp61iQp1eGFduSzJhKOkLD+GnHegCCIYvSRrPSx7Gk7XpjyP0g==\n"
    "-----END PUBLIC KEY-----\n";

std::string key_set_of(std::string_view jwks) {
  return R"({"keys":[)" + std::string(jwks) + "]}";
}

/// A mutated token would fail at its signature, and never reach the parser of claims.
std::string hmac_signed(std::string_view header, std::string_view claims) {
  const std::string message = values::encode_base64url(header) + '.' + values::encode_base64url(claims);
  std::array<char, 32> mac{};
  HMAC(EVP_sha256(), kSigningSecret.data(), static_cast<int>(kSigningSecret.size()),
       reinterpret_cast<const unsigned char*>(message.data()), message.size(),
       reinterpret_cast<unsigned char*>(mac.data()), nullptr);
  return message + '.' + values::encode_base64url({mac.data(), mac.size()});
}

const broker::JwtRules& rules_with_secret() {
  static const broker::JwtRules kRules = [] {
    broker::JwtRules rules;
    rules.secret = JwtKey::of_secret(kSigningSecret).value();
    rules.fetched = JwtKey::published_keys(key_set_of(kEd25519Jwk)).value();
    rules.audiences = {"weir"};
    rules.allow = {broker::RightTemplate::parse("pub:users/{sub}/**").value(),
                   broker::RightTemplate::parse("group:{team}").value()};
    rules.allow_max = {broker::RightTemplate::parse("sub:rooms/**").value()};
    return rules;
  }();
  return kRules;
}

bool is_within_rules(const wire::Grant& grant, const std::string& subject) {
  if (grant.verb == wire::Verb::subscribe) { return grant.pattern.starts_with("rooms/"); }
  if (grant.verb == wire::Verb::group) { return !grant.pattern.empty() && !grant.pattern.contains('*'); }
  return grant.verb == wire::Verb::publish && grant.pattern == "users/" + subject + "/**" && !subject.empty() &&
         subject.find_first_of("/*+#") == std::string::npos;
}

}  // namespace

void run_jwt(std::string_view bytes) {
  const std::string_view header = bytes.substr(0, bytes.find('\n'));
  const std::string token = hmac_signed(header, bytes.substr(header.size()));
  const auto owner = broker::verify_jwt(token, rules_with_secret(), kNowMs);
  promise(!broker::unknown_key_id(token, rules_with_secret()) || !owner, "a valid token causes no fetch");
  if (!owner) {
    promise(!owner.error().is_transient() && !owner.error().detail.empty(), "a refusal has a reason");
    return;
  }
  const broker::Identity& identity = **owner;
  promise(identity.expires_ms > kNowMs, "a valid token has an end, and has not reached it");
  promise(identity.name.starts_with("jwt:"), "no subject has the name of a stored token");
  for (const wire::Grant& grant : identity.grants) {
    promise(is_within_rules(grant, identity.name.substr(4)), "no claim widens a right");
  }
}

std::vector<std::string> jwt_seeds() {
  const std::string usual =
      "{\"alg\":\"HS256\"}\n"
      R"({"aud":"weir","exp":1800000000,)";
  std::vector<std::string> seeds = {
      usual + R"("sub":"ann@example.com","team":"red"})",
      usual + R"("sub":"\u5c71\u7530","team":7,"nbf":1.7e9,"aud":["shop","weir"]})",
      usual + R"("sub":["ann","bob"],"team":["red","r*",7,["blue"],{"a":1}]})",
      usual + R"("sub":"a/**","team":"r*","weir_allow":["sub:rooms/1/*","sub:**","pub:rooms/1","admin",3]})"};
  for (const std::string& seed : seeds) {
    const std::size_t end = seed.find('\n');
    const std::string token = hmac_signed(seed.substr(0, end), seed.substr(end));
    promise(broker::verify_jwt(token, rules_with_secret(), kNowMs).has_value(), "a seed reaches the rights");
  }
  seeds.emplace_back("{\"alg\":\"EdDSA\",\"kid\":\"ed\",\"typ\":\"JWT\"}\n{}");
  seeds.emplace_back("{\"alg\":\"RS256\",\"kid\":\"new\",\"crit\":[\"b64\"]}\n{}");
  return seeds;
}

void run_jwt_keys(std::string_view bytes) {
  for (const auto& keys : {JwtKey::public_keys(bytes), JwtKey::published_keys(bytes)}) {
    if (!keys) {
      promise(!keys.error().empty(), "a refusal has a reason");
      continue;
    }
    for (const JwtKey& key : *keys) {
      promise(!key.is_named("HS256", {}) && !key.is_named("none", {}), "a public key is never a secret");
      for (const std::string_view algorithm : {"RS256", "PS512", "ES256", "ES384", "ES512", "EdDSA"}) {
        promise(key.is_usable() || !key.is_named(algorithm, {}), "an unusable key is never tried");
        promise(!key.verifies(algorithm, "message", {}), "a token needs a signature");
      }
    }
  }
}

std::vector<std::string> jwt_keys_seeds() {
  const std::string skipped = R"({"kty":"oct","alg":"HS256","k":"c2VjcmV0"},{"kty":"RSA","use":"enc"},7,)";
  std::vector<std::string> seeds = {key_set_of(kRsaJwk), key_set_of(kP256Jwk),
                                    key_set_of(skipped + std::string(kEd25519Jwk)), std::string(kP256Pem)};
  for (const std::string& seed : seeds) { promise(JwtKey::public_keys(seed).has_value(), "a seed has a key"); }
  return seeds;
}

}  // namespace weir::fuzz
