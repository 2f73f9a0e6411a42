// Hands out the events of consumer groups: claims, those that follow a commit, and replays of dead letters
// (docs/design/groups.md). Runs on the connection's net thread.
#pragma once

#include "broker/http/api/claim_request.hpp"
#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

/// Adds `next` to the response to a commit that has succeeded.
[[nodiscard]] Answer with_next(std::shared_ptr<Connection> connection, Response response, ClaimQuery next);

}  // namespace weir::broker::http
