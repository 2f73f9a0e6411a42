#include "broker/http/api/problem.hpp"

#include <algorithm>
#include <array>

#include "broker/http/message/content_coding.hpp"
#include "broker/http/text/json_text.hpp"

namespace weir::broker::http {

namespace {

struct Mapping {
  FailureKind kind;
  unsigned status;
  std::string_view type;
  std::string_view title;
  std::string_view advice = {};  ///< the way out in HTTP's terms; follows the detail. A final slash takes the name.
};

constexpr auto kMappings = std::to_array<Mapping>({
    {FailureKind::internal, 500, "internal", "Internal error"},
    {FailureKind::bad_request, 400, "bad-request", "Bad request"},
    {FailureKind::too_large, 413, "too-large", "Too large"},
    {FailureKind::unsupported_format, 415, "unsupported-media-type", "Unsupported media type"},
    {FailureKind::not_acceptable, 406, "not-acceptable", "Not acceptable"},
    {FailureKind::unauthenticated, 401, "unauthenticated", "A valid token is needed",
     ": Authorization: Bearer weir_NAME_SECRET"},
    {FailureKind::forbidden, 403, "forbidden", "Forbidden"},
    {FailureKind::not_found, 404, "not-found", "Not found"},
    {FailureKind::no_topic, 404, "not-found", "Not found", "; create it with PUT /v1/topics/"},
    {FailureKind::no_group, 404, "not-found", "Not found",
     "; create it by a claim with ?topic=, or with PUT /v1/groups/"},
    {FailureKind::conflict, 409, "conflict", "Conflict"},
    {FailureKind::id_claimed, 409, "id-claimed", "This id is claimed"},
    {FailureKind::id_reuse, 422, "id-reuse", "This id was used for another event"},
    {FailureKind::lease_lost, 409, "lease-lost", "The lease is lost"},
    {FailureKind::topic_closed, 409, "topic-closed", "The topic is closed"},
    {FailureKind::expectation_failed, 412, "expectation-failed", "Expectation failed"},
    {FailureKind::gap, 410, "gap", "Events are gone"},
    {FailureKind::epoch_changed, 410, "epoch-changed", "This cursor belongs to another epoch"},
    {FailureKind::offset_out_of_range, 416, "offset-out-of-range", "This offset is beyond the end"},
    {FailureKind::quota, 429, "quota", "Quota"},
    {FailureKind::quota_exceeded, 429, "quota-exceeded", "Quota exceeded"},
    {FailureKind::rate_limited, 429, "rate-limited", "Rate limit exceeded"},
    {FailureKind::above_share, 429, "quota", "More than a fair share"},
    {FailureKind::disk_full, 507, "disk-full", "Disk full"},
    {FailureKind::too_many_keys, 507, "too-many-keys", "The state does not fit into memory"},
    {FailureKind::no_leader, 503, "no-leader", "No leader at the moment"},
    {FailureKind::overloaded, 503, "overloaded", "Overloaded"},
    {FailureKind::draining, 503, "draining", "This node takes no writes"},
    {FailureKind::behind, 503, "behind", "This node is behind"},
    {FailureKind::unfit, 503, "unfit", "This node cannot serve"},
    {FailureKind::bucket_unavailable, 503, "bucket-unavailable", "The bucket is unavailable"},
    {FailureKind::more_topics, 503, "more-topics", "The group has more topics"},
    {FailureKind::older_members, 503, "older-members", "Not all members know this yet"},
    {FailureKind::outcome_unknown, 504, "outcome-unknown", "Outcome unknown"},
});
static_assert(kMappings.size() == static_cast<std::size_t>(FailureKind::outcome_unknown) + 1, "a row for each kind");

struct ReasonName {
  values::Reason reason;
  std::string_view name;
};

/// The member `reason`, by which programs tell errors of one type apart. Other reasons stay inside the broker.
constexpr auto kReasonNames = std::to_array<ReasonName>({
    {.reason = values::Reason::dedup_off, .name = "dedup-off"},
    {.reason = values::Reason::latest_of_key, .name = "latest-of-key"},
    {.reason = values::Reason::stale_member, .name = "stale"},
    {.reason = values::Reason::more_topics, .name = "more-topics"},
    {.reason = values::Reason::needs_partition, .name = "needs-partition"},
    {.reason = values::Reason::needs_http_1_1, .name = "needs-http-1.1"},
    {.reason = values::Reason::passes_events, .name = "passes-events"},
    {.reason = values::Reason::unknown_route, .name = "unknown-route"},
    {.reason = values::Reason::unknown_op, .name = "unknown-op"},
    {.reason = values::Reason::unknown_parameter, .name = "unknown-parameter"},
    {.reason = values::Reason::unknown_member, .name = "unknown-member"},
});

void add_reason(Failure& failure) {
  const auto* const row = std::ranges::find(kReasonNames, failure.reason, &ReasonName::reason);
  if (row == kReasonNames.end()) { return; }
  failure.facts.push_back({"reason", std::string(row->name)});
  if (!failure.unknown_name.empty()) { failure.facts.push_back({"name", failure.unknown_name}); }
}

std::string advice_for(const Failure& failure, std::string_view advice) {
  if (!advice.ends_with('/')) { return std::string(advice); }
  return std::string(advice) + (failure.unknown_name.empty() ? "NAME" : failure.unknown_name);
}

void append_value(std::string& json, const Fact::Value& value) {
  if (const auto* number = std::get_if<std::uint64_t>(&value)) {
    json += std::to_string(*number);
  } else if (const auto* text = std::get_if<std::string>(&value)) {
    append_json_string(json, *text);
  } else if (const auto* facts = std::get_if<std::vector<Fact>>(&value)) {
    json += '{' + facts_json(*facts) + '}';
  } else {
    json += "null";
  }
}

/// RFC 6750 §3. The facts are weir's own texts, which need no escaping.
std::string bearer_challenge(const std::vector<Fact>& facts) {
  std::string challenge = R"(Bearer realm="weir")";
  for (const Fact& fact : facts) {
    const auto* const text = std::get_if<std::string>(&fact.value);
    if (text == nullptr) { continue; }
    if (fact.name == kTokenErrorFact) { challenge += R"(, error=")" + *text + '"'; }
    if (fact.name == "expired") { challenge += R"(, error_description="the token expired at )" + *text + '"'; }
  }
  return challenge;
}

}  // namespace

Problem problem_of(Failure failure) {
  const Mapping& mapping = *std::ranges::find(kMappings, failure.kind, &Mapping::kind);
  // Whoever has sent a token knows how to, and it may be a signed one.
  const bool has_token = std::ranges::find(failure.facts, kTokenErrorFact, &Fact::name) != failure.facts.end();
  add_reason(failure);
  Problem problem{.status = mapping.status,
                  .type = mapping.type,
                  .title = mapping.title,
                  .detail = std::move(failure.detail) + advice_for(failure, has_token ? "" : mapping.advice),
                  .retry = failure.retry,
                  .retry_after_ms = failure.retry_after_ms,
                  .members = std::move(failure.facts),
                  .limit = failure.limit};
  if (failure.kind == FailureKind::unauthenticated || has_token) {
    problem.headers.emplace_back("WWW-Authenticate", bearer_challenge(problem.members));
  }
  return problem;
}

Problem method_not_allowed(std::string_view method, std::string allow) {
  Problem problem{.status = 405, .type = "method-not-allowed", .title = "Method not allowed"};
  problem.detail = "this route does not know " + std::string(method) + "; it takes " + allow;
  problem.members.push_back({"reason", std::string("unknown-route")});
  problem.headers.emplace_back("Allow", std::move(allow));
  return problem;
}

Problem unknown_method(std::string_view method) {
  return {.status = 501,
          .type = "method-not-allowed",
          .title = "Unknown method",
          .detail = "this broker has no route that knows " + std::string(method)};
}

Problem unsupported_coding(std::string_view coding) {
  Problem problem = problem_of(unsupported_format("the Content-Encoding '" + std::string(coding) +
                                                  "' is not supported; send one of " + std::string(kContentCodings) +
                                                  ", or the body as it is"));
  problem.headers.emplace_back("Accept-Encoding", kContentCodings);
  return problem;
}

Problem protocol_error(unsigned status, std::string detail) {
  switch (status) {
    case 408:
      return {.status = 408,
              .type = "timeout",
              .title = "Request timeout",
              .detail = std::move(detail),
              .retry = Retry::safe};
    case 413:
      return problem_of(too_large(std::move(detail)));
    case 414:
      return {.status = 414, .type = "uri-too-long", .title = "URI too long", .detail = std::move(detail)};
    case 417:
      return {.status = 417, .type = "expect-unknown", .title = "Unknown Expect", .detail = std::move(detail)};
    case 431:
      return {.status = 431, .type = "headers-too-large", .title = "Headers too large", .detail = std::move(detail)};
    case 503:
      return problem_of(overloaded(std::move(detail)));
    case 505:
      return {.status = 505, .type = "version", .title = "HTTP version not supported", .detail = std::move(detail)};
    default:
      return problem_of(bad_request(std::move(detail)));
  }
}

std::string facts_json(const std::vector<Fact>& facts) {
  std::string json;
  for (const Fact& fact : facts) {
    if (!json.empty()) { json += ','; }
    append_json_string(json, fact.name);
    json += ':';
    append_value(json, fact.value);
  }
  return json;
}

std::string to_json(const Problem& problem) {
  std::string json = R"({"type":"urn:weir:problem:)";
  json += problem.type;
  json += R"(","title":)";
  append_json_string(json, problem.title);
  json += R"(,"status":)" + std::to_string(problem.status);
  json += R"(,"detail":)";
  append_json_string(json, problem.detail);
  if (problem.retry_after_ms) { json += R"(,"retry_after_ms":)" + std::to_string(*problem.retry_after_ms); }
  json += problem.retry == Retry::safe ? R"(,"safe_to_retry":true)" : R"(,"safe_to_retry":false)";
  if (!problem.members.empty()) { json += ',' + facts_json(problem.members); }
  json += '}';
  return json;
}

std::string to_json(const Failure& failure) {
  return to_json(problem_of(failure));
}

Response to_response(const Problem& problem) {
  Response response{
      .status = problem.status, .content_type = "application/problem+json", .body = to_json(problem) + '\n'};
  if (problem.limit) { response.cause = {.limit = *problem.limit, .detail = problem.detail}; }
  if (problem.retry_after_ms) {
    response.add_header("Retry-After", std::to_string((*problem.retry_after_ms + 999) / 1000));
  }
  for (const auto& [name, value] : problem.headers) { response.add_header(name, value); }
  return response;
}

Response to_response(const Failure& failure) {
  return to_response(problem_of(failure));
}

}  // namespace weir::broker::http
