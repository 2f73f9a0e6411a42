#include "clients/cpp/removal.hpp"

#include <algorithm>
#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"

namespace weir::client {
namespace {

RemovedEvents::Key current_key_from(const boost::json::object& object) {
  const auto encoded = json_text(object, "key_base64");
  return {.topic = text_or(object, "topic"),
          .key = encoded ? base64_decode(*encoded).value_or("") : text_or(object, "key")};
}

struct RemovalTally {
  RemovedEvents counted = {};
  bool has_lost_response = false;  ///< another member does not count what that request has removed
};

/// Adds to `tally`, and returns where the next request continues; empty: nothing is left.
Result<std::string> remove_some(Client& client, const std::string& target, std::string_view after,
                                RemovalTally& tally) {
  HttpRequest request{.method = "DELETE", .target = target};
  add_parameter(request.target, "after", after);
  const auto response = client.ask_twice(request);
  if (response ? response->is_after_lost_answer : response.error().is_after_lost_answer) {
    tally.has_lost_response = true;
  }
  if (!response) { return std::unexpected(response.error()); }
  const auto members = json_object(response->body).value_or(boost::json::object());
  const auto removed = json_u64(members, "removed");
  const std::uint64_t copies = json_u64(members, "copies").value_or(0);
  std::string next = text_or(members, "next");
  if (!removed || (!next.empty() && next == after && *removed + copies == 0)) {
    return not_a("that of a removal", response->body);
  }
  RemovedEvents& total = tally.counted;
  total.events += *removed;
  total.copies += copies;
  for (RemovedEvents::Key& key : list_from(members, "current", current_key_from)) {
    total.current.push_back(std::move(key));
  }
  return next;
}

bool has_empty_value(const EventFilter& filter) {
  return std::ranges::any_of(filter.keys, &std::string::empty) ||
         std::ranges::any_of(filter.sources, &std::string::empty) ||
         std::ranges::any_of(filter.headers, [](const auto& header) { return header.second.empty(); });
}

/// errc::unreachable would promise that nothing has changed.
Error after_partial_removal(Error error, std::uint64_t removed) {
  if (error.code == errc::unreachable) { error.code = errc::outcome_unknown; }
  error.text += "; events removed before that: " + std::to_string(removed);
  return error;
}

}  // namespace

Result<RemovedEvents> remove_events(Client& client, std::string_view topic, const RemoveEventsOptions& options) {
  if (options.offset.has_value() != (options.key.empty() && options.filter.is_empty())) {
    return failure(errc::bad_argument, "a removal needs either an offset, or a key, header or source");
  }
  if (options.partition && !options.offset) {
    return failure(errc::bad_argument, "a removal by a filter covers all partitions");
  }
  if (has_empty_value(options.filter)) { return failure(errc::bad_argument, "a removal takes no empty value"); }
  std::string target = events_target(topic);
  if (options.offset) { add_parameter(target, "offset", std::to_string(*options.offset)); }
  if (options.partition) { add_parameter(target, "partition", std::to_string(*options.partition)); }
  add_parameter(target, "key", options.key);
  if (auto added = add_filter_parameters(target, options.filter); !added) { return std::unexpected(added.error()); }
  if (options.dry_run) { add_parameter(target, "dry_run", "true"); }
  if (options.keep_current) { add_parameter(target, "keep_current", "true"); }
  RemovalTally tally;
  RemovedEvents& total = tally.counted;
  std::string after;
  do {
    auto next = remove_some(client, target, after, tally);
    const std::uint64_t so_far = total.events + total.copies;
    if (!next && (so_far == 0 || options.dry_run)) { return std::unexpected(std::move(next.error())); }
    if (!next) { return std::unexpected(after_partial_removal(std::move(next.error()), so_far)); }
    after = *std::move(next);
  } while (!after.empty());
  if (tally.has_lost_response && !options.dry_run) {
    return failure(errc::outcome_unknown, "the removal has finished, but a response with its count was lost");
  }
  std::ranges::sort(total.current);
  total.current.erase(std::ranges::unique(total.current).begin(), total.current.end());
  return std::move(total);
}

}  // namespace weir::client
