// Topics that a request names by their ids. Runs on the connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "broker/kafka/apis/call.hpp"

namespace weir::broker::kafka {

[[nodiscard]] inline Uuid uuid_of(TopicUuid id) {
  return {.high = static_cast<std::int64_t>(id.high), .low = static_cast<std::int64_t>(id.low)};
}

/// As topic_for() has it: weir's name of a topic, or why the caller does not get it.
using NamedTopic = std::expected<std::string, Refusal>;
/// One for each id. A node may be behind, so it catches up before it says that there is no such topic. If it cannot,
/// the error is NOT_LEADER_OR_FOLLOWER.
boost::asio::awaitable<std::vector<NamedTopic>> topics_by_id(Call call, std::vector<Uuid> ids,
                                                             std::optional<wire::Verb> verb);
/// For a topic that this client has just created, by weir's name. Zeros if this node cannot find it.
boost::asio::awaitable<Uuid> id_of_topic(Call call, std::string topic);

}  // namespace weir::broker::kafka
