#include "values/url.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "values/typed.hpp"

namespace weir::values {

std::expected<Url, std::string> parse_url(std::string_view text) {
  std::string_view rest = bare(text);
  const std::string scheme = lower(rest.substr(0, rest.find("://")));
  if (!rest.contains("://") || (scheme != "http" && scheme != "https")) {
    return std::unexpected("must begin with http:// or https://");
  }
  if (!std::ranges::all_of(rest, [](char c) { return c > ' ' && c <= '~'; })) {
    return std::unexpected("has a space or a character that is not ASCII; percent-encode it");
  }
  rest.remove_prefix(scheme.size() + 3);
  rest = rest.substr(0, rest.find('#'));
  const std::string authority(rest.substr(0, rest.find_first_of("/?")));
  if (authority.contains('@')) { return std::unexpected("must not have a user or a password"); }
  const bool is_tls = scheme == "https";
  auto server = parse_address(with_default_port(authority, is_tls ? kHttpsPort : kHttpPort));
  if (!server || server->port == 0) { return std::unexpected("must name a host, and a port from 1 to 65535 if any"); }
  rest.remove_prefix(authority.size());
  return Url{.is_tls = is_tls,
             .server = *std::move(server),
             .authority = authority,
             .target = (rest.starts_with('/') ? "" : "/") + std::string(rest)};
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      decoded += text[i];
      continue;
    }
    unsigned char byte = 0;
    const char* digits = text.data() + i + 1;
    if (text.size() - i < 3 || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) { return std::nullopt; }
    decoded += static_cast<char>(byte);
    i += 2;
  }
  return decoded;
}

}  // namespace weir::values
