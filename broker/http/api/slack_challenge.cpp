#include "broker/http/api/slack_challenge.hpp"

#include <algorithm>
#include <string>

#include "broker/http/inputs/reader.hpp"
#include "broker/http/text/json_text.hpp"

namespace weir::broker::http {

namespace {

/// Slack sends three short strings.
constexpr std::size_t kChallengeBytesMax = 4096;
constexpr std::string_view kChallengeType = "url_verification";

bool may_be_slack(const Request& request, const wire::SenderSettings& of_topic) {
  return request.field("x-slack-signature") || request.field("user-agent").value_or("").starts_with("Slackbot") ||
         of_topic.has(wire::SenderFlag::status_200) || request.peek("status") == "200";
}

}  // namespace

std::optional<Response> answer_slack_challenge(const Request& request, const wire::SenderSettings& of_topic) {
  if (request.body.size() > kChallengeBytesMax || !request.body.contains(kChallengeType) ||
      !may_be_slack(request, of_topic)) {
    return std::nullopt;
  }
  const auto members = members_of_body(request.body, 1);
  if (!members) { return std::nullopt; }
  const auto text_of = [&members](std::string_view name) {
    const auto member = std::ranges::find(*members, name, &JsonMember::name);
    return member != members->end() && json_kind(member->value) == JsonKind::string ? json_unquoted(member->value)
                                                                                    : std::string();
  };
  const std::string challenge = text_of("challenge");
  if (text_of("type") != kChallengeType || challenge.empty()) { return std::nullopt; }
  Response response{.status = 200, .content_type = "application/json"};
  JsonObject(response.body).text("challenge", challenge).end();
  response.body += '\n';
  return response;
}

}  // namespace weir::broker::http
