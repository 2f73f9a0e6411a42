#include "broker/http/websocket/url_subscription.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace weir::broker::http {

namespace {

/// These only modify a subscription, and do not ask for one.
constexpr InputList kModifiers = {in::kRemovals, in::kPrefer, in::kWait,   in::kTimeout,
                                  in::kMaxBytes, in::kFollow, in::kMissing};

WsOperation refused_url(Failure failure) {
  return WsRefused{.rid = {}, .sid = 0, .failure = std::move(failure)};
}

}  // namespace

std::optional<WsOperation> subscription_in_url(const Request& request, const std::optional<std::string>& name,
                                               Subprotocol subprotocol, const HttpLimits& limits,
                                               std::uint64_t now_ms) {
  // /v1/ws ignores other parameters, such as a cache buster.
  const auto given = request.read(kReadInputs, name ? Unknown::refused : Unknown::ignored);
  if (!given) { return refused_url(given.error()); }
  const auto asks_for_one = [&](const InputRow& row) {
    // A publisher of CloudEvents names its default topic so.
    const bool is_default_topic = row.name == in::kTopics.name && subprotocol == Subprotocol::cloud_events;
    return given->has(row) && !is_default_topic && !std::ranges::contains(kModifiers, row.name, &InputRow::name);
  };
  if (!name && std::ranges::none_of(kReadInputs, asks_for_one)) { return std::nullopt; }
  auto plan = subscription_of(*given, request, name.value_or(""), limits, now_ms);
  if (!plan) { return refused_url(std::move(plan.error())); }
  return WsSubscribe{.sid = 0, .plan = *std::move(plan), .credit = (*given)[in::kCredit], .is_in_url = true};
}

}  // namespace weir::broker::http
