// Serves requests with atomic=false, for both routes that take them. Runs on the connection's net thread.
#pragma once

#include <memory>

#include "broker/http/api/batch_request.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

[[nodiscard]] Answer serve_each(std::shared_ptr<Connection> connection, BatchRequest batch);
[[nodiscard]] Answer serve_each(std::shared_ptr<Connection> connection, PublishRequest publish);

}  // namespace weir::broker::http
