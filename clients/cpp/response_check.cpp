#include "clients/cpp/response_check.hpp"

#include <algorithm>
#include <array>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/text.hpp"

namespace weir::client {
namespace {

/// A route whose responses repeat the name in its path.
struct NamedRoute {
  std::string_view prefix;
  std::string_view member;
  std::string_view name_ends;  ///< at one of these characters
};
constexpr std::array kNamedRoutes = {NamedRoute{"/v1/events/", "topic", "?"}, NamedRoute{"/v1/topics/", "topic", "?"},
                                     NamedRoute{"/v1/ids/", "topic", "?"}, NamedRoute{"/v1/keys/", "topic", "?"},
                                     NamedRoute{"/v1/groups/", "group", "/?"}};

/// Compares a string member of `body`, if there is one, with a part of a URL.
bool differs(std::string_view body, std::string_view member, std::string_view encoded, Slash slash) {
  const auto json = json_member(body, member);
  const auto text = json ? json_string(*json) : std::nullopt;
  return text && *text != encoded && percent_encode(*text, slash) != encoded;
}

}  // namespace

bool names_another(const HttpRequest& request, const HttpResponse& response) {
  const std::string_view target = request.target;
  // The body of a read is events, or a user's own bytes.
  const bool is_read = request.method == "GET" && target.starts_with("/v1/events/");
  if (is_read || !response.header(kRequestIdHeader).empty()) { return false; }
  const auto* const route =
      std::ranges::find_if(kNamedRoutes, [&](const NamedRoute& one) { return target.starts_with(one.prefix); });
  if (route == kNamedRoutes.end()) { return false; }
  const std::string_view rest = target.substr(route->prefix.size());
  if (differs(response.body, route->member, rest.substr(0, rest.find_first_of(route->name_ends)), Slash::keep)) {
    return true;
  }
  constexpr std::string_view kId = "?id=";
  const std::size_t at = rest.find(kId);
  if (at == std::string_view::npos) { return false; }
  const std::string_view id = rest.substr(at + kId.size());
  return differs(response.body, "id", id.substr(0, id.find('&')), Slash::escape);
}

}  // namespace weir::client
