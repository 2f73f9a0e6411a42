// What a read waits for. This node applies everything committed before its first read after a start, and before it
// reports that something does not exist. Before any read, it applies what it has acknowledged.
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

/// Waits until this node has applied the writes that it has acknowledged. Fails as `behind` after `timeout_ms`, or
/// soon if the node is stale. Runs on the net thread.
[[nodiscard]] boost::asio::awaitable<std::expected<void, Failure>> require_current(std::shared_ptr<NetThread> thread,
                                                                                   std::uint32_t timeout_ms);

}  // namespace weir::broker
