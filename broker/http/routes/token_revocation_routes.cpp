// Signs users out, bans them, and lists that (docs/api/access.md#revocations).
#include <utility>

#include "broker/http/api/publish_request.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/principal.hpp"
#include "values/quantity.hpp"
#include "values/secret.hpp"

namespace weir::broker::http {

namespace {

constexpr std::uint64_t kListedRevocationsMax = 1000;
constexpr std::uint64_t kRevokedForMsMax = std::uint64_t{10} * 366 * 24 * 60 * 60 * 1000;

constexpr auto kSubject =
    in::text("subject", "ann", "The user's name, as in `source`, or the claim `sub` of its JWTs.");
constexpr auto kRevokedFor =
    in::text("for", "24h", "For how long the subject's JWTs that were issued until now, or have no `iat`, are refused.")
        .at(kInBody)
        .required();
constexpr auto kBan = in::flag("ban", "Refuse new ones too.").at(kInBody).otherwise(false);
constexpr auto kRevocationsLimit = in::page_size(kListedRevocationsMax).otherwise(100);
constexpr auto kRevocationsFrom = in::page_start("from", "0");

struct RevocationAsked {
  wire::TokenChange change;
  std::uint32_t timeout_ms = 0;
  std::uint64_t for_ms = 0;  ///< 0 for a lift
};

/// `user`: the claim `sub`, or the user's name.
std::expected<std::string, Failure> named_subject(std::string_view user) {
  if (user.starts_with(values::kTokenPrefix)) {
    return refuse("this names a stored token, not a user; remove it with: weir token rm NAME");
  }
  std::string subject = values::subject_of(user);
  if (subject.empty() || subject.size() > wire::kSubjectBytesMax) {
    return refuse("name the user with ?subject=jwt:ann, or by the claim `sub` of its tokens, of 1 to 255 bytes");
  }
  return subject;
}

std::expected<RevocationAsked, Failure> parse_subject(const Request& request, const HttpLimits& limits) {
  auto subject = named_subject(request.inputs[kSubject].value_or(""));
  if (!subject) { return std::unexpected(std::move(subject.error())); }
  RevocationAsked asked{.change = {.name = std::string(wire::kRevocationName), .action = wire::TokenAction::lift},
                        .timeout_ms = timeout_ms_of(request.inputs, limits)};
  asked.change.subject = *std::move(subject);
  return asked;
}

Decision take_revocation(RevocationAsked& asked, const Inputs& given) {
  wire::TokenChange& change = asked.change;
  if (values::is_credential(change.subject)) { return refuse(std::string(values::kCredentialAsName)); }
  if (values::is_ambiguous_subject(change.subject)) {
    return refuse("no user has a subject that begins with jwt: or token:, because such tokens are refused");
  }
  change.action = given[kBan] ? wire::TokenAction::ban : wire::TokenAction::revoke;
  asked.for_ms = values::parse_age(given[kRevokedFor]).value_or(0);
  if (asked.for_ms == 0 || asked.for_ms > kRevokedForMsMax) {
    return invalid_value(kRevokedFor.name, "a duration such as 24h, up to ten years");
  }
  return {};
}

/// Lists and logs show a token by its bare name, which a user may have as a subject too.
std::string subject_warning(std::string_view subject, const TokenTable& tokens) {
  if (!tokens.contains(subject)) { return {}; }
  return "this revokes only JWTs; the token of the same name works until: weir token rm " + std::string(subject);
}

void append_revocation(std::string& json, std::string_view subject, const Revocation& row, std::uint64_t now_ms,
                       std::string_view warning = {}) {
  const bool is_banned = row.banned_until_ms > now_ms;
  JsonObject object(json);
  // Earlier releases have stored ambiguous subjects. What a row shows must lift that row, and no other.
  object.text("subject", values::is_ambiguous_subject(subject) ? values::user_name(subject) : std::string(subject));
  object.text("issued_before", format_time(row.issued_to_ms));
  object.text("until", format_time(row.until_ms)).raw("ban", is_banned ? "true" : "false");
  if (is_banned) { object.text("banned_until", format_time(row.banned_until_ms)); }
  if (!warning.empty()) { object.text("warning", warning); }
  object.end();
}

/// Lets this node catch up, so that the next request to it sees the change.
Answer change_revocation(std::shared_ptr<Connection> connection, RevocationAsked asked) {
  // Only a node that has heard from its leader knows the cluster's time.
  const auto passed = co_await pass_barrier(connection->thread_ptr(), asked.timeout_ms);
  if (!passed) { co_return to_response(passed.error()); }
  asked.change.asked_ms = wall_clock_ms();
  if (asked.change.asked_ms == 0) { co_return to_response(unfit(std::string(kClockUnset))); }
  if (asked.for_ms != 0) { asked.change.expires_ms = asked.change.asked_ms + asked.for_ms; }
  const Written written = co_await write_for(*connection, asked.change, asked.timeout_ms);
  if (!written) { co_return to_response(written.error()); }
  if (const auto* refused = std::get_if<wire::Refused>(&*written)) {
    co_return to_response(failure_of(*refused, Retry::safe));
  }
  static_cast<void>(co_await pass_barrier(connection->thread_ptr(), asked.timeout_ms));
  const wire::TokenChange& change = asked.change;
  if (change.action == wire::TokenAction::lift) { co_return Response{.status = 204}; }
  Revocation row{.issued_to_ms = change.asked_ms,
                 .until_ms = change.expires_ms,
                 .banned_until_ms = change.action == wire::TokenAction::ban ? change.expires_ms : 0};
  const Revocation* const stored = connection->thread().credentials().revoked().find(change.subject);
  if (stored != nullptr && stored->until_ms >= row.until_ms) { row = *stored; }
  Response response = json_response({});
  const std::string warning = subject_warning(change.subject, *connection->thread().credentials().table());
  append_revocation(response.body, change.subject, row, change.asked_ms, warning);
  response.body += '\n';
  response.status = std::get<wire::TokenChanged>(*written).what == wire::TokenWhat::created ? 201 : 200;
  co_return response;
}

Answer revocation_put_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  auto asked = parse_subject(*request, connection->thread().limits());
  if (!asked) { co_return to_response(asked.error()); }
  if (const auto taken = take_revocation(*asked, request->inputs); !taken) { co_return to_response(taken.error()); }
  co_return co_await change_revocation(connection, *asked);
}

Answer revocation_lift_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto asked = parse_subject(*request, connection->thread().limits());
  if (!asked) { co_return to_response(asked.error()); }
  co_return co_await change_revocation(connection, *asked);
}

