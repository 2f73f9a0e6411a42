// Errors as HTTP clients read them: RFC 9457 problem+json (docs/api.md). Most are made from a Failure; the others are
// errors of HTTP itself. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/http/message/response.hpp"
#include "broker/service/failure.hpp"

namespace weir::broker::http {

struct Problem {
  unsigned status = 500;
  std::string_view type = "internal";  ///< follows urn:weir:problem:
  std::string_view title = "Internal error";
  std::string detail = {};
  Retry retry = Retry::unsafe;
  std::optional<std::uint32_t> retry_after_ms = std::nullopt;
  std::vector<Fact> members = {};
  /// Additional response headers: {"Allow", "GET"}.
  std::vector<std::pair<std::string_view, std::string>> headers = {};
  std::optional<Limit> limit = std::nullopt;  ///< see Failure
};

[[nodiscard]] Problem problem_of(Failure failure);
[[nodiscard]] Problem method_not_allowed(std::string_view method, std::string allow);
/// For a method that no route supports.
[[nodiscard]] Problem unknown_method(std::string_view method);
/// The body has an unsupported Content-Encoding.
[[nodiscard]] Problem unsupported_coding(std::string_view coding);
/// For bytes that are not a valid HTTP request. The connection is closed after the answer.
[[nodiscard]] Problem protocol_error(unsigned status, std::string detail);

/// The facts as members of a JSON object, without its braces.
[[nodiscard]] std::string facts_json(const std::vector<Fact>& facts);
[[nodiscard]] std::string to_json(const Problem& problem);
[[nodiscard]] std::string to_json(const Failure& failure);
[[nodiscard]] Response to_response(const Problem& problem);
[[nodiscard]] Response to_response(const Failure& failure);

}  // namespace weir::broker::http
