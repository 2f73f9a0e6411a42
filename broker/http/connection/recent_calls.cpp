#include "broker/http/connection/recent_calls.hpp"

#include <string>
#include <string_view>

#include "broker/service/access/rights.hpp"

namespace weir::broker::http {

RecentCalls::Key RecentCalls::key_of(const Request& request) {
  std::string target = request.path;
  for (const QueryParameter& parameter : request.query) {
    if (parameter.name() != "timeout") { target.append(" ").append(parameter.sent()); }
  }
  return wire::id_hash(request.field("weir-call-id").value(), request.caller ? request.caller->name : "", target);
}

RecentCalls::Known RecentCalls::begin(Key key, TimePoint now) {
  const std::scoped_lock lock(mutex_);
  forget_old(now);
  const auto [call, is_new] = calls_.try_emplace(key);
  if (is_new) { return First{}; }
  return call->second ? Known(*call->second) : Known(InFlight{});
}

void RecentCalls::end(Key key, const Response& response, TimePoint now) {
  constexpr std::size_t kRowBytes = 320;
  const std::scoped_lock lock(mutex_);
  const bool asks_for_retry = response.status == 429 || response.status == 503 || response.status == 507;
  if (asks_for_retry || response.after == After::already_sent) {
    calls_.erase(key);
    return;
  }
  calls_[key] = response;
  const std::size_t bytes = kRowBytes + response.headers.size() + response.body.size() + response.outcome.size();
  ended_.push_back({.key = key, .at = now, .bytes = bytes});
  bytes_ += bytes;
  forget_old(now);
}

void RecentCalls::forget_old(TimePoint now) {
  for (; !ended_.empty() && (bytes_ > bytes_max_ || now - ended_.front().at > kCallRememberedFor); ended_.pop_front()) {
    calls_.erase(ended_.front().key);
    bytes_ -= ended_.front().bytes;
  }
}

}  // namespace weir::broker::http
