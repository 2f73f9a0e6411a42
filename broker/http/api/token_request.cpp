#include "broker/http/api/token_request.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>
#include <vector>

#include "broker/http/api/json_body.hpp"
#include "broker/http/message/bearer.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/access/rights.hpp"
#include "values/hex.hpp"
#include "values/quantity.hpp"
#include "values/rate.hpp"
#include "values/secret.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

/// An object with an array of strings.
constexpr std::size_t kTokenDepthMax = 2;

constexpr auto kTokenMembers =
    std::to_array<std::string_view>({"allow", "expires", "in_url", "rate", "byte_rate", "digest"});

using Taken = std::expected<void, Failure>;

Taken take_allow(std::vector<wire::Grant>& grants, std::string_view value) {
  if (json_kind(value) != JsonKind::array) { return refuse("'allow' must be an array of rights"); }
  for (const std::string_view element : json_elements(value)) {
    if (json_kind(element) != JsonKind::string) { return refuse("'allow' must be an array of strings"); }
    auto grant = parse_grant(json_unquoted(element));
    if (!grant) { return refuse(std::move(grant.error())); }
    if (std::ranges::find(grants, *grant) != grants.end()) { continue; }
    if (grants.size() == wire::kGrantsMax) {
      return refuse(values::over_limit("a token has at most " + std::to_string(wire::kGrantsMax) +
                                       " rights; ** covers many topics"));
    }
    grants.push_back(*std::move(grant));
  }
  return {};
}

Taken take_end(std::uint64_t& expires_ms, std::string_view value, std::uint64_t now_ms, std::uint64_t stored_ms) {
  const std::string text = json_as_text(value);
  if (const auto time = values::parse_time(text)) {
    expires_ms = *time;
  } else if (const auto span = values::parse_age(text)) {
    expires_ms = now_ms + *span;
  }
  if (expires_ms > now_ms || (expires_ms != 0 && expires_ms == stored_ms)) { return {}; }
  if (values::parse_time(text)) { return refuse("'expires' must be a time to come, not " + values::quoted_time(text)); }
  return refuse("'expires' must be a duration such as 12h or 90d, or a time to come, not " + values::quoted_time(text));
}

Taken take_rate(wire::PublishRate& rate, const JsonMember& member) {
  const std::string text = json_as_text(member.value);
  const bool counts_events = member.name == "rate";
  const auto per_s = counts_events ? values::parse_event_rate(text) : values::parse_byte_rate(text);
  if (!per_s) { return refuse("'" + std::string(member.name) + "' must be " + per_s.error()); }
  (counts_events ? rate.events_per_s : rate.bytes_per_s) = *per_s;
  return {};
}

Taken take_digest(wire::TokenDigest& digest, std::string_view value) {
  const auto bytes = json_kind(value) == JsonKind::string ? values::decode_hex(json_unquoted(value)) : std::nullopt;
  if (!bytes || bytes->size() != digest.size()) {
    return refuse("'digest' must be the SHA-256 of the whole token, as 64 hexadecimal digits");
  }
  std::memcpy(digest.data(), bytes->data(), digest.size());
  // In the log, zeros stand for "no token".
  if (digest == wire::TokenDigest{}) { return refuse("'digest' must be the SHA-256 of the whole token"); }
  return {};
}

}  // namespace

std::expected<void, Failure> check_token_name(std::string_view name) {
  if (values::is_token_name(name)) { return {}; }
  return refuse("a token's name is 1 to 32 of a-z, 0-9 and '-'; in weir_NAME_SECRET it is the part in the middle");
}

std::expected<wire::TokenChange, Failure> parse_token_put(const Request& request, std::string name,
                                                          std::uint64_t now_ms, std::uint64_t stored_expiry_ms) {
  if (auto checked = check_token_name(name); !checked) { return std::unexpected(std::move(checked.error())); }
  const auto members = members_of_body(request.body, kTokenDepthMax);
  if (!members) { return refuse(members.error()); }
  wire::TokenChange change{.name = std::move(name)};
  for (const JsonMember& member : *members) {
    Taken taken;
    if (std::ranges::find(kTokenMembers, member.name) == kTokenMembers.end()) {
      // The member is not repeated, as it may be a secret.
      taken = refuse(
          "the body has an unknown member; the known members are allow, expires, in_url, rate, byte_rate and digest");
    } else if (member.name == "allow") {
      taken = take_allow(change.grants, member.value);
    } else if (json_kind(member.value) == JsonKind::null) {
      continue;
    } else if (member.name == "expires") {
      taken = take_end(change.expires_ms, member.value, now_ms, stored_expiry_ms);
    } else if (member.name == "in_url") {
      change.in_url = member.value == "true";
      if (!change.in_url && member.value != "false") { taken = refuse("'in_url' must be true or false"); }
    } else if (member.name == "rate" || member.name == "byte_rate") {
      taken = take_rate(change.rate, member);
    } else {
      taken = take_digest(change.digest, member.value);
    }
    if (!taken) { return std::unexpected(std::move(taken.error())); }
  }
  if (change.grants.empty()) { return refuse(R"(say what the token allows: {"allow":["pub:orders/**","sub:**"]})"); }
  return change;
}

std::expected<std::string, Failure> parse_session(const Request& request) {
  const auto members = members_of_body(request.body, kTokenDepthMax);
  if (!members) { return refuse(members.error()); }
  if (request.has_url_token) { return refuse("a session cannot begin with a token in the URL"); }
  if (members->empty()) { return token_in(request); }
  const JsonMember& member = members->front();
  if (members->size() > 1 || member.name != "token" || json_kind(member.value) != JsonKind::string) {
    return refuse(R"(the body is {"token":"weir_NAME_SECRET"}, or empty if the token is in Authorization)");
  }
  return json_unquoted(member.value);
}

}  // namespace weir::broker::http
