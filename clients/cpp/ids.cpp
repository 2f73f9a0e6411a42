#include "clients/cpp/ids.hpp"

#include <utility>

#include "clients/cpp/text.hpp"

namespace weir::client {
namespace {

HttpRequest id_request(std::string_view method, std::string_view topic, std::string_view id) {
  return json_request(std::string(method),
                      "/v1/ids/" + percent_encode(topic, Slash::keep) + "?id=" + percent_encode(id, Slash::escape));
}

Result<IdAnswer> id_answer(Result<HttpResponse> response) {
  constexpr unsigned kCreated = 201;
  if (!response) {
    // After a release that succeeded, another worker may have claimed the id: the refusal tells only of that.
    if (response.error().is_after_lost_answer) { response.error().code = errc::outcome_unknown; }
    return std::unexpected(std::move(response.error()));
  }
  auto id = decode_id(response->body);
  if (!id) { return std::unexpected(std::move(id.error())); }
  return IdAnswer{.is_new = response->status == kCreated, .id = *std::move(id), .json = std::move(response->body)};
}

}  // namespace

Result<IdAnswer> find_id(Client& client, std::string_view topic, std::string_view id, std::string_view source) {
  HttpRequest request = id_request("GET", topic, id);
  add_parameter(request.target, "source", source);
  auto response = client.ask_twice(request);
  if (!response) { return std::unexpected(std::move(response.error())); }
  return id_answer(std::move(response));
}

Result<IdAnswer> claim_id(Client& client, std::string_view topic, std::string_view id, const IdClaimOptions& options) {
  HttpRequest request = id_request("PUT", topic, id);
  add_parameter(request.target, "source", options.source);
  add_parameter(request.target, "owner", options.owner);
  if (options.lease.count() != 0) {
    add_parameter(request.target, "lease", std::to_string(options.lease.count()) + "ms");
  }
  // Without an owner, the answer to a repeat would not tell the claim of the first try from that of somebody else.
  return id_answer(options.owner.empty() ? client.ask_leader(request) : client.ask_twice(request));
}

Result<IdAnswer> release_id(Client& client, std::string_view topic, std::string_view id, std::string_view owner,
                            std::string_view source) {
  HttpRequest request = id_request("DELETE", topic, id);
  add_parameter(request.target, "source", source);
  add_parameter(request.target, "owner", owner);
  return id_answer(client.ask_twice(request));
}

Result<IdAnswer> cancel_event(Client& client, std::string_view topic, std::string_view id, std::string_view source) {
  HttpRequest request = id_request("DELETE", topic, id);
  add_parameter(request.target, "source", source);
  auto response = client.ask_twice(request);
  const bool was_retried = response && response->is_after_lost_answer;
  auto answer = id_answer(std::move(response));
  if (!answer || answer->id.state == "cancelled" || !was_retried) { return answer; }
  return failure(
      errc::outcome_unknown,
      "no event with this id is scheduled now, but a request whose response was lost may have cancelled one");
}

}  // namespace weir::client