/// Looks at `count` subjects from the hash `from` on. Those that have ended leave the page short.
std::string revocations_json(const RevokedSubjects& revoked, std::uint64_t from, std::uint64_t count) {
  const auto& buckets = revoked.buckets();
  const std::uint64_t now_ms = wall_clock_ms();
  std::size_t place = buckets.partition_point([from](const auto& bucket) { return bucket.hash >> 2U < from; });
  std::string json;
  JsonObject object(json);
  JsonArray rows = object.array("revocations");
  for (; place < buckets.size() && count > 0; ++place, --count) {
    for (const auto& [subject, row] : buckets[place].rows) {
      if (row.until_ms > now_ms) { append_revocation(rows.next(), subject, row, now_ms); }
    }
  }
  rows.end();
  if (place < buckets.size()) { object.text("next", std::to_string(buckets[place].hash >> 2U)); }
  object.end();
  return json + '\n';
}

Answer revocations_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const auto from = values::parse_count(request->inputs[kRevocationsFrom].value_or("0"), 0, kNumberLimit);
  if (!from) { co_return to_response(invalid_value("from", "the `next` of a page").error()); }
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  RevokedSubjects revoked = thread->credentials().revoked();
  if (const auto user = request->inputs[kSubject]) {
    const auto subject = named_subject(*user);
    if (!subject) { co_return to_response(subject.error()); }
    const RevokedSubjects all = std::exchange(revoked, {});
    if (const Revocation* const row = all.find(*subject)) { revoked.add(*subject, *row); }
  }
  co_return json_response(revocations_json(revoked, *from, request->inputs[kRevocationsLimit]));
}

}  // namespace

constexpr Operation kRevocationsOperation{
    .handle = revocations_route,
    .inputs = {kSubject.about("Only this one."), kRevocationsLimit, kRevocationsFrom, in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "List the users who are signed out or banned",
  "responses": {"200": {"description": "One page, in no particular order.", "content": {"application/json": {"schema": {"type": "object", "required": ["revocations"], "properties": {"revocations": {"type": "array", "items": {"$ref": "#/components/schemas/Revocation"}}, "next": {"type": "string"}}}}}}}
})json",
};

constexpr Operation kRevocationPutOperation{
    .handle = revocation_put_route,
    .inputs = {kSubject.required(), kRevokedFor, kBan, in::kTimeout},
    .description = R"json({
  "summary": "Sign a user out everywhere, or ban the user",
  "example": {"for": "24h"},
  "responses": {
    "200": {"description": "It has extended an earlier revocation.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Revocation"}}}},
    "201": {"description": "Revoked.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Revocation"}}}}
  },
  "problems": [504, 507]
})json",
};

constexpr Operation kRevocationLiftOperation{
    .handle = revocation_lift_route,
    .inputs = {kSubject.required(), in::kTimeout},
    .description = R"json({
  "summary": "Lift a revocation",
  "responses": {"204": {"description": "Lifted."}},
  "problems": [404, 504, 507]
})json",
};

}  // namespace weir::broker::http
