// What an operator sees of a connection (docs/api/cluster.md#who-is-connected). Values only: no thread rule.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/service/access/rights.hpp"

namespace weir::broker {

/// Since the connection was accepted. Only its net thread counts, so these are plain numbers.
struct Traffic {
  std::uint64_t events_in = 0;  ///< that were offered, also if they were refused
  std::uint64_t events_out = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
};

struct SubscriptionInfo {
  /// Null for a partition that a Kafka client fetches.
  std::shared_ptr<const Selector> selector;
  /// It has all that this node has applied. Otherwise, the next three say where it stands.
  bool is_live = false;
  std::string partition = {};  ///< values::partition_name; empty if it reads several
  Offset next = {};            ///< in that partition
  Position after = {};
  std::uint64_t behind = 0;  ///< events; whoever lists connections fills it in
};

struct ConnectionInfo {
  std::uint64_t number = 0;   ///< unique on its node, also across restarts
  std::string_view protocol;  ///< a literal
  boost::asio::ip::tcp::endpoint address;
  Caller principal;
  std::uint64_t since_ms = 0;
  Traffic traffic;
  std::uint64_t queued_bytes = 0;  ///< that wait for the client to read
  std::vector<SubscriptionInfo> subscriptions = {};
  /// A literal: the part of weir that sent the last request, by that request's own word. Empty for other clients.
  std::string_view agent = {};
};

/// `10.0.0.7:51234` or `[2001:db8::7]:51234`.
[[nodiscard]] inline std::string address_text(const boost::asio::ip::tcp::endpoint& address) {
  namespace ip = boost::asio::ip;
  ip::address host = address.address();
  if (host.is_v6() && host.to_v6().is_v4_mapped()) { host = ip::make_address_v4(ip::v4_mapped, host.to_v6()); }
  return (host.is_v6() ? '[' + host.to_string() + ']' : host.to_string()) + ':' + std::to_string(address.port());
}

}  // namespace weir::broker
