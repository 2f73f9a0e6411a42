#include "clients/cpp/keys.hpp"

#include <string>
#include <utility>

#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"

namespace weir::client {
namespace {

std::string key_target(std::string_view topic, std::string_view key) {
  std::string target = "/v1/keys/" + percent_encode(topic, Slash::keep);
  add_parameter(target, "key", key);
  return target;
}

}  // namespace

Result<ReceivedEvent> get_key(Client& client, std::string_view topic, std::string_view key,
                              const GetKeyOptions& options) {
  std::string target = key_target(topic, key);
  if (options.linearizable) { add_parameter(target, "consistency", "linear"); }
  if (options.accepts_stale) { add_parameter(target, "consistency", "stale"); }
  if (options.min_position != 0) { add_parameter(target, "min_position", std::to_string(options.min_position)); }
  if (options.payload == Payload::exact) { add_parameter(target, "data", "base64"); }
  auto response = client.get(target, "application/json");
  if (!response) { return std::unexpected(std::move(response.error())); }
  auto event = decode_event(response->body);
  if (event) { event->is_stale = response->header("Weir-Stale") == "true"; }
  return event;
}

Result<Published> delete_key(Client& client, std::string_view topic, std::string_view key, std::string_view id) {
  HttpRequest request = json_request("DELETE", key_target(topic, key));
  add_parameter(request.target, "id", id);
  auto response = id.empty() ? client.ask_leader(request) : client.ask_twice(request);
  if (!response) { return std::unexpected(std::move(response.error())); }
  if (json_bool(json_object(response->body).value_or(boost::json::object()), "erased") == true) {
    return Published{.topic = std::string(topic), .cursor = {}, .id = {}, .time = {}};
  }
  auto published = decode_published(response->body);
  if (!published) { published.error().code = errc::outcome_unknown; }
  return published;
}

}  // namespace weir::client
