// Writes the responses to requests with atomic=false: a result or a problem for each event. Pure: no thread rule.
#pragma once

#include <string_view>

#include "broker/http/api/batch_request.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/message/response.hpp"
#include "broker/service/write/event_outcome.hpp"

namespace weir::broker::http {

[[nodiscard]] Response each_response(const BatchRequest& batch, const EventOutcomes& outcomes, std::string_view epoch);
[[nodiscard]] Response each_response(const PublishRequest& publish, const EventOutcomes& outcomes,
                                     std::string_view epoch);

}  // namespace weir::broker::http
