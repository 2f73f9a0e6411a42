// OPTIONS: CORS preflight requests, and the handshake of CloudEvents webhooks (docs/api.md).
#include <string_view>
#include <utility>

#include "broker/core/names/topic.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/message/cors.hpp"
#include "broker/http/routes/operations.hpp"
#include "values/percent.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kEventsPath = "/v1/events/";

/// Tells a sender that it may deliver here (CloudEvents, "HTTP 1.1 Web Hooks for Event Delivery", §4). That needs no
/// token and grants nothing: each delivery is authorized.
Response webhook_consent(std::string_view topic_in_path) {
  if (auto checked = check_topic(values::percent_decoded(topic_in_path).value_or("%")); !checked) {
    return to_response(bad_request(std::move(checked.error())));
  }
  Response response{.status = 200};
  response.add_header("Allow", "POST")
      .add_header("WebHook-Allowed-Origin", "*")
      .add_header("WebHook-Allowed-Rate", "*");
  return response;
}

Answer preflight_route(std::shared_ptr<Connection> /*connection*/, SharedRequest request, std::string /*name*/) {
  if (request->field("webhook-request-origin") && request->path.starts_with(kEventsPath)) {
    co_return webhook_consent(std::string_view(request->path).substr(kEventsPath.size()));
  }
  co_return preflight_response(*request);
}

}  // namespace

constexpr Operation kPreflightOperation{
    .handle = preflight_route,
    .reading = Reading::lenient,
    .description = R"json({})json",
};

}  // namespace weir::broker::http
