#include "clients/cpp/endpoint.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "values/address.hpp"
#include "values/typed.hpp"

namespace weir::client {
namespace {

constexpr std::string_view kSecureScheme = "https://";
constexpr std::string_view kPlainScheme = "http://";

/// Removes the path from `url` and returns it, without slashes at its end.
std::string take_path(std::string& url) {
  const std::size_t scheme_end = url.find("://");
  const std::size_t begin = std::min(url.find('/', scheme_end == std::string::npos ? 0 : scheme_end + 3), url.size());
  std::string path = url.substr(begin);
  url.resize(begin);
  path.resize(path.find_last_not_of('/') + 1);
  return path;
}

}  // namespace

std::string Endpoint::address() const {
  return values::Address{.host = host, .port = port}.text();
}

std::string Endpoint::text() const {
  return (is_tls ? std::string(kSecureScheme) + address() : address()) + path;
}

// The addresses that mean "any", which people copy from a broker's settings, also lead to this machine.
bool Endpoint::is_loopback() const {
  if (in_addr v4{}; ::inet_pton(AF_INET, host.c_str(), &v4) == 1) {
    return v4.s_addr == INADDR_ANY || ntohl(v4.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
  }
  if (in6_addr v6{}; ::inet_pton(AF_INET6, host.c_str(), &v6) == 1) {
    return IN6_IS_ADDR_LOOPBACK(&v6) || IN6_IS_ADDR_UNSPECIFIED(&v6);
  }
  return values::lower(host) == "localhost";
}

std::strong_ordering Endpoint::operator<=>(const Endpoint& other) const {
  return std::tie(host, port, is_tls, path) <=> std::tie(other.host, other.port, other.is_tls, other.path);
}

Result<Endpoint> parse_endpoint(std::string_view text) {
  std::string plain(values::trim(text));
  const bool is_tls = values::lower(std::string_view(plain).substr(0, kSecureScheme.size())) == kSecureScheme;
  const bool stays_plain = values::lower(plain).starts_with(kPlainScheme);
  std::string path = take_path(plain);
  if (path.contains("//") ||
      !std::ranges::all_of(path, [](char c) { return c > ' ' && c <= '~' && c != '?' && c != '#'; })) {
    return failure(errc::bad_argument,
                   values::quoted(text) + ": a server's path is percent-encoded and has no query, such as /weir");
  }
  if (is_tls) {
    plain = values::with_default_port(plain.substr(kSecureScheme.size()), values::kHttpsPort);
  } else if (!path.empty() && stays_plain) {
    plain = values::with_default_port(plain.substr(kPlainScheme.size()), values::kHttpPort);
  }
  auto address = values::parse_address(plain);
  if (is_tls && (!address || plain.contains("://"))) {
    return failure(errc::bad_argument,
                   values::quoted(text) + " is not https://HOST or https://HOST:PORT, such as https://127.0.0.1:7400");
  }
  if (!address) { return failure(errc::bad_argument, std::move(address.error())); }
  if (address->port == 0) {
    return failure(errc::bad_argument, values::quoted(text) + ": port 0 cannot be connected to");
  }
  return Endpoint{.host = std::move(address->host),
                  .port = address->port,
                  .is_tls = is_tls,
                  .path = std::move(path),
                  .stays_plain = stays_plain};
}

Result<std::vector<Endpoint>> parse_endpoints(std::string_view text) {
  std::vector<Endpoint> endpoints;
  for (const auto& one : values::split_list(text)) {
    auto endpoint = parse_endpoint(one);
    if (!endpoint) { return std::unexpected(std::move(endpoint.error())); }
    endpoints.push_back(std::move(*endpoint));
  }
  if (endpoints.empty()) { return failure(errc::bad_argument, "no server named"); }
  const auto plain = std::ranges::find(endpoints, false, &Endpoint::is_tls);
  if (plain != endpoints.end() && std::ranges::find(endpoints, true, &Endpoint::is_tls) != endpoints.end()) {
    return failure(errc::bad_argument, values::quoted(plain->text()) +
                                           " lacks the https:// of others in the list; a token shown there could be "
                                           "read on the way");
  }
  return endpoints;
}

}  // namespace weir::client
