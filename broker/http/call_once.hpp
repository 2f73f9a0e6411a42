// Carries out a DELETE with a `Weir-Call-Id` once, however often it arrives (docs/api.md#retries-of-delete).
// Runs on the connection's net thread.
#pragma once

#include <memory>
#include <string>

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

/// Calls the handler of `route`, unless another copy of this request has done so.
[[nodiscard]] Answer call_once(const Route& route, std::shared_ptr<Connection> connection, SharedRequest request,
                               std::string name);

}  // namespace weir::broker::http
