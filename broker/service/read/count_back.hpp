// Finds where a read begins that counts back from an offset, a cursor or a time. Runs on the reader's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>

#include "broker/service/failure.hpp"
#include "broker/service/read/read_plan.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

/// The place before the last `count` events of the plan up to its `until`. `applied` is the end of the log, which
/// stands in for an `until` that has yet to come. It reads those events, in turns with other readers.
boost::asio::awaitable<std::expected<Position, Failure>> count_back(std::shared_ptr<NetThread> thread, ReadPlan plan,
                                                                    Position applied, std::uint64_t count,
                                                                    HasLeft has_left);

}  // namespace weir::broker
