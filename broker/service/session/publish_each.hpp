// Publishes events that succeed or fail one by one (docs/design/publishing.md#non-atomic-batches). The accepted ones
// are stored by a single atomic write, so they keep their order, and a failure of the whole request never leaves only
// some of them in the log. Runs on the client's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <memory>

#include "broker/service/write/event_outcome.hpp"
#include "raft/types.hpp"

namespace weir::broker {

class ClientSession;

/// What fails if a topic does not exist, or has no capacity for more ids.
enum class TopicRefusal : std::uint8_t { fails_events = 1, fails_request = 2 };

struct EachPublish {
  raft::Bytes valid;  ///< from a wire::PublishBuilder, without key, commits or expectations; empty = no events
  InvalidEvents invalid;
  TopicRefusal topic_refusal = TopicRefusal::fails_events;
  std::uint32_t timeout_ms = 0;
};

/// An outcome for each event, valid or not, in request order. The error fails the whole request.
boost::asio::awaitable<std::expected<EventOutcomes, Failure>> publish_each(std::shared_ptr<ClientSession> session,
                                                                           EachPublish publish);

}  // namespace weir::broker
