// /v1/keys: the latest event of a key, and its deletion (docs/api/reading.md#keys). Runs on the connection's net
// thread.
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kKeyOperation;
extern const Operation kKeyDeleteOperation;

}  // namespace weir::broker::http
