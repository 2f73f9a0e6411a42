// DELETE /v1/events/{topic} (docs/api/topics.md#removing-events). Runs on the connection's net thread.
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kEventsRemoveOperation;

}  // namespace weir::broker::http
