// What a read waits for (docs/design/reading.md#current-reads).
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>

#include "broker/service/failure.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

/// Waits until everything committed before this call is applied on this node (ReadIndex, thesis §6.4). Fails as
/// no_leader after `timeout_ms`. Runs on the net thread.
[[nodiscard]] boost::asio::awaitable<std::expected<void, Failure>> pass_barrier(std::shared_ptr<NetThread> thread,
                                                                                std::uint32_t timeout_ms);

/// After a start, a node has only its checkpoint until it has learnt what is committed and applied that. Call this
/// before any read of its state that passes no barrier. Fails transiently after `timeout_ms`. Runs on the net thread.
[[nodiscard]] boost::asio::awaitable<std::expected<void, Failure>> await_first_catch_up(
    std::shared_ptr<NetThread> thread, std::uint32_t timeout_ms);

/// pass_barrier() for a client's read. If this node is stale, it fails without waiting for `timeout_ms`.
[[nodiscard]] boost::asio::awaitable<Decision> pass_read_barrier(std::shared_ptr<NetThread> thread,
                                                                 std::uint32_t timeout_ms);

/// The same for a stream. It always waits, as its client will reconnect without a pause.
[[nodiscard]] boost::asio::awaitable<Decision> pass_stream_barrier(std::shared_ptr<NetThread> thread,
                                                                   std::uint32_t timeout_ms);

/// Whether a stream that has failed to open gets `goaway`: its node has started, and has not passed the barrier.
[[nodiscard]] inline bool asks_for_goaway(const Failure& failure) {
  return failure.reason == values::Reason::stale_member;
}

}  // namespace weir::broker
