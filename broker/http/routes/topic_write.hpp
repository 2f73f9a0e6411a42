// Completes a change of a topic from its request and the cluster's state. Runs on the connection's net thread.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string_view>

#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/topic_dry_run.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

/// Adds the request's If-Match to the change. The caller awaits this, and keeps `request` and `asked`.
boost::asio::awaitable<Decision> add_condition(std::shared_ptr<NetThread> thread, const Request& request,
                                               wire::TopicChange& asked, std::uint32_t timeout_ms);

/// Adds to the change what `body` says of Kafka's configs, unless the topic has those already.
/// The caller awaits this, and keeps `body` and `asked`.
boost::asio::awaitable<std::expected<void, Failure>> add_kafka_configs(std::shared_ptr<NetThread> thread,
                                                                       std::string_view body, wire::TopicChange& asked,
                                                                       std::uint32_t timeout_ms);

/// Adds to a PUT which settings `body` leaves out, so that apply checks them. For a dry run, and below the level for
/// that, this node checks them itself. The caller awaits this, and keeps `body` and `asked`.
boost::asio::awaitable<Decision> guard_omissions(std::shared_ptr<NetThread> thread, std::string_view body,
                                                 wire::TopicChange& asked, ChangeOptions options);

/// Only an admin may change a quota, or remove defaults that have one. A quota that the pattern has already is dropped
/// from the change, which then does not need that right. The caller keeps `asked`.
boost::asio::awaitable<Decision> settle_quota(std::shared_ptr<Connection> connection, wire::TopicChange& asked,
                                              std::uint32_t timeout_ms);

}  // namespace weir::broker::http
