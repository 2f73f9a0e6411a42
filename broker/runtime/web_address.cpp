#include "broker/runtime/web_address.hpp"

#include <utility>

#include "values/typed.hpp"

namespace weir::broker {
namespace {

constexpr std::string_view kSchemeEnd = "://";

}  // namespace

std::string WebAddress::text() const {
  return (scheme == Scheme::https ? "https://" : "") + endpoint.text();
}

std::expected<WebAddress, std::string> parse_web_address(std::string_view text) {
  const std::string_view given = values::trim(text);
  const std::size_t scheme_end = given.find(kSchemeEnd);
  if (scheme_end == std::string_view::npos) {
    auto endpoint = values::parse_address(given);
    if (!endpoint) { return std::unexpected(std::move(endpoint.error())); }
    return WebAddress{.endpoint = *std::move(endpoint)};
  }
  const std::string name = values::lower(given.substr(0, scheme_end));
  const Scheme scheme = name == "https" ? Scheme::https : Scheme::http;
  std::string host(given.substr(scheme_end + kSchemeEnd.size()));
  if (host.ends_with('/')) { host.pop_back(); }
  const std::uint16_t default_port = scheme == Scheme::https ? values::kHttpsPort : values::kHttpPort;
  auto endpoint = values::parse_address(values::with_default_port(host, default_port));
  if (!endpoint || (name != "http" && name != "https")) {
    return std::unexpected(values::quoted(text) +
                           " is not the address of a port, such as host:7400 or https://host:7400");
  }
  return WebAddress{.endpoint = std::move(*endpoint), .scheme = scheme};
}

std::string web_url(std::string_view address) {
  return (address.contains(kSchemeEnd) ? "" : "http://") + std::string(address);
}

}  // namespace weir::broker
