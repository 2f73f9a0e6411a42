#include "broker/runtime/endpoint.hpp"

#include <boost/asio/ip/address.hpp>
#include <optional>

namespace weir::broker {
namespace {

[[nodiscard]] std::optional<boost::asio::ip::address> address_of(const Endpoint& endpoint) {
  boost::system::error_code code;
  auto address = boost::asio::ip::make_address(endpoint.host, code);
  if (code) { return std::nullopt; }
  return address;
}

}  // namespace

bool is_address(const Endpoint& endpoint) {
  return address_of(endpoint).has_value();
}

bool is_loopback(const Endpoint& endpoint) {
  const auto address = address_of(endpoint);
  return address && address->is_loopback();
}

bool is_wildcard(const Endpoint& endpoint) {
  const auto address = address_of(endpoint);
  return address && address->is_unspecified();
}

}  // namespace weir::broker
