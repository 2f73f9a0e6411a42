#include "tls/outgoing/server.hpp"

#include <array>
#include <cerrno>
#include <fstream>
#include <system_error>
#include <utility>

#include "values/base64.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/url.hpp"

namespace weir::outgoing {
namespace {

constexpr std::string_view kProxyFileScheme = "file:";
/// Room for a token as the password.
constexpr std::size_t kProxyFileBytesMax = 8192;

std::optional<Proxy> proxy_at(std::string url) {
  std::string authorization;
  const std::size_t scheme_end = url.find("://");
  if (const std::size_t at = url.rfind('@'); at != std::string::npos && scheme_end < at) {
    const std::size_t begin = scheme_end + 3;
    const auto user = values::percent_decoded(url.substr(begin, at - begin));
    if (!user) { return std::nullopt; }
    authorization = "Basic ";
    values::append_base64(authorization, user->contains(':') ? *user : *user + ':');
    url.erase(begin, at + 1 - begin);
  }
  const auto parsed = values::parse_url(url);
  if (!parsed || parsed->is_tls || parsed->target != "/") { return std::nullopt; }
  return Proxy{.address = parsed->server, .authorization = std::move(authorization)};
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
  const auto text = values::as_utf8({bytes.data(), static_cast<std::size_t>(in.gcount())});
  auto proxy = text && in.eof() ? proxy_at(std::string(values::bare(*text))) : std::nullopt;
  if (!proxy) { return std::unexpected("must name a file with a URL such as http://USER:PASSWORD@proxy.example:3128"); }
  return proxy;
}

}  // namespace

std::expected<std::optional<Proxy>, values::InputError> read_proxy(std::string_view setting) {
  if (setting.empty()) { return std::optional<Proxy>(); }
  const std::string_view text = values::bare(setting);
  if (text.starts_with(kProxyFileScheme)) { return proxy_in_file(std::string(text.substr(kProxyFileScheme.size()))); }
  if (text.contains('@')) {
    return std::unexpected("must have no user or password; put that URL into a file, and write file:PATH");
  }
  auto proxy = proxy_at(std::string(text));
  if (!proxy) { return std::unexpected("must be a URL such as http://proxy.example:3128, or file:PATH"); }
  return proxy;
}

}  // namespace weir::outgoing
