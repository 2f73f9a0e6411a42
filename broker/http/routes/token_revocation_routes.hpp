// Signs users out, bans them, and lists that (docs/api/access.md#revocations).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kRevocationsOperation;
extern const Operation kRevocationPutOperation;
extern const Operation kRevocationLiftOperation;

}  // namespace weir::broker::http
