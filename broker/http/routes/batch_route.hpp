// Atomic batches: events of several topics, with commits and expectations (docs/api/publishing.md#batches).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kBatchOperation;

}  // namespace weir::broker::http
