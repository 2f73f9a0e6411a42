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

}  // namespace

Result<EventPage> read(Client& client, std::string_view pattern, const PageOptions& options) {
  const auto request = page_request(pattern, options);
  if (!request) { return std::unexpected(request.error()); }
  auto response = client.ask_twice(*request);
  if (!response) { return std::unexpected(std::move(response.error())); }
  auto page = decode_page(response->body, options);
  if (page) { page->is_closed = response->header("Weir-Closed") == "true"; }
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
