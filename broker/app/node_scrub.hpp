// Starts the scrub of a node's files, and tells the node and the log what it finds.
// The scrub has a thread of its own. The node and the log outlive it, and are called on the core strand.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <memory>

#include "broker/config/config.hpp"
#include "broker/core/node.hpp"
#include "broker/runtime/log.hpp"
#include "storage/lmdb_log_store.hpp"
#include "storage/scrub.hpp"

namespace weir::broker {

[[nodiscard]] std::unique_ptr<storage::Scrub> start_scrub(storage::LmdbLogStore& store, const Config& config,
                                                          Node& node, const boost::asio::any_io_executor& core,
                                                          const Log& log);

}  // namespace weir::broker
