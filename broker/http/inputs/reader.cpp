#include "broker/http/inputs/reader.hpp"

#include <algorithm>
#include <format>
#include <ranges>
#include <utility>

#include "broker/service/write/json_check.hpp"
#include "values/json_slices.hpp"
#include "values/quantity.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {
namespace {

/// No operation has more members, so a name that is repeated is among the first ones, or an unknown one is.
constexpr std::size_t kDeclaredMembersMax = 64;

Failure refusal_about(std::string_view name, std::string_view reason, values::InputError error) {
  return bad_request(std::move(error)).with("reason", std::string(reason)).with("name", std::string(name));
}

const InputRow* row_named(InputList rows, std::string_view name, Places place) {
  const auto* const row =
      std::ranges::find_if(rows, [=](const InputRow& each) { return each.name == name && each.stands(place); });
  return row == rows.end() ? nullptr : row;
}

std::unexpected<Failure> unknown_input(InputList rows, std::string name, Places place) {
  const std::string_view kind = place == kInUrl ? "parameter" : "member";
  std::vector<std::string_view> known;
  for (const InputRow& row : rows) {
    if (row.stands(place) && !row.is(kUnlisted)) { known.push_back(row.name); }
  }
  std::string advice = known.empty() ? std::format("this operation takes no {}s", kind)
                                     : std::format("the known {}s are {}", kind, in_words(known, " and "));
  if (place != kInMessage && row_named(rows, name, kInUrl | kInBody) != nullptr) {
    advice = place == kInUrl ? "it belongs in the body" : "it belongs in the URL";
  } else if (place != kInUrl && std::ranges::any_of(rows, [](const InputRow& row) { return row.is(kSecret); })) {
    return refuse(values::unknown_member({}, "there is an unknown member; " + advice));
  }
  std::string detail = std::format("unknown {} '{}'; {}", kind, name, advice);
  return refuse({place == kInUrl ? values::Reason::unknown_parameter : values::Reason::unknown_member,
                 std::move(detail), std::move(name)});
}

/// What a value must be, for a refusal.
std::string expected_form(const InputRow& row) {
  const auto [min, max] = row.bounds;
  const bool has_max = max != InputBounds{}.max && !row.is(kCapped);
  switch (row.type) {
    case InputType::choice:
      return in_words(words_of(row), " or ");
    case InputType::flag:
      return "true or false";
    case InputType::number:
      if (has_max) { return std::format("a whole number from {} to {}", min, max); }
      return min == 0 ? "a whole number below 2^53" : std::format("a whole number above {}", min - 1);
    case InputType::duration:
      if (!has_max) { return std::format("a duration with its unit, such as {}", row.example); }
      return std::format("a duration of {} to {}, such as {}", min == 0 ? "up" : values::show_age(min),
                         values::show_age(max), row.example);
    case InputType::texts:
      return row.places == kInBody ? "an array of strings" : "a string or an array of them";
    default:
      return "a string";
  }
}

/// An input that can stand in a URL may be a string, with the text that it has there.
bool takes_kind(const InputRow& row, JsonKind kind) {
  if (row.type == InputType::flag && kind == JsonKind::boolean) { return true; }
  if (kind == JsonKind::number) { return row.type == InputType::number || row.is(kOrNumber); }
  const bool is_text = row.type != InputType::flag && row.type != InputType::number;
  return kind == JsonKind::string && (is_text || row.stands(kInUrl));
}

std::optional<std::uint64_t> number_in(const InputRow& row, std::string_view text) {
  if (row.type == InputType::flag) {
    const auto is_on = values::parse_bool(text);
    return is_on ? std::optional<std::uint64_t>(*is_on ? 1 : 0) : std::nullopt;
  }
  const auto number = row.type == InputType::duration ? values::parse_span_ms(text) : parse_unsigned(text);
  if (!number || *number < row.bounds.min || (*number > row.bounds.max && !row.is(kCapped))) { return std::nullopt; }
  return std::min(*number, row.bounds.max);
}

Decision check_bytes(const InputRow& row, std::string_view text) {
  const auto [min, max] = row.bounds;
  if (text.size() >= min && text.size() <= max && (!row.is(kUtf8) || values::is_utf8(text))) { return {}; }
  if (max == InputBounds{}.max) { return invalid_value(row.name, "UTF-8"); }
  const std::string least = min == 0 ? "at most" : std::format("{} to", min);
  const std::string detail =
      std::format("{} must have {} {} bytes{}", row.name, least, max, row.is(kUtf8) ? " of UTF-8" : "");
  return std::unexpected(refusal_about(row.name, "invalid-value", values::over_limit(detail)));
}

}  // namespace

Decision Inputs::read_url(InputList rows, const Query& query, Unknown unknown) {
  values_.reserve(query.size());
  for (const QueryParameter& parameter : query) {
    const InputRow* const row = row_named(rows, parameter.name(), kInUrl);
    if (row == nullptr && unknown == Unknown::ignored) { continue; }
    if (parameter.is_malformed()) { return refuse("the query has a '%' that is not followed by two hex digits"); }
    if (row == nullptr) { return unknown_input(rows, std::string(parameter.name()), kInUrl); }
    if (row->type != InputType::texts && has(*row)) {
      return std::unexpected(
          refusal_about(row->name, "repeated-name", std::format("parameter '{}' occurs twice", row->name)));
    }
    const std::string_view text = parameter.value(row->is(kSpaced) ? Plus::blank : Plus::itself);
    if (Decision added = add(*row, {.view = text, .parameter = &parameter}); !added) { return added; }
  }
  for (const InputRow& row : rows) {
    if (row.is(kRequired) && row.stands(kInUrl) && !row.stands(kInBody) && !has(row)) { return missing_value(row); }
  }
  return {};
}

