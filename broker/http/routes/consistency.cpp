#include "broker/http/routes/consistency.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "broker/http/api/problem.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker::http {

namespace {

/// A header, because older brokers refuse a parameter that they do not know.
constexpr std::string_view kMinCursorHeader = "weir-min-cursor";
/// A healthy follower is one message behind. After this time, the client is better served by another member.
constexpr std::uint32_t kFollowerWaitMs = 1000;

/// Waits until this node has applied a write that the client made through another one.
boost::asio::awaitable<Decision> await_min_cursor(std::shared_ptr<NetThread> thread, SharedRequest request) {
  const auto cursor = parse_cursor(request->field(kMinCursorHeader).value_or(""));
  if (!cursor) { co_return refuse("Weir-Min-Cursor is not a cursor that weir has issued"); }
  const auto status = co_await thread->status();
  // A write of another epoch is in the restored log already, or will never be.
  if (!status->epoch.empty() && cursor->epoch != status->epoch) { co_return Decision{}; }
  const bool is_applied = co_await thread->gateway().call(&Node::wait_applied, cursor->position, kFollowerWaitMs);
  if (is_applied) { co_return Decision{}; }
  co_return std::unexpected(behind("position " + std::to_string(cursor->position.value) +
                                   " of Weir-Min-Cursor is not applied on this node yet; ask another node"));
}

/// Without a leader, no barrier would pass, although the node is not stale yet.
boost::asio::awaitable<bool> may_be_stale(std::shared_ptr<NetThread> thread) {
  const auto status = co_await thread->status();
  if (!status->leader || thread->gateway().currency() == Currency::stale) { co_return true; }
  const Decision current = co_await require_current(thread, kFollowerWaitMs);
  co_return !current.has_value();
}

/// For routes that look at this node's tables themselves. open_read() does the same for events.
boost::asio::awaitable<Decision> await_tables(std::shared_ptr<Connection> connection, SharedRequest request,
                                              Consistency consistency) {
  const std::shared_ptr<NetThread> thread = connection->thread_ptr();
  const std::uint32_t timeout_ms = timeout_in(request->query, thread->limits().publish_timeout_ms);
  Decision decision = co_await await_first_catch_up(thread, timeout_ms);
  if (decision && consistency == Consistency::linear) {
    decision = co_await pass_barrier(thread, timeout_ms);
  } else if (decision && !request->is_stale) {
    decision = co_await require_current(thread, timeout_ms);
  }
  // The rest of the log may have had the first token, or the end of this one.
  if (decision && !connection->visitor().is_admitted()) { co_return std::unexpected(connection->visitor().refusal()); }
  co_return decision;
}

}  // namespace

boost::asio::awaitable<std::optional<Response>> admit_read(std::shared_ptr<Connection> connection,
                                                           std::shared_ptr<Request> request, const Route* route) {
  constexpr std::string_view kName = "consistency=";
  const std::string_view part = query_part(request->query, kName);
  const auto consistency = parse_consistency(part.empty() ? "committed" : part.substr(kName.size()));
  if (route->is(kReadsState) && !part.empty()) {
    if (!consistency) { co_return to_response(consistency.error()); }
    request->query.erase(static_cast<std::size_t>(part.data() - request->query.data()), part.size());
  }
  const Consistency asked = consistency.value_or(Consistency::committed);
  if (asked == Consistency::stale) { request->is_stale = co_await may_be_stale(connection->thread_ptr()); }
  Decision decision;
  if (route->is(kReadsReplica) && !request->is_stale && request->field(kMinCursorHeader)) {
    decision = co_await await_min_cursor(connection->thread_ptr(), request);
  }
  // The other routes pass a barrier of their own, unless they are served as stale.
  if (decision && route->is(kReadsState) && (route->is(kReadsReplica) || request->is_stale)) {
    decision = co_await await_tables(connection, request, asked);
  }
  if (!decision) { co_return to_response(decision.error()); }
  co_return std::nullopt;
}

boost::asio::awaitable<Decision> confirm_read(std::shared_ptr<NetThread> thread, SharedRequest request,
                                              std::uint32_t timeout_ms) {
  if (request->is_stale) { co_return Decision{}; }
  co_return co_await pass_barrier(std::move(thread), timeout_ms);
}

}  // namespace weir::broker::http
