#include "clients/cpp/removal.hpp"

#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"

namespace weir::client {
namespace {

struct RemovalStep {
  std::uint64_t removed = 0;
  std::string next;  ///< empty: nothing is left
};

Result<RemovalStep> remove_some(Client& client, std::string_view topic, const RemoveEventsOptions& options,
                                std::string_view after) {
  HttpRequest request{.method = "DELETE", .target = events_target(topic)};
  if (options.offset) { add_parameter(request.target, "offset", std::to_string(*options.offset)); }
  if (options.partition) { add_parameter(request.target, "partition", std::to_string(*options.partition)); }
  add_parameter(request.target, "key", options.key);
  add_parameter(request.target, "after", after);
  if (options.dry_run) { add_parameter(request.target, "dry_run", "true"); }
  const auto response = client.ask_twice(request);
  if (!response) { return std::unexpected(response.error()); }
  const auto members = json_object(response->body).value_or(boost::json::object());
  const auto removed = json_u64(members, "removed");
  std::string next = text_or(members, "next");
  if (!removed || (!next.empty() && next == after)) { return not_a("that of a removal", response->body); }
  return RemovalStep{.removed = *removed, .next = std::move(next)};
}

/// errc::unreachable would promise that nothing has changed.
Error after_partial_removal(Error error, std::uint64_t removed) {
  if (error.code == errc::unreachable) { error.code = errc::outcome_unknown; }
  error.text += "; events removed before that: " + std::to_string(removed);
  return error;
}

}  // namespace

Result<std::uint64_t> remove_events(Client& client, std::string_view topic, const RemoveEventsOptions& options) {
  if (options.offset.has_value() != options.key.empty()) {
    return failure(errc::bad_argument, "a removal needs either an offset or a key");
  }
  if (options.partition && !options.offset) {
    return failure(errc::bad_argument, "a removal by key covers all partitions");
  }
  std::uint64_t total = 0;
  std::string after;
  do {
    auto step = remove_some(client, topic, options, after);
    if (!step && (total == 0 || options.dry_run)) { return std::unexpected(std::move(step.error())); }
    if (!step) { return std::unexpected(after_partial_removal(std::move(step.error()), total)); }
    total += step->removed;
    after = std::move(step->next);
  } while (!after.empty());
  return total;
}

}  // namespace weir::client
