// Lists the connections of clients, and closes one (docs/api/cluster.md#who-is-connected).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kConnectionsOperation;
extern const Operation kConnectionCloseOperation;

}  // namespace weir::broker::http
