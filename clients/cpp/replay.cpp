#include "clients/cpp/replay.hpp"

#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"

namespace weir::client {
namespace {

HttpRequest replay_request(std::string_view group, const ReplayOptions& options) {
  std::string target = "/v1/groups/" + percent_encode(group, Slash::escape) + "/replay";
  if (options.from) { add_parameter(target, "from", std::to_string(*options.from)); }
  if (options.until) { add_parameter(target, "until", std::to_string(*options.until)); }
  if (options.partition) { add_parameter(target, "partition", std::to_string(*options.partition)); }
  add_parameter(target, "topic", options.topic);
  add_parameter(target, "key", options.key);
  add_parameter(target, "reason", options.reason);
  if (options.dry_run) { add_parameter(target, "dry_run", "true"); }
  return json_request("POST", std::move(target));
}

}  // namespace

Result<Replayed> replay_group(Client& client, std::string_view group, const ReplayOptions& options) {
  Replayed total;
  ReplayOptions rest = options;
  while (true) {
    auto response = client.ask_twice(replay_request(group, rest));
    if (!response) { return std::unexpected(std::move(response.error())); }
    const auto page = json_object(response->body).value_or(boost::json::object());
    const auto matched = json_u64(page, "matched");
    const auto next = json_u64(page, "next");
    if (!matched || (next && next <= rest.from)) { return not_a("the next page of a replay", response->body); }
    total.dead_letter = text_or(page, "dead_letter");
    total.matched += *matched;
    total.replayed += json_u64(page, "replayed").value_or(0);
    total.duplicates += json_u64(page, "duplicates").value_or(0);
    if (!next) { return total; }
    rest.from = next;
    // Otherwise events that die again meanwhile would keep the replay going.
    rest.until = json_u64(page, "until");
  }
}

}  // namespace weir::client
