// Detects publishes that are certain to be refused, for clients that do not wait for the outcome. Runs on a net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <optional>

#include "broker/service/failure.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

/// Whether the claim's lease has ended by this node's clock. An idle log has no time of its own, so the state may still
/// have the lease.
[[nodiscard]] inline bool is_over(const wire::Claimed& claimed, std::uint64_t now_ms) {
  return claimed.expires_ms != 0 && claimed.expires_ms < now_ms;
}

/// A publish to one topic, as far as its fate can be foreseen.
struct UnacknowledgedPublish {
  std::string topic;
  std::optional<Offset> expected_next;
  std::uint16_t expected_partition = 0;
  std::optional<raft::Bytes> lone_event;  ///< the request, if it is a single event with an id
};

/// Why this node's applied state makes a refusal certain: the topic is past the expected offset, or the id is claimed
/// or used by another event. nullopt: it may be stored.
boost::asio::awaitable<std::optional<Failure>> certain_refusal(std::shared_ptr<NetThread> thread,
                                                               UnacknowledgedPublish publish);

}  // namespace weir::broker
