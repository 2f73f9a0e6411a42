#include "broker/service/access/jwt.hpp"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "broker/service/access/jwt_claims.hpp"
#include "broker/service/access/jwt_rights.hpp"
#include "values/base64.hpp"
#include "values/principal.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

/// Without jwt.leeway, the issuer's clock may be this far ahead, so that a token that was just made is not refused.
constexpr std::uint64_t kClockSkewMs = 5000;
/// Of a claim in a refusal. Issuers often differ only at their end.
constexpr std::size_t kShownClaimBytesMax = 256;
/// OpenID Connect Back-Channel Logout 1.0 §2.4.
constexpr std::string_view kLogoutEvent = "events.http://schemas.openid.net/event/backchannel-logout";

/// Points into the token. Nothing of it is verified.
struct JwtParts {
  std::string_view message;
  std::string signature;
  JwtClaims header;
  JwtClaims claims;
};

std::unexpected<Failure> refuse_jwt(const std::string& why) {
  Failure failure = invalid_token();
  failure.detail = "the signed token " + why;
  return std::unexpected(std::move(failure));
}

/// Anybody can write these texts, and some clients print a refusal as it is.
std::string shown_claim(std::string_view text) {
  std::string shown(text.substr(0, kShownClaimBytesMax));
  std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
  return "'" + shown + "'";
}

std::expected<JwtParts, Failure> split_jwt(std::string_view token, const JwtRules& rules) {
  if (token.size() > rules.token_bytes_max) {
    return refuse_jwt("is longer than " + std::to_string(rules.token_bytes_max) + " bytes (jwt.token_bytes)");
  }
  if (!is_jwt(token)) { return refuse_jwt("is malformed"); }
  const std::string_view message = token.substr(0, token.rfind('.'));
  auto header = JwtClaims::decode(message.substr(0, message.find('.')));
  auto claims = JwtClaims::decode(message.substr(message.find('.') + 1));
  auto signature = values::decode_base64url(token.substr(message.size() + 1));
  if (!header || !signature) { return refuse_jwt("is malformed"); }
  if (!claims) { return refuse_jwt("has claims that are not a JSON object"); }
  if (header->contains("crit")) { return refuse_jwt("has a critical header that weir does not know"); }
  return JwtParts{message, *std::move(signature), *std::move(header), *std::move(claims)};
}

/// The keys that may have signed a token with this header.
std::vector<const JwtKey*> keys_named_by(const JwtClaims& header, const JwtRules& rules) {
  const std::string algorithm = header.text("alg");
  const std::string id = header.text("kid");
  std::vector<const JwtKey*> named;
  const auto add = [&](std::span<const JwtKey> keys) {
    const std::size_t count_max = named.size() + kJwtKeysTriedMax;
    for (const JwtKey& key : keys) {
      if (named.size() < count_max && key.is_named(algorithm, id)) { named.push_back(&key); }
    }
  };
  if (rules.secret) { add({&*rules.secret, 1}); }
  add(rules.keys);
  if (rules.fetched) { add(*rules.fetched); }
  return named;
}

/// Null if no key has signed it.
const JwtKey* signer_of(const JwtParts& token, const JwtRules& rules) {
  const std::string algorithm = token.header.text("alg");
  for (const JwtKey* const key : keys_named_by(token.header, rules)) {
    if (key->verifies(algorithm, token.message, token.signature)) { return key; }
  }
  return nullptr;
}

bool has_other_issuer(const JwtClaims& claims, const JwtRules& rules) {
  return !rules.issuer.empty() && claims.text("iss") != rules.issuer;
}

std::string why_unsigned(const JwtParts& token, const JwtRules& rules) {
  const std::string algorithm = token.header.text("alg");
  const std::string id = token.header.text("kid");
  if (key_type_for(algorithm) == JwtKeyType::unusable) {
    return "weir does not accept its algorithm " + shown_claim(algorithm);
  }
  if (has_other_issuer(token.claims, rules)) {
    return "it has another issuer, " + shown_claim(token.claims.text("iss"));
  }
  if (!keys_named_by(token.header, rules).empty()) { return "its " + algorithm + " signature is wrong"; }
  return "there is no key for " + algorithm + (id.empty() ? "" : " with the id " + shown_claim(id));
}

std::expected<void, Failure> check_jwt_type(const JwtParts& token, const JwtRules& rules) {
  const std::string sent = token.header.contains("typ") ? token.header.text("typ") : "JWT";
  const std::string type = jwt_type(sent);
  if (type == "logout+jwt" || token.claims.has_value(kLogoutEvent)) { return refuse_jwt("is a logout token"); }
  if (rules.types.empty() || std::ranges::count(rules.types, type) > 0) { return {}; }
  return refuse_jwt("has the type " + shown_claim(sent) + ", which is not in jwt.types");
}

