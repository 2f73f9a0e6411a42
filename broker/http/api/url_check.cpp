#include "broker/http/api/url_check.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/service/access/authorize.hpp"

namespace weir::broker::http {

namespace {

/// Microsoft's challenge is a sentence with an id, and Meta's a number.
constexpr auto kMicrosoftChallenge = in::text("validationToken", {}, {}).bytes({0, 1024}).with(kSpaced);
constexpr auto kMetaChallenge = in::text("hub.challenge", {}, {}).bytes(kMicrosoftChallenge.bounds).with(kSpaced);

bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

}  // namespace

std::optional<Response> answer_url_check(const Request& request, std::string_view topic) {
  if (!request.body.empty()) { return std::nullopt; }
  const bool has_challenge = request.peek(kMicrosoftChallenge.name) || request.peek(kMetaChallenge.name);
  const bool is_plain_check = request.method == Method::get && request.peek("status") == "200";
  if (!has_challenge && !is_plain_check) { return std::nullopt; }
  if (const Decision allowed = authorize(request.caller, wire::Verb::publish, topic); !allowed) {
    return to_response(allowed.error());
  }
  if (const auto valid = check_topic(topic); !valid) { return to_response(bad_request(valid.error())); }
  // Senders add parameters of their own.
  const auto given = request.read_url({kMicrosoftChallenge, kMetaChallenge}, Unknown::ignored);
  if (!given) { return to_response(given.error()); }
  const std::string_view text = (*given)[kMicrosoftChallenge].value_or((*given)[kMetaChallenge].value_or(""));
  if (!is_printable(text)) { return to_response(bad_request("a challenge has only printable ASCII characters")); }
  // Every response has `nosniff`, so no browser takes the text for a page or a script.
  return Response{.status = 200, .content_type = "text/plain; charset=utf-8", .body = std::string(text)};
}

}  // namespace weir::broker::http
