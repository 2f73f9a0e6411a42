// Reads a request's body that is one JSON object. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/text/json_text.hpp"
#include "values/input_error.hpp"

namespace weir::broker::http {

/// The object's members, as views into `body`. An empty body has none. The error is the detail of a 400 response.
[[nodiscard]] std::expected<std::vector<JsonMember>, values::InputError> members_of_body(std::string_view body,
                                                                                         std::size_t depth_max);

}  // namespace weir::broker::http
