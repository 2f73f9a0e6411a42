// Asks a service that issues access keys: STS, or the agent of a container platform. Blocks; any thread.
#pragma once

#include <expected>
#include <stop_token>
#include <string>

#include "tls/outgoing/client.hpp"

namespace weir::broker::s3 {

struct KeyDocument {
  unsigned status = 0;
  std::string text;
};

/// Retries a few times while the service is busy or cannot be reached. The error repeats nothing of the request.
[[nodiscard]] std::expected<KeyDocument, std::string> ask_key_service(const outgoing::Server& server,
                                                                      const outgoing::Request& request,
                                                                      const std::stop_token& stop);

}  // namespace weir::broker::s3
