#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/error.hpp"

namespace weir::client {

struct Endpoint {
  std::string host;
  std::uint16_t port = 0;
  bool is_tls = false;    ///< reached over TLS: https and wss
  std::string path = {};  ///< under which a proxy serves the API, such as "/weir"; no slash at its end
  /// "http://" was written, or a broker has named it: even a token goes there without TLS. Comparisons ignore it.
  bool stays_plain = false;

  /// "host:port", with an IPv6 address in brackets.
  [[nodiscard]] std::string address() const;
  /// The same as people write it: with "https://" before it if it is reached over TLS, and with its path.
  [[nodiscard]] std::string text() const;
  /// Whether a connection to it stays on this machine.
  [[nodiscard]] bool is_loopback() const;
  std::strong_ordering operator<=>(const Endpoint& other) const;
  bool operator==(const Endpoint& other) const { return std::is_eq(*this <=> other); }
};

/// Parses "host:port" or "[v6]:port". With a token, a client uses TLS for those beyond loopback; "http://" prevents it.
/// "https://host:port" is reached over TLS; without a port, it means 443. A path may follow, as in
/// "https://example.org/weir"; "http://host/path" means port 80.
[[nodiscard]] Result<Endpoint> parse_endpoint(std::string_view text);

/// Parses "host:port,host:port…", also with blanks, semicolons or line ends between the addresses. Either all of them
/// are reached over TLS or none is: a token is shown to each, so one of them would give it away.
[[nodiscard]] Result<std::vector<Endpoint>> parse_endpoints(std::string_view text);

}  // namespace weir::client
