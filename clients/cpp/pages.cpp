#include "clients/cpp/pages.hpp"

#include <utility>

#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/json_slices.hpp"

namespace weir::client {
namespace {

Result<HttpRequest> page_request(std::string_view pattern, const PageOptions& options) {
  std::string target = events_target(pattern) + "?missing=empty&limit=" + std::to_string(options.limit);
  add_parameter(target, "from", options.from);
  add_parameter(target, "key", options.key);
  if (auto added = add_filter_parameters(target, options.filter); !added) {
    return std::unexpected(std::move(added.error()));
  }
  if (options.order == PageOrder::desc) { add_parameter(target, "order", "desc"); }
  if (options.partition) { add_parameter(target, "partition", std::to_string(*options.partition)); }
  if (options.linearizable) { add_parameter(target, "consistency", "linear"); }
  if (options.accepts_stale) { add_parameter(target, "consistency", "stale"); }
  add_parameter(target, "until", options.until);
  if (options.max_bytes != 0) { add_parameter(target, "max_bytes", std::to_string(options.max_bytes)); }
  if (options.wait.count() != 0) { add_parameter(target, "wait", std::to_string(options.wait.count()) + "ms"); }
  if (options.min_position != 0) { add_parameter(target, "min_position", std::to_string(options.min_position)); }
  if (options.payload == Payload::exact) { add_parameter(target, "data", "base64"); }
  return HttpRequest{.method = "GET",
                     .target = std::move(target),
                     .headers = {{"Accept", "application/json"}, {"Prefer", "full-cursors"}}};
}

Result<EventPage> decode_page(std::string_view body, const PageOptions& options) {
  const auto members = json_object_without(body, "events");
  if (!members) { return not_a("a page of events", body); }
  auto events = decode_events(body);
  if (!events) { return std::unexpected(std::move(events.error())); }
  EventPage page{
      .events = *std::move(events), .next = options.from, .is_last = json_bool(*members, "up_to_date") == true};
  page.next_offset = json_u64(*members, "next");
  // There is no cursor for an offset or a time that has yet to come.
  if (const auto cursor = json_text(*members, "cursor")) {
    page.next = (options.order == PageOrder::desc ? "before:" : "after:") + *cursor;
  }
  return page;
}

/// After a wait in which no event has come.
Result<EventPage> empty_page(const HttpResponse& response, const PageOptions& options) {
  const std::string cursor(response.header("Weir-Cursor"));
  return EventPage{.events = {}, .next = cursor.empty() ? options.from : "after:" + cursor, .is_last = true};
}

}  // namespace

Result<EventPage> read(Client& client, std::string_view pattern, const PageOptions& options) {
  if (options.wait >= client.options().answer_timeout) {
    return failure(errc::bad_argument, "a page's wait must be shorter than ClientOptions::answer_timeout");
  }
  const auto request = page_request(pattern, options);
  if (!request) { return std::unexpected(request.error()); }
  auto response = client.ask_twice(*request);
  if (!response) { return std::unexpected(std::move(response.error())); }
  auto page = response->status == 204 ? empty_page(*response, options) : decode_page(response->body, options);
  if (page) {
    page->is_closed = response->header("Weir-Closed") == "true";
    page->is_stale = response->header("Weir-Stale") == "true";
  }
  return page;
}

Result<DelayedPage> list_delayed(Client& client, std::string_view topic, const DelayedOptions& options) {
  std::string target = "/v1/delayed/" + percent_encode(topic, Slash::keep) + "?limit=" + std::to_string(options.limit);
  add_parameter(target, "after", options.after);
  const auto response = client.get(target, "application/json");
  if (!response) { return std::unexpected(response.error()); }
  const auto members = json_object_without(response->body, "events");
  const auto items = values::json_items(json_member(response->body, "events").value_or(""));
  if (!members || !items) { return failure(errc::bad_answer, "the response is not a list of delayed events"); }
  DelayedPage page{.count = json_u64(*members, "count").value_or(0), .events = {}, .next = text_or(*members, "next")};
  for (const std::string_view item : *items) {
    auto event = decode_waiting_event(item);
    if (!event) { return std::unexpected(std::move(event.error())); }
    page.events.push_back(
        {.event = *std::move(event), .due = json_string(json_member(item, "due").value_or("")).value_or("")});
  }
  return page;
}

}  // namespace weir::client
