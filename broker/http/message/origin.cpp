#include "broker/http/message/origin.hpp"

#include <algorithm>

#include "broker/http/message/loopback_alias.hpp"
#include "values/address.hpp"

namespace weir::broker::http {

namespace {

std::string_view without_port(std::string_view host) {
  if (host.starts_with('[')) { return host.substr(0, host.find(']') + 1); }
  return host.substr(0, host.find(':'));
}

bool is_ipv4(std::string_view host) {
  return std::ranges::count(host, '.') == 3 &&
         std::ranges::all_of(host, [](char c) { return c == '.' || (c >= '0' && c <= '9'); });
}

bool is_loopback_ipv4(std::string_view host) {
  return host.starts_with("127.") && is_ipv4(host);
}

/// Whether an entry of http.origins allows pages of this host, with any scheme and port.
bool allows_host(std::string_view allowed, const std::string& name) {
  const std::size_t scheme_end = allowed.find("://");
  return values::origin_matches(
      scheme_end == std::string_view::npos ? allowed : without_port(allowed.substr(scheme_end + 3)), name);
}

/// `url`: an origin, or the URL of a page.
bool is_at_own_origin(std::string_view url, const Request& request, const AccessRules& rules) {
  const std::size_t scheme_end = url.find("://");
  if (scheme_end == std::string_view::npos) { return false; }
  const std::string origin = to_lower(url.substr(0, url.find('/', scheme_end + 3)));
  const std::string host = to_lower(request.field("host").value_or(""));
  // A proxy may encrypt without saying so. The other way round, a plain page is never of an encrypted origin.
  return origin == rules.advertised || origin == "https://" + host ||
         (origin == "http://" + host && !came_encrypted(request, rules));
}

}  // namespace

bool is_loopback_host(std::string_view host) {
  const std::string_view address = without_port(host);
  if (is_loopback_ipv4(address) || address == "[::1]") { return true; }
  const std::string name = to_lower(address);
  return name == "localhost" || name.ends_with(".localhost");
}

std::expected<void, std::string> check_access(const Request& request, const AccessRules& rules) {
  const std::string_view host = request.field("host").value_or("");
  if (rules.loopback_only && !host.empty() && !is_loopback_host(host)) {
    return std::unexpected(
        "this broker listens only on loopback, so Host must be a loopback name, such as localhost or 127.0.0.1");
  }
  const auto origin = request.field("origin");
  if (!origin) { return {}; }
  const std::string asking = to_lower(*origin);
  const std::string own = to_lower(host);
  // Some WebSocket libraries send the URL that they open. No web page has such an origin.
  std::string as_page =
      asking.starts_with("ws://") || asking.starts_with("wss://") ? "http" + asking.substr(2) : asking;
  if (as_page != asking && as_page.ends_with('/')) { as_page.pop_back(); }
  const auto is_page_of = [&](const std::string& name) {
    return !name.empty() && (as_page == "http://" + name || as_page == "https://" + name);
  };
  if (is_page_of(own) || is_page_of(loopback_alias(own).value_or(""))) { return {}; }
  const auto allows = [&](const std::string& allowed) { return values::origin_matches(allowed, asking); };
  if (std::ranges::any_of(rules.origins, allows) || (!asking.empty() && as_page == rules.advertised)) { return {}; }
  return std::unexpected("pages of " + std::string(*origin) +
                         " may not use this broker; add the origin to http.origins to allow them");
}

std::expected<void, std::string> check_open_host(const Request& request, const AccessRules& rules) {
  const std::string_view host = without_port(request.field("host").value_or(""));
  // Nobody can register any of these.
  if (!host.contains('.') || host.starts_with('[') || is_ipv4(host) || is_loopback_host(host)) { return {}; }
  const std::string name = to_lower(host);
  const auto is_own = [&name](const std::string& own) { return equal_ignoring_case(own, name); };
  const auto allows = [&name](const std::string& allowed) { return allows_host(allowed, name); };
  if (std::ranges::any_of(rules.own_names, is_own) || std::ranges::any_of(rules.origins, allows)) { return {}; }
  return std::unexpected("this broker has no tokens, so it does not respond to the name " + name +
                         " in Host; add http://" + name + " to http.origins, or use its IP address");
}

bool came_encrypted(const Request& request, const AccessRules& rules) {
  if (rules.encrypted_by != EncryptedBy::proxy) { return rules.encrypted_by == EncryptedBy::broker; }
  // Each proxy on the way may have added its own protocol. The browser's is the first.
  const std::string_view protocols = request.field("x-forwarded-proto").value_or("");
  return equal_ignoring_case(trim(protocols.substr(0, protocols.find(','))), "https");
}

bool is_of_own_origin(const Request& request, const AccessRules& rules) {
  // Browsers send this only to HTTPS and to loopback. "none": the user has typed the address.
  if (const auto site = request.field("sec-fetch-site")) { return *site == "same-origin" || *site == "none"; }
  if (const auto origin = request.field("origin")) { return is_at_own_origin(*origin, request, rules); }
  if (const auto referer = request.field("referer")) { return is_at_own_origin(*referer, request, rules); }
  // A page can suppress Referer, so a browser that says nothing is not trusted. Programs with a cookie jar are.
  return !request.field("user-agent").value_or("").starts_with("Mozilla/");
}

void drop_foreign_cookies(Request& request, const AccessRules& rules) {
  if (!request.field("cookie") || is_of_own_origin(request, rules)) { return; }
  request.fields.erase("cookie");
}

}  // namespace weir::broker::http
