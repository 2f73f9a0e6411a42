// Whether a response belongs to its request, behind a proxy that drops Weir-Request-Id. Pure: no thread rule.
#pragma once

#include "clients/cpp/http.hpp"

namespace weir::client {

/// True if a response without that header names another topic, group or id than its request.
[[nodiscard]] bool names_another(const HttpRequest& request, const HttpResponse& response);

}  // namespace weir::client
