// Lists the delayed events that wait for a topic (docs/api/publishing.md#delayed-events).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kDelayedOperation;

}  // namespace weir::broker::http
