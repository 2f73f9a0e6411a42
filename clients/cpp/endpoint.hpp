#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/bindings.hpp"
#include "clients/cpp/error.hpp"

namespace weir::client {

struct Endpoint {
  std::string host;
  std::uint16_t port = 0;
  bool is_tls = false;    ///< reached over TLS: https and wss
  std::string path = {};  ///< under which a proxy serves the API, such as "/weir"; no slash at its end

  /// "host:port", with an IPv6 address in brackets.
  [[nodiscard]] std::string address() const;
  /// The same as people write it: with "https://" before it if it is reached over TLS, and with its path.
  [[nodiscard]] std::string text() const;
  auto operator<=>(const Endpoint&) const = default;
};
template <>
inline constexpr auto kBound<Endpoint> = std::tuple(&Endpoint::host, &Endpoint::port);

/// Parses "host:port" or "[v6]:port". "http://" before it and "/" after it are allowed, because people paste addresses.
/// "https://host:port" is reached over TLS; without a port, it means 443. A path may follow, as in
/// "https://example.org/weir"; "http://host/path" means port 80.
[[nodiscard]] Result<Endpoint> parse_endpoint(std::string_view text);

/// Parses "host:port,host:port…", also with blanks, semicolons or line ends between the addresses. Either all of them
/// are reached over TLS or none is: a token is shown to each, so one of them would give it away.
[[nodiscard]] Result<std::vector<Endpoint>> parse_endpoints(std::string_view text);

}  // namespace weir::client
