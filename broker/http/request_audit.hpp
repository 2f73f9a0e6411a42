// Writes what the audit trail has of an HTTP request. Runs on the connection's net thread.
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

/// Call it once for each request. `route` is null if none was found, or if the request was refused before it.
void audit_request(Connection& connection, const Request& request, const Route* route, const Response& response);

}  // namespace weir::broker::http
