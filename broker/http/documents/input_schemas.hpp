// Describes declared inputs in the terms of JSON Schema and OpenAPI. Pure: no thread rule.
#pragma once

#include <string>
#include <string_view>

#include "broker/http/inputs/input.hpp"
#include "broker/http/text/json_text.hpp"

namespace weir::broker::http {

/// `location`: query, header or path.
[[nodiscard]] std::string parameter_json(const InputRow& row, std::string_view location);
/// Adds the schema of each row that can stand at `place`.
void add_properties(JsonObject& properties, InputList rows, Places place);
/// Adds the names of those that must stand there.
void add_required(JsonArray& names, InputList rows, Places place);

}  // namespace weir::broker::http
