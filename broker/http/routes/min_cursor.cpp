#include "broker/http/routes/min_cursor.hpp"

#include <cstdint>
#include <string>

#include "broker/http/api/problem.hpp"
#include "broker/service/read/cursor.hpp"

namespace weir::broker::http {

namespace {

/// A healthy follower is one message behind. After this time, the client is better served by another member.
constexpr std::uint32_t kMinCursorWaitMs = 1000;

}  // namespace

boost::asio::awaitable<std::optional<Response>> await_min_cursor(std::shared_ptr<NetThread> thread,
                                                                 SharedRequest request) {
  const auto cursor = parse_cursor(request->field(kMinCursorHeader).value_or(""));
  if (!cursor) { co_return to_response(bad_request("Weir-Min-Cursor is not a cursor that weir has issued")); }
  const auto status = co_await thread->status();
  // A write of another epoch is in the restored log already, or will never be.
  if (!status->epoch.empty() && cursor->epoch != status->epoch) { co_return std::nullopt; }
  const bool is_applied = co_await thread->gateway().call(&Node::wait_applied, cursor->position, kMinCursorWaitMs);
  if (is_applied) { co_return std::nullopt; }
  co_return to_response(behind("position " + std::to_string(cursor->position.value) +
                               " of Weir-Min-Cursor is not applied on this node yet; ask another node"));
}

}  // namespace weir::broker::http
