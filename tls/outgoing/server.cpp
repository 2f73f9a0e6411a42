#include "tls/outgoing/server.hpp"

#include <array>
#include <cerrno>
#include <fstream>
#include <system_error>
#include <utility>

#include "values/base64.hpp"
#include "values/percent.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/url.hpp"

namespace weir::outgoing {
namespace {

constexpr std::string_view kProxyFileScheme = "file:";
/// Room for a token as the password.
constexpr std::size_t kProxyFileBytesMax = 8192;

std::optional<Proxy> proxy_at(std::string_view text) {
  const auto url = values::parse_url(text, values::UserInfo::allowed);
  if (!url || url->is_tls || url->target != "/" || text.contains('#')) { return std::nullopt; }
  std::string authorization;
  if (!url->user_info.empty()) {
    const auto user = values::percent_decoded(url->user_info);
    if (!user) { return std::nullopt; }
    authorization = "Basic ";
    values::append_base64(authorization, user->contains(':') ? *user : *user + ':');
  }
  return Proxy{.address = url->server, .authorization = std::move(authorization)};
}

std::expected<std::optional<Proxy>, values::InputError> proxy_in_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::array<char, kProxyFileBytesMax> bytes{};
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!in.is_open() || in.bad()) {
    const int code = errno;
    return std::unexpected(values::InputError(
        values::reason_of_errno(code), "must name a file that can be read: " + std::generic_category().message(code)));
  }
  const auto text = values::as_secret({bytes.data(), static_cast<std::size_t>(in.gcount())});
  if (!text) { return std::unexpected("names a file that cannot be used: " + text.error()); }
  auto proxy = in.eof() ? proxy_at(*text) : std::nullopt;
  if (!proxy) {
    return std::unexpected(
        "must name a file with a URL such as http://USER:PASSWORD@proxy.example:3128, with special characters "
        "percent-encoded");
  }
  return proxy;
}

}  // namespace

std::expected<std::optional<Proxy>, values::InputError> read_proxy(std::string_view setting) {
  if (setting.empty()) { return std::optional<Proxy>(); }
  const std::string_view text = values::trim(setting);
  if (text.starts_with(kProxyFileScheme)) { return proxy_in_file(std::string(text.substr(kProxyFileScheme.size()))); }
  if (text.contains('@')) {
    return std::unexpected("must have no user or password; put that URL into a file, and write file:PATH");
  }
  auto proxy = proxy_at(text);
  if (!proxy) { return std::unexpected("must be a URL such as http://proxy.example:3128, or file:PATH"); }
  return proxy;
}

}  // namespace weir::outgoing
