// Shows how much of a pattern's quota is used (docs/api/topics.md#quotas).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kUsageOperation;

}  // namespace weir::broker::http
