#include "broker/http/api/problem.hpp"

#include <algorithm>

#include "broker/http/api/error_rows.hpp"
#include "broker/http/message/content_coding.hpp"
#include "broker/http/text/json_text.hpp"

namespace weir::broker::http {

namespace {

void add_reason(Failure& failure) {
  const auto row = std::ranges::find(reason_rows(), failure.reason, &ReasonRow::reason);
  if (row == reason_rows().end()) { return; }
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
  const ErrorRow& row = *std::ranges::find(error_rows(), failure.kind, &ErrorRow::kind);
  // Whoever has sent a token knows how to, and it may be a signed one.
  const bool has_token = std::ranges::find(failure.facts, kTokenErrorFact, &Fact::name) != failure.facts.end();
  add_reason(failure);
  Problem problem{.status = row.status,
                  .type = row.type,
                  .title = row.title,
                  .detail = std::move(failure.detail) + advice_for(failure, has_token ? "" : row.advice),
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
  Problem problem = protocol_error(405, "this route does not know " + std::string(method) + "; it takes " + allow);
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
  if (status == 413) { return problem_of(too_large(std::move(detail))); }
  if (status == 503) { return problem_of(overloaded(std::move(detail))); }
  const auto row = std::ranges::find(error_rows(), status, &ErrorRow::status);
  if (row == error_rows().end() || row->kind) { return problem_of(bad_request(std::move(detail))); }
  return {.status = status, .type = row->type, .title = row->title, .detail = std::move(detail), .retry = row->retry};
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
