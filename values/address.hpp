// Addresses as people type and paste them. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace weir::values {

inline constexpr std::uint16_t kHttpPort = 80;
inline constexpr std::uint16_t kHttpsPort = 443;

struct Address {
  std::string host;  ///< without the brackets of an IPv6 address
  std::uint16_t port = 0;

  /// `host:port` or `[v6]:port`.
  [[nodiscard]] std::string text() const;
  friend bool operator==(const Address&, const Address&) = default;
};

/// `host:port` or `[v6]:port`, also as browsers show it: `http://host:port/`. Port 0 is accepted.
[[nodiscard]] std::expected<Address, std::string> parse_address(std::string_view text);
/// The authority of a URL as `host:port`, with its scheme's default port if it names none.
[[nodiscard]] std::string with_default_port(std::string_view authority, std::uint16_t port);

/// The origin of a page as its browser sends it: `https://a.example` for `HTTPS://A.example:443/`. An origin that no
/// browser ever sends is refused, as it would match no page. `*` means any, and `https://*.a.example` every
/// subdomain of a.example, at any depth.
[[nodiscard]] std::expected<std::string, std::string> parse_origin(std::string_view text);
/// `allowed` is a result of parse_origin(); `origin` is what a browser sent, in lower case.
[[nodiscard]] bool origin_matches(std::string_view allowed, std::string_view origin);

}  // namespace weir::values
