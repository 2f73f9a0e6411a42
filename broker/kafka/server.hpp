// The port for Kafka's clients (docs/guides/kafka.md). Called on the app's thread.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "broker/runtime/endpoint.hpp"
#include "broker/service/service.hpp"

namespace weir::broker::kafka {

/// Listens until the service stops. Returns the port's number. The error names the address and what to do.
[[nodiscard]] std::expected<std::uint16_t, std::string> open_port(Service& service, const Endpoint& address);

}  // namespace weir::broker::kafka
