// Finds the route of a request. Compares the path as it was sent, and decodes the name in it exactly once (FAULTS 94,
// 105). Pure: no thread rule.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>

#include "broker/http/api/problem.hpp"
#include "broker/http/message/request.hpp"
#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

struct Match {
  const Route* route = nullptr;
  std::string name;  ///< the topic, pattern or other name in the path, decoded; may be empty

  /// Its place in route_table().
  [[nodiscard]] std::size_t row() const { return static_cast<std::size_t>(route - route_table().data()); }
};

[[nodiscard]] std::expected<Match, Problem> find_route(const Request& request);

/// Refuses a request of which its route would ignore something: a condition of a change, a header that describes an
/// event, or a body. Parameters are refused when the operation's inputs are read.
[[nodiscard]] std::optional<Problem> refuse_ignored(const Route& route, const Request& request);

}  // namespace weir::broker::http
