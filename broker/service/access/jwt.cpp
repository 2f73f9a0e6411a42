#include "broker/service/access/jwt.hpp"

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <memory>
#include <utility>

namespace weir::broker {
namespace {

using JwtObject = boost::json::object;

/// Half of the default limit for all headers of a request.
constexpr std::size_t kJwtBytesMax = 8192;
/// As in OpenID Connect. Each connection keeps its subject.
constexpr std::size_t kSubjectBytesMax = 255;
/// The issuer's clock may be this far ahead, so that a token that was just made is not refused.
constexpr std::uint64_t kClockSkewMs = 5000;
/// The end of the year 9999, the last that can be written as a time.
constexpr double kLastSecond = 253'402'300'799;
constexpr std::array<std::string_view, 4> kPublicAlgorithms = {"RS256", "ES256", "EdDSA", "Ed25519"};

std::unexpected<Failure> refuse_jwt(const std::string& why) {
  Failure failure = invalid_token();
  failure.detail = "the signed token " + why;
  return std::unexpected(std::move(failure));
}

std::optional<JwtObject> jwt_object(std::string_view encoded) {
  boost::json::error_code error;
  boost::json::value value = boost::json::parse(decode_base64url(encoded).value_or(""), error);
  if (error || !value.is_object()) { return std::nullopt; }
  return std::move(value.get_object());
}

/// A string or a whole number; empty for anything else.
std::string claim_text(const JwtObject& object, std::string_view name) {
  const auto* const value = object.if_contains(name);
  if (value == nullptr) { return {}; }
  if (value->is_int64()) { return std::to_string(value->get_int64()); }
  if (value->is_uint64()) { return std::to_string(value->get_uint64()); }
  return value->is_string() ? std::string(value->get_string()) : std::string{};
}

/// The strings of a claim that is one string, or an array.
std::vector<std::string_view> claim_texts(const JwtObject& claims, std::string_view name) {
  const auto* const value = claims.if_contains(name);
  std::vector<std::string_view> texts;
  if (value != nullptr && value->is_string()) { texts.emplace_back(value->get_string()); }
  if (value == nullptr || !value->is_array()) { return texts; }
  for (const boost::json::value& element : value->get_array()) {
    if (element.is_string()) { texts.emplace_back(element.get_string()); }
  }
  return texts;
}

/// Nothing unless the claim is a time in seconds. One in milliseconds, a common mistake, would never be reached.
std::optional<std::uint64_t> claim_time_ms(const JwtObject& claims, std::string_view name) {
  const auto* const value = claims.if_contains(name);
  if (value == nullptr || !value->is_number()) { return std::nullopt; }
  const auto seconds = value->to_number<double>();
  if (seconds < 0 || seconds > kLastSecond) { return std::nullopt; }
  return static_cast<std::uint64_t>(seconds * 1000);
}

std::expected<JwtObject, Failure> signed_claims(std::string_view token, const JwtRules& rules) {
  if (token.size() > kJwtBytesMax) { return refuse_jwt("is longer than " + std::to_string(kJwtBytesMax) + " bytes"); }
  if (!is_jwt(token)) { return refuse_jwt("is malformed"); }
  const std::string_view message = token.substr(0, token.rfind('.'));
  const auto header = jwt_object(message.substr(0, message.find('.')));
  const auto signature = decode_base64url(token.substr(message.size() + 1));
  if (!header || !signature) { return refuse_jwt("is malformed"); }
  if (header->contains("crit")) { return refuse_jwt("has a critical header that weir does not know"); }
  const std::string algorithm = claim_text(*header, "alg");
  const std::string id = claim_text(*header, "kid");
  const auto has_signed = [&](const JwtKey& key) {
    return key.is_named(algorithm, id) && key.verifies(message, *signature);
  };
  const bool is_signed = (rules.secret && has_signed(*rules.secret)) || std::ranges::any_of(rules.keys, has_signed) ||
                         (rules.fetched && std::ranges::any_of(*rules.fetched, has_signed));
  if (!is_signed) { return refuse_jwt("is not signed with a key of this broker"); }
  auto claims = jwt_object(message.substr(message.find('.') + 1));
  if (!claims) { return refuse_jwt("has claims that are not a JSON object"); }
  return *std::move(claims);
}

/// Returns when the token expires.
std::expected<std::uint64_t, Failure> check_claims(const JwtObject& claims, const JwtRules& rules,
                                                   std::uint64_t now_ms) {
  if (!rules.issuer.empty() && claim_text(claims, "iss") != rules.issuer) { return refuse_jwt("has another issuer"); }
  if (!rules.audience.empty() && std::ranges::count(claim_texts(claims, "aud"), rules.audience) == 0) {
    return refuse_jwt("is for another audience");
  }
  if (claim_text(claims, "sub").size() > kSubjectBytesMax) { return refuse_jwt("has a subject above 255 bytes"); }
  if (claims.contains("nbf") && claim_time_ms(claims, "nbf").value_or(UINT64_MAX) > now_ms + kClockSkewMs) {
    return refuse_jwt("is not valid yet");
  }
  const auto expires_ms = claim_time_ms(claims, "exp");
  if (!expires_ms) { return refuse_jwt("needs the claim exp, in seconds since 1970"); }
  if (*expires_ms <= now_ms) { return std::unexpected(expired_token(*expires_ms)); }
  return *expires_ms;
}

std::vector<wire::Grant> filled_rights(const std::vector<RightTemplate>& templates, const JwtObject& claims) {
  std::vector<wire::Grant> grants;
  for (const RightTemplate& right : templates) {
    auto grant = right.fill([&claims](std::string_view name) { return claim_text(claims, name); });
    if (grant) { grants.push_back(*std::move(grant)); }
  }
  return grants;
}

std::vector<wire::Grant> rights_of(const JwtObject& claims, const JwtRules& rules) {
  std::vector<wire::Grant> grants = filled_rights(rules.allow, claims);
  const std::vector<wire::Grant> most = filled_rights(rules.allow_max, claims);
  const std::size_t count_max = grants.size() + wire::kGrantsMax;
  for (const std::string_view text : claim_texts(claims, "weir_allow")) {
    auto grant = parse_grant(text);
    if (grant && grants.size() < count_max && allows(most, grant->verb, grant->pattern)) {
      grants.push_back(*std::move(grant));
    }
  }
  return grants;
}

}  // namespace

bool is_jwt(std::string_view token) {
  // A header begins with `{`, which is `ey` or, before a line break, `ew`.
  return (token.starts_with("ey") || token.starts_with("ew")) && std::ranges::count(token, '.') == 2;
}

std::expected<Caller, Failure> verify_jwt(std::string_view token, const JwtRules& rules, std::uint64_t now_ms) {
  const auto claims = signed_claims(token, rules);
  if (!claims) { return std::unexpected(claims.error()); }
  const auto expires_ms = check_claims(*claims, rules, now_ms);
  if (!expires_ms) { return std::unexpected(expires_ms.error()); }
  // No stored token has a colon in its name, so a subject never takes from the share of one.
  return std::make_shared<const Identity>(Identity{.name = "jwt:" + claim_text(*claims, "sub"),
                                                   .digest = {},
                                                   .grants = rights_of(*claims, rules),
                                                   .expires_ms = *expires_ms,
                                                   .is_signed = true});
}

std::optional<std::string> unknown_key_id(std::string_view token, const JwtRules& rules) {
  if (!rules.fetched || token.size() > kJwtBytesMax) { return std::nullopt; }
  const auto header = jwt_object(token.substr(0, token.find('.')));
  if (!header || std::ranges::count(kPublicAlgorithms, claim_text(*header, "alg")) == 0) { return std::nullopt; }
  std::string id = claim_text(*header, "kid");
  const auto has_id = [&id](const JwtKey& key) { return id.empty() || key.id() == id; };
  // A key file without ids may have signed it, and then it is refused for its claims.
  if (std::ranges::any_of(*rules.fetched, has_id) || signed_claims(token, rules)) { return std::nullopt; }
  return id;
}

}  // namespace weir::broker
