// Writes a change of a topic in a form that the cluster's feature level has. Runs on the connection's net thread.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/http/routes/route_parts.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

/// Below Level::retained_ids, `"dedup":"retained"` is stored as not set, unless compaction would make that an hour.
boost::asio::awaitable<Written> write_topic_change(std::shared_ptr<Connection> connection, wire::TopicChange asked,
                                                   std::uint32_t timeout_ms);

}  // namespace weir::broker::http
