// Reads the events of a lease, or of another range of a group, from this node's own log.
// Runs on a net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/service/failure.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

/// What a claim hands out: its events as they were published, and the gap among them, if any.
struct Claimable {
  Position to;  ///< committing this finishes them
  std::vector<ReadEvent> events;
  std::optional<RemovedRange> gap;
};

struct LeaseRead {
  std::string group;
  wire::HandedOut events;
  /// There are more than the leader has counted if the group's patterns have changed since. The rest stays with the
  /// lease until it ends.
  std::size_t events_max = 0;
  std::uint32_t timeout_ms = 0;  ///< for this node to apply them
};

boost::asio::awaitable<std::expected<Claimable, Failure>> read_lease(std::shared_ptr<NetThread> thread,
                                                                     LeaseRead asked);

/// What reads the first event of a range of this group.
[[nodiscard]] LeaseRead first_event_read(const GroupInfo& group, const WaitingRange& waiting);

/// The first event of each range in `oldest_waiting`; nothing where it is gone, or cannot be read at the moment.
boost::asio::awaitable<std::vector<std::optional<ReadEvent>>> read_waiting(std::shared_ptr<NetThread> thread,
                                                                           GroupInfo group);

}  // namespace weir::broker
