#include "broker/http/call_once.hpp"

#include <algorithm>
#include <utility>

#include "broker/http/api/problem.hpp"
#include "broker/http/connection/recent_calls.hpp"
#include "broker/runtime/signal.hpp"

namespace weir::broker::http {
namespace {

/// A UUID, or 256 random bits in hex.
constexpr std::size_t kCallIdBytesMax = 64;
/// The first copy may be on another thread. Few ever wait for it, and no longer than its own timeout.
constexpr std::chrono::milliseconds kFirstCopyPollPause{20};

[[nodiscard]] bool is_call_id(std::string_view id) {
  return !id.empty() && id.size() <= kCallIdBytesMax &&
         std::ranges::all_of(id, [](char c) { return c >= ' ' && c <= '~'; });
}

Answer call_or_repeat(const Route* route, std::shared_ptr<Connection> connection, SharedRequest request,
                      std::string name) {
  if (!is_call_id(request->field("weir-call-id").value())) {
    co_return to_response(bad_request("Weir-Call-Id must have 1 to 64 printable ASCII characters"));
  }
  RecentCalls& calls = connection->http().calls();
  const RecentCalls::Key key = RecentCalls::key_of(*request);
  Signal pause(connection->thread().executor());
  RecentCalls::Known known = calls.begin(key, Clock::now());
  while (std::holds_alternative<RecentCalls::InFlight>(known)) {
    if (connection->gone()) { co_return already_sent(); }
    co_await pause.wait(Clock::now() + kFirstCopyPollPause);
    known = calls.begin(key, Clock::now());
  }
  if (auto* const first = std::get_if<Response>(&known)) { co_return std::move(*first); }
  Response response = co_await route->operation->handle(connection, request, std::move(name));
  calls.end(key, response, Clock::now());
  co_return response;
}

}  // namespace

Answer call_once(const Route& route, std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  if (request->method == Method::delete_ && request->field("weir-call-id")) {
    return call_or_repeat(&route, std::move(connection), std::move(request), std::move(name));
  }
  return route.operation->handle(std::move(connection), std::move(request), std::move(name));
}

}  // namespace weir::broker::http
