#include "values/url.hpp"

#include <algorithm>
#include <utility>

#include "values/typed.hpp"

namespace weir::values {

std::expected<Url, std::string> parse_url(std::string_view text, UserInfo user_info) {
  std::string_view rest = trim(text);
  const std::string scheme = lower(rest.substr(0, rest.find("://")));
  if (!rest.contains("://") || (scheme != "http" && scheme != "https")) {
    return std::unexpected("must begin with http:// or https://");
  }
  if (!std::ranges::all_of(rest, [](char c) { return c > ' ' && c <= '~'; })) {
    return std::unexpected("has a space or a character that is not ASCII; percent-encode it");
  }
  rest.remove_prefix(scheme.size() + 3);
  rest = rest.substr(0, rest.find('#'));
  const std::size_t user_size = rest.substr(0, rest.find_first_of("/?")).rfind('@') + 1;
  if (user_size > 0 && user_info == UserInfo::refused) { return std::unexpected("must not have a user or a password"); }
  const std::string_view user = rest.substr(0, user_size == 0 ? 0 : user_size - 1);
  rest.remove_prefix(user_size);
  const std::string authority(rest.substr(0, rest.find_first_of("/?")));
  const bool is_tls = scheme == "https";
  auto server = parse_address(with_default_port(authority, is_tls ? kHttpsPort : kHttpPort));
  if (!server || server->port == 0) { return std::unexpected("must name a host, and a port from 1 to 65535 if any"); }
  rest.remove_prefix(authority.size());
  return Url{.is_tls = is_tls,
             .server = *std::move(server),
             .authority = authority,
             .target = (rest.starts_with('/') ? "" : "/") + std::string(rest),
             .user_info = std::string(user)};
}

}  // namespace weir::values
