// The feed for standbys (docs/api/cluster.md#the-feed-for-standbys). Runs on the connection's net thread.
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kStandbyOperation;

}  // namespace weir::broker::http
