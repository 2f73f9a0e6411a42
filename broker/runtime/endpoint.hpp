// Network addresses of brokers. Values only: no thread rule.
#pragma once

#include <string>

#include "values/address.hpp"

namespace weir::broker {

/// When listening, port 0 lets the system choose one.
using Endpoint = values::Address;

/// True if the host is an IP address, not a name.
[[nodiscard]] bool is_address(const Endpoint& endpoint);
[[nodiscard]] bool is_loopback(const Endpoint& endpoint);
/// True for 0.0.0.0 and [::].
[[nodiscard]] bool is_wildcard(const Endpoint& endpoint);

/// A member and the address of its peer port.
struct Peer {
  std::string name;
  Endpoint raft;
  friend bool operator==(const Peer&, const Peer&) = default;
};

}  // namespace weir::broker
