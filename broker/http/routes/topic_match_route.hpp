// Removes the topics that match a pattern, in bounded steps (docs/api/topics.md).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kTopicsRemoveOperation;

}  // namespace weir::broker::http
