#include "broker/http/websocket/url_subscription.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <span>
#include <string_view>
#include <utility>

#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

/// On /v1/ws, these ask for a subscription. Others, such as a cache buster, are ignored there.
constexpr std::array<std::string_view, 16> kReadParameters = {
    "topic", "partition",    "from",        "until",       "key",           "header",      "data",   "limit",
    "order", "min_position", "consistency", "lastEventId", "Last-Event-ID", "lastEventID", "credit", "source"};
/// These only modify one.
constexpr std::array<std::string_view, 4> kModifiers = {"removals", "prefer", "wait", "timeout"};

bool is_among(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

WsOperation refused_url(Failure failure) {
  return WsRefused{.rid = {}, .sid = 0, .failure = std::move(failure)};
}

}  // namespace

std::optional<WsOperation> subscription_in_url(const Request& request, const std::optional<std::string>& name,
                                               Subprotocol subprotocol, const HttpLimits& limits,
                                               std::uint64_t now_ms) {
  Request read = request;
  read.query.clear();
  std::optional<std::string_view> credit_text;
  bool is_asked = name.has_value();
  for (const auto range : std::views::split(std::string_view(request.query), '&')) {
    const std::string_view part(range.begin(), range.end());
    const std::string_view key = part.substr(0, part.find('='));
    // A publisher of CloudEvents names its default topic so.
    const bool is_default_topic = key == "topic" && subprotocol == Subprotocol::cloud_events;
    is_asked = is_asked || (is_among(kReadParameters, key) && !is_default_topic);
    if (key == "credit") {
      credit_text = part.substr(std::min(part.size(), key.size() + 1));
    } else if (name || is_among(kReadParameters, key) || is_among(kModifiers, key)) {
      (read.query += part) += '&';
    }
  }
  if (!is_asked) { return std::nullopt; }
  const auto credit = credit_text ? parse_unsigned(*credit_text) : std::nullopt;
  if (credit_text && !credit) {
    return refused_url(bad_request("credit must be a whole number, not " + values::quoted(*credit_text)));
  }
  auto plan = parse_read(read, name.value_or(""), limits, now_ms, Transport::websocket);
  if (!plan) { return refused_url(std::move(plan.error())); }
  return WsSubscribe{.sid = 0, .plan = *std::move(plan), .credit = credit, .is_in_url = true};
}

}  // namespace weir::broker::http
