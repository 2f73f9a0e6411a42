#include "broker/service/access/openid_configuration.hpp"

#include <algorithm>
#include <boost/json/parse.hpp>

#include "values/text_file.hpp"

namespace weir::broker {
namespace {

/// Far more than any provider's URLs have. They are logged.
constexpr std::size_t kProviderUrlBytesMax = 1024;

/// Empty unless the member looks like a URL.
std::string url_member(const boost::json::object& document, std::string_view name) {
  const auto* const member = document.if_contains(name);
  const auto* const text = member == nullptr ? nullptr : member->if_string();
  const bool is_like_url = text != nullptr && text->size() <= kProviderUrlBytesMax &&
                           std::ranges::all_of(*text, [](char c) { return c > ' ' && c <= '~'; });
  return is_like_url ? std::string(*text) : std::string();
}

}  // namespace

std::optional<OpenIdConfiguration> OpenIdConfiguration::parse(std::string_view document) {
  document.remove_prefix(values::mark_size(document));
  boost::system::error_code error;
  const boost::json::value parsed = boost::json::parse(document, error);
  if (!parsed.is_object()) { return std::nullopt; }
  OpenIdConfiguration configuration{.issuer = url_member(parsed.get_object(), "issuer"),
                                    .keys_url = url_member(parsed.get_object(), "jwks_uri")};
  if (configuration.issuer.empty() || configuration.keys_url.empty()) { return std::nullopt; }
  return configuration;
}

}  // namespace weir::broker
