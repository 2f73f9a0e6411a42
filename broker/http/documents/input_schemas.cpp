#include "broker/http/documents/input_schemas.hpp"

#include "broker/http/inputs/reader.hpp"
#include "values/quantity.hpp"

namespace weir::broker::http {
namespace {

/// `json_type` and the others that a member may have.
std::string types_json(const InputRow& row, std::string_view json_type, Places place) {
  std::string json;
  JsonArray types(json);
  types.text(json_type);
  if (place != kInUrl && row.is(kOrNumber)) { types.text("integer"); }
  if (place == kInMessage && row.type == InputType::texts) { types.text("string"); }
  if (row.is(kNullable)) { types.text("null"); }
  types.end();
  return json.contains(',') ? json : json.substr(1, json.size() - 2);
}

void add_form(JsonObject& schema, const InputRow& row, Places place) {
  const bool has_max = row.bounds.max != InputBounds{}.max && !row.is(kCapped);
  if (row.type == InputType::json) {
    for (const JsonMember& member : json_members(row.form)) { schema.raw(member.name, member.value); }
  } else if (row.type == InputType::flag) {
    schema.raw("type", types_json(row, "boolean", place));
    if (row.is(kHasDefault) && place == kInUrl) { schema.raw("default", row.fallback != 0 ? "true" : "false"); }
  } else if (row.type == InputType::number) {
    schema.raw("type", types_json(row, "integer", place)).number("minimum", row.bounds.min);
    if (has_max) { schema.number("maximum", row.bounds.max); }
    if (row.is(kHasDefault) && place == kInUrl) { schema.number("default", row.fallback); }
  } else if (row.type == InputType::texts) {
    schema.raw("type", types_json(row, "array", place)).raw("items", R"({"type":"string"})");
  } else {
    schema.raw("type", types_json(row, "string", place));
  }
  if (row.type == InputType::duration) { schema.text("x-form", "duration"); }
  if (row.type != InputType::choice) { return; }
  JsonArray words = schema.array("enum");
  for (const std::string_view word : words_of(row)) { words.text(word); }
  if (row.is(kNullable)) { words.raw("null"); }
  words.end();
}

/// The description, and the bounds that a schema has no word for.
std::string description_of(const InputRow& row) {
  std::string text(row.description);
  const auto [min, max] = row.bounds;
  const bool is_duration = row.type == InputType::duration;
  const auto shown = [&](std::uint64_t value) { return is_duration ? values::show_age(value) : std::to_string(value); };
  if (row.is(kCapped)) {
    text += " More than " + shown(max) + " counts as that.";
  } else if (max != InputBounds{}.max && row.type != InputType::number) {
    text += (min == 0 ? " Up" : ' ' + shown(min)) + " to " + shown(max) + (is_duration ? "." : " bytes.");
  }
  if (is_duration && row.fallback != 0) { text += " The default is " + shown(row.fallback) + '.'; }
  return text;
}

/// One that may stand in the URL or in the body is required in neither.
bool is_required_at(const InputRow& row, Places place) {
  return row.is(kRequired) && (place == kInMessage || !row.stands(kInUrl) || !row.stands(kInBody));
}

}  // namespace

std::string parameter_json(const InputRow& row, std::string_view location) {
  std::string json;
  JsonObject parameter(json);
  parameter.text("name", row.name).text("in", location).text("description", description_of(row));
  if (is_required_at(row, kInUrl)) { parameter.raw("required", "true"); }
  parameter.raw("schema", "");
  JsonObject schema(json);
  add_form(schema, row, kInUrl);
  schema.end();
  if (row.type == InputType::texts) {
    parameter.array("example").text(row.example).end();
  } else if (row.type == InputType::number || row.type == InputType::flag) {
    parameter.raw("example", row.example);
  } else {
    parameter.text("example", row.example);
  }
  parameter.end();
  return json;
}

void add_properties(JsonObject& properties, InputList rows, Places place) {
  for (const InputRow& row : rows) {
    if (!row.stands(place)) { continue; }
    std::string json;
    JsonObject schema(json);
    add_form(schema, row, place);
    schema.text("description", description_of(row)).end();
    properties.raw(row.name, json);
  }
}

void add_required(JsonArray& names, InputList rows, Places place) {
  for (const InputRow& row : rows) {
    if (row.stands(place) && is_required_at(row, place)) { names.text(row.name); }
  }
}

}  // namespace weir::broker::http
