// `if_known=report`: what a mirror learns of the ids of a batch that this cluster knows already
// (docs/api/cluster.md#storing-copies). Runs on the connection's net thread.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

/// The response that takes the place of the write: the report, or a failure. Nothing if all ids are new.
boost::asio::awaitable<std::optional<Response>> report_known_ids(std::shared_ptr<Connection> connection,
                                                                 raft::Bytes batch, std::uint32_t timeout_ms);

}  // namespace weir::broker::http
