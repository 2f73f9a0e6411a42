// OPTIONS: CORS preflight requests, and the handshake of CloudEvents webhooks (docs/api.md).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kPreflightOperation;

}  // namespace weir::broker::http
