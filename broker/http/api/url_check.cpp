#include "broker/http/api/url_check.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/message/query.hpp"
#include "broker/service/access/authorize.hpp"
#include "values/percent.hpp"

namespace weir::broker::http {

namespace {

/// Microsoft's challenge is a sentence with an id, and Meta's a number.
constexpr std::size_t kUrlChallengeBytesMax = 1024;

/// The first value as it was sent. Senders add parameters of their own, which Query would refuse.
std::optional<std::string_view> sent_parameter(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const std::string_view part = query.substr(0, query.find('&'));
    if (part.starts_with(name) && part.substr(name.size()).starts_with('=')) { return part.substr(name.size() + 1); }
    query.remove_prefix(std::min(part.size() + 1, query.size()));
  }
  return std::nullopt;
}

/// Nothing unless it is short, printable ASCII.
std::optional<std::string> challenge_text(std::string sent) {
  std::ranges::replace(sent, '+', ' ');
  auto text = values::percent_decoded(sent);
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (!text || text->size() > kUrlChallengeBytesMax || !std::ranges::all_of(*text, is_printable)) {
    return std::nullopt;
  }
  return text;
}

}  // namespace

std::optional<Response> answer_url_check(const Request& request, std::string_view topic) {
  if (!request.body.empty()) { return std::nullopt; }
  auto challenge = sent_parameter(request.query, "validationToken");
  if (!challenge) { challenge = sent_parameter(request.query, "hub.challenge"); }
  const bool is_plain_check = request.method == Method::get && sent_parameter(request.query, "status") == "200";
  if (!challenge && !is_plain_check) { return std::nullopt; }
  if (const Decision allowed = authorize(request.caller, wire::Verb::publish, topic); !allowed) {
    return to_response(allowed.error());
  }
  if (const auto valid = check_topic(topic); !valid) { return to_response(bad_request(valid.error())); }
  auto text = challenge_text(std::string(challenge.value_or("")));
  if (!text) {
    return to_response(bad_request(values::over_limit("a challenge has at most 1,024 printable ASCII characters")));
  }
  // Every response has `nosniff`, so no browser takes the text for a page or a script.
  return Response{.status = 200, .content_type = "text/plain; charset=utf-8", .body = *std::move(text)};
}

}  // namespace weir::broker::http
