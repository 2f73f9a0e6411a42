#include "broker/http/api/json_body.hpp"

#include <utility>

#include "broker/service/write/json_check.hpp"
#include "values/text_file.hpp"

namespace weir::broker::http {

std::expected<std::vector<JsonMember>, values::InputError> members_of_body(std::string_view body,
                                                                           std::size_t depth_max) {
  body.remove_prefix(values::mark_size(body));
  if (body.find_first_not_of(" \t\r\n") == std::string_view::npos) { return std::vector<JsonMember>{}; }
  if (auto checked = check_json(body, depth_max); !checked) { return std::unexpected(std::move(checked.error())); }
  if (json_kind(body) != JsonKind::object) { return std::unexpected("the body must be a JSON object"); }
  return json_members(body);
}

}  // namespace weir::broker::http
