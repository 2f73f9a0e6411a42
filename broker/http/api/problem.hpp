// Errors as clients read them: RFC 9457 problem+json (docs/api.md). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/http/message/response.hpp"

namespace weir::broker::http {

/// Whether the same request can safely be sent again.
enum class Retry : std::uint8_t { unsafe = 1, safe = 2 };

struct Problem {
  unsigned status = 500;
  std::string_view type = "internal";  ///< follows urn:weir:problem:
  std::string_view title = "Internal error";
  std::string detail = {};
  Retry retry = Retry::unsafe;
  std::optional<std::uint32_t> retry_after_ms = std::nullopt;
  /// Additional members, each a name and a JSON value: {"offset", "42"}.
  std::vector<std::pair<std::string_view, std::string>> members = {};
  /// Additional response headers: {"Allow", "GET"}.
  std::vector<std::pair<std::string_view, std::string>> headers = {};

  [[nodiscard]] Problem&& with(std::string_view name, std::string json) && {
    members.emplace_back(name, std::move(json));
    return std::move(*this);
  }
  /// Begins the detail with the place in the request that caused the problem, such as "line 3: ".
  [[nodiscard]] Problem&& at(std::string_view place) && {
    detail.insert(0, place);
    return std::move(*this);
  }
};

[[nodiscard]] Problem bad_request(std::string detail);
/// bad_request(), as the result of a parser.
[[nodiscard]] inline std::unexpected<Problem> refuse(std::string detail) {
  return std::unexpected(bad_request(std::move(detail)));
}
[[nodiscard]] Problem not_found(std::string detail);
[[nodiscard]] Problem method_not_allowed(std::string_view method, std::string allow);
/// For a method that no route supports.
[[nodiscard]] Problem unknown_method(std::string_view method);
[[nodiscard]] Problem not_acceptable(std::string detail);
[[nodiscard]] Problem unsupported_type(std::string detail);
/// The body has an unsupported Content-Encoding.
[[nodiscard]] Problem unsupported_coding(std::string_view coding);
[[nodiscard]] Problem too_large(std::string detail);
/// Says the same whatever is wrong with a token.
[[nodiscard]] Problem unauthenticated();
[[nodiscard]] Problem forbidden(std::string detail);
[[nodiscard]] Problem no_leader(std::string detail);
[[nodiscard]] Problem overloaded(std::string detail);
[[nodiscard]] Problem draining(std::string detail);
/// This node has not applied the requested position yet. Another node may have, and this one may soon.
[[nodiscard]] Problem behind(std::string detail);
/// This node cannot serve the request, for example because its data is damaged or it is stopping.
[[nodiscard]] Problem unfit(std::string detail);
/// The request needs a feature that some member does not know, because it runs an older release.
[[nodiscard]] Problem older_members(std::string detail);
/// For bytes that are not a valid HTTP request. The connection is closed after the answer.
[[nodiscard]] Problem protocol_error(unsigned status, std::string detail);

[[nodiscard]] std::string to_json(const Problem& problem);
[[nodiscard]] Response to_response(const Problem& problem);

}  // namespace weir::broker::http
