#include "broker/http/routes/consistency.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "broker/http/api/problem.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

/// A header, because older brokers refuse a parameter that they do not know.
constexpr std::string_view kMinCursorHeader = "weir-min-cursor";
/// A healthy follower is one message behind. After this time, the client is better served by another member.
constexpr std::uint32_t kFollowerWaitMs = 1000;

boost::asio::awaitable<Decision> await_min_cursor(std::shared_ptr<NetThread> thread, Cursor cursor) {
  const auto status = co_await thread->status();
  // A write of another epoch is in the restored log already, or will never be.
  if (!status->epoch.empty() && cursor.epoch != status->epoch) { co_return Decision{}; }
  const bool is_applied = co_await thread->gateway().call(&Node::wait_applied, cursor.position, kFollowerWaitMs);
  if (is_applied) { co_return Decision{}; }
  co_return std::unexpected(behind("position " + std::to_string(cursor.position.value) +
                                   " of Weir-Min-Cursor is not applied on this node yet; ask another node"));
}

}  // namespace

boost::asio::awaitable<std::optional<Response>> admit_read(std::shared_ptr<Connection> connection,
                                                           std::shared_ptr<Request> request) {
  const auto min_cursor_text = request->field(kMinCursorHeader);
  const auto min_cursor = min_cursor_text ? parse_cursor(*min_cursor_text) : std::nullopt;
  if (min_cursor_text && !min_cursor) {
    co_return to_response(bad_request("Weir-Min-Cursor is not a cursor that weir has issued"));
  }
  // The barrier covers every cursor that was issued.
  if (values::word(request->peek(in::kConsistency.name).value_or("")) != "stale") { co_return std::nullopt; }
  const std::shared_ptr<NetThread> thread = connection->thread_ptr();
  if (min_cursor) {
    const Decision reached = co_await await_min_cursor(thread, *min_cursor);
    if (!reached) { co_return to_response(reached.error()); }
  }
  const auto status = co_await thread->status();
  request->accepts_stale = true;
  request->is_stale = !status->leader || thread->gateway().is_stale();
  co_return std::nullopt;
}

boost::asio::awaitable<Decision> confirm_read(std::shared_ptr<Connection> connection, SharedRequest request) {
  const std::shared_ptr<NetThread> thread = connection->thread_ptr();
  const std::uint32_t timeout_ms = timeout_ms_of(*request, *thread);
  auto waiting =
      request->accepts_stale ? await_first_catch_up(thread, timeout_ms) : pass_read_barrier(thread, timeout_ms);
  Decision decision = co_await std::move(waiting);
  // What was applied meanwhile may have had the first token, or the end of this one.
  if (decision && !connection->visitor().is_admitted()) { co_return std::unexpected(connection->visitor().refusal()); }
  co_return decision;
}

}  // namespace weir::broker::http
