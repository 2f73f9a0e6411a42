// The handshake with which Slack's Events API verifies a URL. Pure: no thread rule.
#pragma once

#include <optional>

#include "broker/http/message/request.hpp"
#include "broker/http/message/response.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

/// The response if this publish is that handshake. Anybody may publish such JSON as an event, so it only counts from a
/// sender that names Slack in its headers, or with `status=200`.
[[nodiscard]] std::optional<Response> answer_slack_challenge(const Request& request,
                                                             const wire::SenderSettings& of_topic);

}  // namespace weir::broker::http
