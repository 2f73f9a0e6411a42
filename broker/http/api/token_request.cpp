#include "broker/http/api/token_request.hpp"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "broker/http/inputs/reader.hpp"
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

using Taken = std::expected<void, Failure>;

Taken take_allow(std::vector<wire::Grant>& grants, const std::vector<std::string>& rights) {
  for (const std::string& right : rights) {
    auto grant = parse_grant(right);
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

Taken take_end(std::uint64_t& expires_ms, std::string_view text, std::uint64_t now_ms, std::uint64_t stored_ms) {
  if (const auto time = values::parse_time(text)) {
    expires_ms = *time;
  } else if (const auto span = values::parse_age(text)) {
    expires_ms = now_ms + *span;
  }
  if (expires_ms > now_ms || (expires_ms != 0 && expires_ms == stored_ms)) { return {}; }
  if (values::parse_time(text)) { return refuse("'expires' must be a time to come, not " + values::quoted_time(text)); }
  return refuse("'expires' must be a duration such as 12h or 90d, or a time to come, not " + values::quoted_time(text));
}

Taken take_digest(wire::TokenDigest& digest, std::string_view text) {
  const auto bytes = values::decode_hex(text);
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

std::expected<wire::TokenChange, Failure> token_put_of(std::string name, const Inputs& given, std::uint64_t now_ms,
                                                       std::uint64_t stored_expiry_ms) {
  wire::TokenChange change{.name = std::move(name)};
  change.in_url = given[in::kInUrlToken];
  Taken taken = check_token_name(change.name);
  if (taken) { taken = take_allow(change.grants, given[in::kAllow]); }
  if (const auto end = given[in::kExpires]; end && taken) {
    taken = take_end(change.expires_ms, *end, now_ms, stored_expiry_ms);
  }
  if (const auto digest = given[in::kDigest]; digest && taken) { taken = take_digest(change.digest, *digest); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  const auto events_per_s = given.has(in::kRate) ? values::parse_event_rate(*given[in::kRate]) : 0U;
  if (!events_per_s) { return invalid_value(in::kRate.name, events_per_s.error()); }
  const auto bytes_per_s = given.has(in::kByteRate) ? values::parse_byte_rate(*given[in::kByteRate]) : 0U;
  if (!bytes_per_s) { return invalid_value(in::kByteRate.name, bytes_per_s.error()); }
  change.rate.events_per_s = *events_per_s;
  change.rate.bytes_per_s = *bytes_per_s;
  return change;
}

}  // namespace weir::broker::http