Decision Inputs::read_members(InputList rows, std::span<const JsonMember> members, Places place, Unknown unknown,
                              std::string_view path) {
  for (const JsonMember& member : members) {
    const InputRow* const row = row_named(rows, member.name, place);
    if (row == nullptr && unknown == Unknown::ignored) { continue; }
    if (row == nullptr) { return unknown_input(rows, std::string(path) + member.name, place); }
    if (Decision added = add_member(*row, member.value); !added) { return added; }
  }
  for (const InputRow& row : rows) {
    if (row.is(kRequired) && row.stands(place) && !has(row)) { return missing_value(row); }
  }
  return {};
}

std::vector<std::string> Inputs::operator[](const Input<std::vector<std::string>>& input) const {
  std::vector<std::string> texts;
  for (const Value& value : values_) {
    if (value.name == input.name) { texts.emplace_back(value.text()); }
  }
  return texts;
}

void Inputs::keep_plus(const InputRow& input) {
  for (Value& value : values_) {
    if (value.name == input.name && value.parameter != nullptr) { value.view = value.parameter->value(Plus::itself); }
  }
}

const Inputs::Value* Inputs::find(std::string_view name) const {
  const auto found = std::ranges::find(values_, name, &Value::name);
  return found == values_.end() ? nullptr : &*found;
}

Decision Inputs::add(const InputRow& row, Value value) {
  value.name = row.name;
  if (row.type == InputType::text || row.type == InputType::texts) {
    if (Decision checked = check_bytes(row, value.text()); !checked) { return checked; }
  } else if (row.type == InputType::choice) {
    const std::vector<std::string_view> words = words_of(row);
    const auto word = std::ranges::find(words, values::word(value.text()), values::word);
    if (word == words.end()) { return invalid_value(row.name, expected_form(row), value.text()); }
    value = {.name = row.name, .view = *word};
  } else if (row.type != InputType::json) {
    const auto number = number_in(row, value.text());
    if (!number) { return invalid_value(row.name, expected_form(row), value.text()); }
    value.number = *number;
  }
  values_.push_back(std::move(value));
  return {};
}

Decision Inputs::add_json(const InputRow& row, std::string_view json) {
  if (row.type == InputType::json) { return add(row, {.view = json}); }
  const JsonKind kind = json_kind(json);
  if (!takes_kind(row, kind)) { return invalid_value(row.name, expected_form(row)); }
  return kind == JsonKind::string ? add(row, {.unescaped = json_unquoted(json)}) : add(row, {.view = json});
}

Decision Inputs::add_member(const InputRow& row, std::string_view json) {
  const JsonKind kind = json_kind(json);
  if (kind == JsonKind::null) {
    if (row.is(kNullable)) { values_.push_back({.name = row.name, .is_null = true}); }
    return {};
  }
  std::erase_if(values_, [&row](const Value& of_url) { return of_url.name == row.name; });
  const bool is_list = row.type == InputType::texts && (kind == JsonKind::array || row.places == kInBody);
  if (!is_list) { return add_json(row, json); }
  if (kind != JsonKind::array) { return invalid_value(row.name, expected_form(row)); }
  for (const std::string_view element : json_elements(json)) {
    if (Decision added = add_json(row, element); !added) { return added; }
  }
  // An empty filter would select everything.
  return has(row) ? Decision() : invalid_value(row.name, expected_form(row) + " that is not empty");
}

std::unexpected<Failure> invalid_value(std::string_view name, std::string_view what) {
  return std::unexpected(refusal_about(name, "invalid-value", std::format("{} must be {}", name, what)));
}

std::unexpected<Failure> invalid_value(std::string_view name, std::string_view what, std::string_view value) {
  return invalid_value(name, std::format("{}, not {}", what, values::quoted(value)));
}

std::unexpected<Failure> missing_value(const InputRow& row) {
  const std::string detail = std::format("the request needs '{}', such as {}", row.name, row.example);
  return std::unexpected(refusal_about(row.name, "missing-value", detail));
}

Failure invalid_json(std::string_view text, values::InputError fault) {
  const auto members = values::json_members(text, kDeclaredMembersMax).value_or(values::JsonMembers{});
  for (const auto& [name, value] : members) {
    if (std::ranges::count(members | std::views::keys, name) > 1) {
      return refusal_about(name, "repeated-name", std::move(fault));
    }
  }
  return bad_request(std::move(fault));
}

std::expected<std::vector<JsonMember>, Failure> members_of_body(std::string_view body, std::size_t depth_max) {
  body.remove_prefix(values::mark_size(body));
  if (body.find_first_not_of(" \t\r\n") == std::string_view::npos) { return std::vector<JsonMember>{}; }
  if (auto checked = check_json(body, depth_max); !checked) {
    return std::unexpected(invalid_json(body, std::move(checked.error())));
  }
  if (json_kind(body) != JsonKind::object) { return refuse("the body must be a JSON object"); }
  return json_members(body);
}

std::string in_words(const std::vector<std::string_view>& words, std::string_view last_joint) {
  std::string text;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (i > 0) { text += i + 1 == words.size() ? last_joint : ", "; }
    text += words[i];
  }
  return text;
}

std::vector<std::string_view> words_of(const InputRow& row) {
  std::vector<std::string_view> words;
  for (const auto word : std::views::split(row.form, ' ')) { words.emplace_back(word); }
  return words;
}

}  // namespace weir::broker::http