std::expected<void, Failure> check_audience(const JwtClaims& claims, const JwtRules& rules) {
  // RFC 7519 §4.1.3: a token that names its audience is for nobody else, even without the setting.
  if (rules.audiences.empty() && !claims.contains("aud")) { return {}; }
  // Where there is an audience, the other two only name who asked for the token.
  for (const std::string_view name : {"aud", "client_id", "azp"}) {
    if (!claims.contains(name)) { continue; }
    const std::vector<std::string> named = claims.texts(name);
    if (std::ranges::find_first_of(named, rules.audiences) != named.end()) { return {}; }
    return refuse_jwt("is for another audience: its " + std::string(name) + " is " +
                      shown_claim(named.empty() ? "" : named.front()) + (named.size() > 1 ? " and more" : "") +
                      ", which is not in jwt.audience");
  }
  return refuse_jwt("names no audience in aud, client_id or azp");
}

std::expected<void, Failure> check_claims(const JwtClaims& claims, const JwtRules& rules) {
  if (has_other_issuer(claims, rules)) {
    return refuse_jwt("has the issuer " + shown_claim(claims.text("iss")) + ", not " + shown_claim(rules.issuer));
  }
  const std::string subject = claims.text("sub");
  if (subject.size() > wire::kSubjectBytesMax) { return refuse_jwt("has a subject above 255 bytes"); }
  if (values::is_ambiguous_subject(subject)) {
    return refuse_jwt("has a subject that begins with jwt: or token:, as the names of other users and of tokens do");
  }
  for (const RequiredClaim& required : rules.required) {
    if (required.value.empty() ? !claims.has_value(required.path) : !claims.has_value(required.path, required.value)) {
      return refuse_jwt("needs the claim " + required.text() + " (jwt.require)");
    }
  }
  return check_audience(claims, rules);
}

/// Returns when the token expires.
std::expected<std::uint64_t, Failure> check_lifetime(const JwtClaims& claims, const JwtRules& rules,
                                                     std::uint64_t now_ms) {
  const std::uint64_t latest_ms = now_ms + rules.leeway_ms.value_or(kClockSkewMs);
  if (claims.contains("nbf") && claims.time_ms("nbf").value_or(UINT64_MAX) > latest_ms) {
    return refuse_jwt("is not valid yet");
  }
  const auto expires_ms = claims.time_ms("exp");
  if (!expires_ms) { return refuse_jwt("needs the claim exp, in seconds since 1970"); }
  const std::uint64_t end_ms = *expires_ms + rules.leeway_ms.value_or(0);
  if (end_ms <= now_ms) { return std::unexpected(expired_token(*expires_ms)); }
  return end_ms;
}

}  // namespace

bool JwtRules::has_key(const wire::TokenDigest& fingerprint) const {
  const auto is_it = [&fingerprint](const JwtKey& key) { return key.fingerprint() == fingerprint; };
  return (secret && is_it(*secret)) || std::ranges::any_of(keys, is_it) ||
         (fetched && std::ranges::any_of(*fetched, is_it));
}

bool is_jwt(std::string_view token) {
  // A header begins with `{`, which is `ey` or, before a line break, `ew`.
  return (token.starts_with("ey") || token.starts_with("ew")) && std::ranges::count(token, '.') == 2;
}

std::string jwt_type(std::string_view text) {
  constexpr std::string_view kOptional = "application/";
  const std::string type = values::lower(text);
  return type.substr(type.starts_with(kOptional) ? kOptional.size() : 0);
}

std::expected<Caller, Failure> verify_jwt(std::string_view token, const JwtRules& rules, std::uint64_t now_ms) {
  const auto parts = split_jwt(token, rules);
  if (!parts) { return std::unexpected(parts.error()); }
  const JwtKey* const signer = signer_of(*parts, rules);
  if (signer == nullptr) {
    return refuse_jwt("is not signed with a key of this broker: " + why_unsigned(*parts, rules));
  }
  const JwtClaims& claims = parts->claims;
  if (const auto checked = check_jwt_type(*parts, rules); !checked) { return std::unexpected(checked.error()); }
  if (const auto checked = check_claims(claims, rules); !checked) { return std::unexpected(checked.error()); }
  const auto expires_ms = check_lifetime(claims, rules, now_ms);
  if (!expires_ms) { return std::unexpected(expires_ms.error()); }
  Identity identity{.name = values::user_name(claims.text("sub")),
                    .digest = signer->fingerprint(),
                    .grants = {},
                    .expires_ms = *expires_ms,
                    .is_signed = true,
                    .rate = rules.rate,
                    .burst = rules.burst,
                    .issued_ms = claims.time_ms("iat").value_or(0)};
  grant_rights(identity, claims, rules);
  return std::make_shared<const Identity>(std::move(identity));
}

std::optional<std::string> unknown_key_id(std::string_view token, const JwtRules& rules) {
  if (!rules.fetched) { return std::nullopt; }
  const auto parts = split_jwt(token, rules);
  if (!parts || has_other_issuer(parts->claims, rules)) { return std::nullopt; }
  const JwtKeyType type = key_type_for(parts->header.text("alg"));
  if (type == JwtKeyType::unusable || type == JwtKeyType::secret) { return std::nullopt; }
  // A known id proves nothing, as a provider may replace a key and keep its id.
  if (signer_of(*parts, rules) != nullptr) { return std::nullopt; }
  return parts->header.text("kid");
}

}  // namespace weir::broker
