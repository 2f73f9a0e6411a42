#include "clients/cli/mirror/mirror_feed.hpp"

#include <optional>
#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/json_slices.hpp"

namespace weir::cli {
namespace {

std::optional<std::vector<FeedPage::Delayed>> decode_delayed(std::string_view page, std::string_view member) {
  const auto items = values::json_items(client::json_member(page, member).value_or(""));
  if (!items) { return std::nullopt; }
  std::vector<FeedPage::Delayed> all;
  for (const std::string_view item : *items) {
    const auto object = client::json_object_without(item, "event").value_or(boost::json::object());
    const auto due_ms = client::json_u64(object, "due_ms");
    const auto number = client::json_u64(object, "number");
    if (!due_ms || !number) { return std::nullopt; }
    all.push_back(
        {.due_ms = *due_ms, .number = *number, .event = std::string(client::json_member(item, "event").value_or(""))});
  }
  return all;
}

std::optional<FeedPage> decode_feed(std::string_view json) {
  const auto object = client::json_object_without(json, "waiting").value_or(boost::json::object());
  const auto changed = values::json_items(client::json_member(json, "changed").value_or(""));
  auto ended = decode_delayed(json, "ended");
  auto waiting = decode_delayed(json, "waiting");
  auto next_after = client::json_text(object, "next_after");
  if (!changed || !ended || !waiting || !next_after) { return std::nullopt; }
  FeedPage page{.is_reset = client::json_bool(object, "reset") == true,
                .up_to_date = client::json_bool(object, "up_to_date") == true,
                .position = client::json_u64(object, "position").value_or(0),
                .time_ms = client::json_u64(object, "time_ms").value_or(0),
                .listed_to = client::json_u64(object, "listed_to").value_or(0),
                .tombstones_to = client::json_u64(object, "tombstones_to").value_or(UINT64_MAX),
                .next_after = *std::move(next_after),
                .changed = {},
                .ended = *std::move(ended),
                .waiting = *std::move(waiting)};
  for (const std::string_view name : *changed) { page.changed.push_back(client::json_string(name).value_or("")); }
  return page;
}

}  // namespace

client::Result<FeedPage> read_feed(client::Client& broker, std::string_view pattern, std::string_view after) {
  std::string target = "/v1/standby/" + client::percent_encode(pattern, client::Slash::keep);
  client::add_parameter(target, "after", after);
  auto response = broker.get(target, "");
  if (!response) { return std::unexpected(std::move(response.error())); }
  if (auto page = decode_feed(response->body)) { return *std::move(page); }
  return client::failure(client::errc::bad_answer, "the feed for standbys is malformed");
}

}  // namespace weir::cli
