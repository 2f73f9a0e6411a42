#include "broker/http/message/bearer.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/service/access/jwt.hpp"
#include "values/base64.hpp"
#include "values/secret.hpp"

namespace weir::broker::http {
namespace {

std::string_view cookie_in(std::string_view cookies, std::string_view name) {
  while (!cookies.empty()) {
    const std::size_t end = std::min(cookies.find(';'), cookies.size());
    const std::string_view cookie = trim(cookies.substr(0, end));
    if (cookie.size() > name.size() && cookie.starts_with(name) && cookie[name.size()] == '=') {
      return cookie.substr(name.size() + 1);
    }
    cookies.remove_prefix(std::min(end + 1, cookies.size()));
  }
  return {};
}

/// `scheme` ends with a space.
std::optional<std::string_view> after_scheme(std::string_view authorization, std::string_view scheme) {
  if (!equal_ignoring_case(authorization.substr(0, scheme.size()), scheme)) { return std::nullopt; }
  return trim(authorization.substr(scheme.size()));
}

/// The password in `USER:PASSWORD` (RFC 7617). If it does not look like a token, it is meant for a proxy in front.
std::optional<std::string> token_in_basic(std::string_view encoded) {
  const std::string pair = values::decode_base64(encoded).value_or("");
  const std::size_t colon = pair.find(':');
  if (colon == std::string::npos) { return std::nullopt; }
  const std::string_view password = std::string_view(pair).substr(colon + 1);
  return values::token_name(password) || is_jwt(password) ? std::optional<std::string>(password) : std::nullopt;
}

}  // namespace

void take_url_token(Request& request) {
  const auto parameter = std::ranges::find(request.query, "access_token", &QueryParameter::name);
  if (parameter == request.query.end()) { return; }
  // As it was sent: no token needs decoding, and a header cannot hold every byte.
  const std::string token(parameter->sent().substr(parameter->sent().find('=') + 1));
  if (!is_jwt(token) && !values::token_name(token)) { return; }
  request.query.erase(parameter);
  if (after_scheme(request.field("authorization").value_or(""), "bearer ")) { return; }
  request.fields.set("authorization", "Bearer " + token);
  request.has_url_token = true;
}

std::string token_in(const Request& request) {
  const std::string_view authorization = request.field("authorization").value_or("");
  if (const auto token = after_scheme(authorization, "bearer ")) { return std::string(*token); }
  if (auto token = after_scheme(authorization, "basic ").and_then(token_in_basic)) { return *std::move(token); }
  return std::string(cookie_in(request.field("cookie").value_or(""), kSessionCookie));
}

}  // namespace weir::broker::http
