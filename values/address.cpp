#include "values/address.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include "values/typed.hpp"

namespace weir::values {
namespace {

std::optional<std::uint16_t> port_of(std::string_view digits) {
  std::uint16_t port = 0;
  const auto [end, code] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (digits.empty() || code != std::errc{} || end != digits.data() + digits.size()) { return std::nullopt; }
  return port;
}

/// A name or an address that can stand in a URL.
bool is_host(std::string_view host) {
  constexpr std::size_t kHostBytesMax = 253;  // of a DNS name
  const auto fits = [](char c) { return c > ' ' && c < 0x7F && !std::string_view("/@?#[]").contains(c); };
  return !host.empty() && host.size() <= kHostBytesMax && std::ranges::all_of(host, fits);
}

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

/// Lower-case labels with dots between them. A dot at the end is part of a browser's origin too.
bool is_domain(std::string_view name) {
  const auto fits = [](char c) { return (c >= 'a' && c <= 'z') || is_digit(c) || c == '-' || c == '_' || c == '.'; };
  return !name.empty() && !name.starts_with('.') && !name.contains("..") && std::ranges::all_of(name, fits);
}

/// The address as browsers write it; nullopt if `text` is none of this family.
std::optional<std::string> canonical_ip(int family, const std::string& text) {
  in6_addr address{};
  std::array<char, INET6_ADDRSTRLEN> written{};
  if (::inet_pton(family, text.c_str(), &address) != 1) { return std::nullopt; }
  ::inet_ntop(family, &address, written.data(), written.size());
  // Browsers write an embedded IPv4 address in hexadecimal, and inet_ntop() does not.
  if (family == AF_INET6 && std::string_view(written.data()).contains('.')) {
    return text.contains('.') ? std::nullopt : std::optional(text);
  }
  return std::string(written.data());
}

/// The host of an http or https origin as browsers write it, or why none would send it.
std::expected<std::string, std::string_view> origin_host(std::string_view host) {
  if (host.starts_with('[') && host.ends_with(']')) {
    const auto address = canonical_ip(AF_INET6, std::string(host.substr(1, host.size() - 2)));
    if (!address) { return std::unexpected("the brackets must hold an IPv6 address in hexadecimal"); }
    return "[" + *address + "]";
  }
  const std::string_view name = host.substr(host.starts_with("*.") ? 2 : 0);
  if (name.empty()) { return std::unexpected("the host is missing"); }
  if (name.contains('*') || name.starts_with('.')) {
    return std::unexpected("subdomains are written as in https://*.example.org, and there is no other wildcard");
  }
  if (!is_domain(name)) { return std::unexpected("the host is neither a name nor an address"); }
  const std::string_view last_label = name.substr(name.rfind('.') + 1);
  const bool is_numeric = !last_label.empty() && std::ranges::all_of(last_label, is_digit);
  if (is_numeric && !canonical_ip(AF_INET, std::string(host))) {
    return std::unexpected("an IPv4 address is four numbers up to 255, without a wildcard");
  }
  return std::string(host);
}

/// `authority`: the host, and perhaps a port.
std::expected<std::string, std::string_view> web_origin(std::string_view scheme, std::string_view authority) {
  std::size_t colon = authority.rfind(':');
  if (authority.ends_with(']')) { colon = std::string_view::npos; }
  const auto host = origin_host(authority.substr(0, colon));
  if (!host) { return std::unexpected(host.error()); }
  std::string origin = std::string(scheme) + "://" + *host;
  if (colon == std::string_view::npos) { return origin; }
  const auto port = port_of(authority.substr(colon + 1));
  if (!port || *port == 0) { return std::unexpected("the port must be a number from 1 to 65535"); }
  return *port == (scheme == "http" ? kHttpPort : kHttpsPort) ? origin : origin + ":" + std::to_string(*port);
}

}  // namespace

std::expected<Address, std::string> parse_address(std::string_view text) {
  std::string_view rest = trim(text);
  std::string error = quoted(text) + " is not HOST:PORT, such as 127.0.0.1:7400 or [::1]:7400";
  if (lower(rest.substr(0, 8)) == "https://") { return std::unexpected(error + "; brokers speak http, not https"); }
  if (lower(rest.substr(0, 7)) == "http://") { rest.remove_prefix(7); }
  if (rest.ends_with('/')) { rest.remove_suffix(1); }
  const std::size_t colon = rest.rfind(':');
  if (colon == std::string_view::npos) { return std::unexpected(std::move(error)); }
  std::string_view host = rest.substr(0, colon);
  const auto port = port_of(rest.substr(colon + 1));
  if (host.empty() && port) {
    return std::unexpected(error + "; use 0.0.0.0" + std::string(rest) + " for any address");
  }
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  if (has_brackets) { host = host.substr(1, host.size() - 2); }
  if (!port || !is_host(host) || (!has_brackets && host.contains(':'))) { return std::unexpected(std::move(error)); }
  return Address{.host = std::string(host), .port = *port};
}

std::string Address::text() const {
  return (host.contains(':') ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::string with_default_port(std::string_view authority, std::uint16_t port) {
  // Brackets enclose the colons of an IPv6 address.
  const bool has_port = authority.contains(':') && !authority.ends_with(']');
  return std::string(authority) + (has_port ? "" : ":" + std::to_string(port));
}

std::expected<std::string, std::string> parse_origin(std::string_view text) {
  const auto refused = [&text](std::string_view why) {
    return std::unexpected(quoted(text) + " is not the origin of a web page: " + std::string(why) +
                           "; write it like https://example.org or http://localhost:3000");
  };
  const std::string origin = lower(trim(text));
  // Pages without an origin of their own send null.
  if (origin == "*" || origin == "null") { return std::string(origin); }
  const std::size_t scheme_end = origin.find("://");
  if (scheme_end == std::string::npos) { return refused("it must begin with http:// or https://"); }
  const std::string_view scheme = std::string_view(origin).substr(0, scheme_end);
  std::string_view host = std::string_view(origin).substr(scheme_end + 3);
  if (host.ends_with('/')) { host.remove_suffix(1); }
  if (host.find_first_of("/?#@ ") != std::string_view::npos) { return refused("it must end with the host or port"); }
  if (std::ranges::any_of(host, [](char c) { return static_cast<unsigned char>(c) >= 0x80; })) {
    return refused("browsers send such a name in its xn-- form");
  }
  if (scheme == "http" || scheme == "https") {
    auto web = web_origin(scheme, host);
    if (!web) { return refused(web.error()); }
    return *std::move(web);
  }
  // Apps and browser extensions have schemes of their own, such as capacitor://localhost, or send a WebSocket's URL.
  if (scheme.empty() || origin.contains('*')) { return refused("it must begin with http:// or https://"); }
  return std::string(scheme) + "://" + std::string(host);
}

bool origin_matches(std::string_view allowed, std::string_view origin) {
  const std::size_t star = allowed.find('*');
  if (star == std::string_view::npos) { return allowed == origin; }
  if (allowed == "*") { return true; }
  const std::string_view scheme = allowed.substr(0, star);
  const std::string_view parent = allowed.substr(star + 1);
  if (origin.size() <= scheme.size() + parent.size() || !origin.starts_with(scheme) || !origin.ends_with(parent)) {
    return false;
  }
  return is_domain(origin.substr(scheme.size(), origin.size() - scheme.size() - parent.size()));
}

}  // namespace weir::values
