#include "broker/http/message/request.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "values/trim.hpp"

namespace weir::broker::http {

namespace {

char lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

/// A table, because publishing checks the media type of each event several times.
constexpr std::array<bool, 256> kTokenChars = [] {
  std::array<bool, 256> chars{};
  for (const char c : std::string_view("!#$%&'*+-.^_`|~")) { chars[static_cast<unsigned char>(c)] = true; }
  for (unsigned char c = '0'; c <= '9'; ++c) { chars[c] = true; }
  for (unsigned char c = 'A'; c <= 'Z'; ++c) { chars[c] = true; }
  for (unsigned char c = 'a'; c <= 'z'; ++c) { chars[c] = true; }
  return chars;
}();

}  // namespace

Method parse_method(std::string_view text) {
  static constexpr std::array<std::pair<std::string_view, Method>, 7> kMethods = {{{"GET", Method::get},
                                                                                   {"HEAD", Method::head},
                                                                                   {"POST", Method::post},
                                                                                   {"PUT", Method::put},
                                                                                   {"PATCH", Method::patch},
                                                                                   {"DELETE", Method::delete_},
                                                                                   {"OPTIONS", Method::options}}};
  for (const auto& [name, method] : kMethods) {
    if (name == text) { return method; }
  }
  return Method::other;
}

std::string to_lower(std::string_view text) {
  std::string result(text);
  std::ranges::transform(result, result.begin(), lower);
  return result;
}

bool equal_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, [](char x, char y) { return lower(x) == lower(y); });
}

std::string_view trim(std::string_view text) {
  return values::trim(text, values::Blanks::in_line);
}

bool is_token(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](unsigned char c) { return kTokenChars[c]; });
}

Fields::Fields(std::vector<Field> fields) {
  for (Field& field : fields) { push_back(std::move(field)); }
}

void Fields::push_back(Field field) {
  std::uint8_t& first = firsts_[slot_of(field.name)];
  fields_.push_back(std::move(field));
  if (first == 0) { first = static_cast<std::uint8_t>(std::min<std::size_t>(fields_.size(), UINT8_MAX)); }
}

void Fields::erase(std::string_view name) {
  if (from(name).empty()) { return; }
  std::erase_if(fields_, [name](const Field& field) { return field.name == name; });
  *this = Fields(std::move(fields_));
}

void Fields::set(std::string_view name, std::string value) {
  erase(name);
  push_back({std::string(name), std::move(value)});
}

std::expected<Inputs, Failure> Request::read(InputList rows, Unknown unknown) const {
  constexpr std::size_t kDepthMax = 3;  // as deep as what a GET returns, so that its copy is refused member by member
  auto given = read_url(rows, unknown);
  if (!given || std::ranges::none_of(rows, [](const InputRow& row) { return row.stands(kInBody); })) { return given; }
  auto members = members_of_body(body, kDepthMax);
  if (!members) { return std::unexpected(std::move(members.error())); }
  return given->read_members(rows, *members, kInBody).transform([&given] { return *std::move(given); });
}

std::expected<Inputs, Failure> Request::read_url(InputList rows, Unknown unknown) const {
  Inputs given;
  return given.read_url(rows, query, unknown).transform([&given] { return std::move(given); });
}

std::optional<std::string_view> Request::peek(std::string_view name, Plus plus) const {
  const auto found = std::ranges::find(query, name, &QueryParameter::name);
  return found == query.end() ? std::nullopt : std::optional(found->value(plus));
}

std::string Request::target() const {
  return query.empty() ? path : path + '?' + query_text(query);
}

std::optional<std::string> Request::list(std::string_view name) const {
  std::optional<std::string> all;
  for (const Field& field : fields.from(name)) {
    if (field.name != name) { continue; }
    if (all) { *all += ", "; }
    all = all.value_or("") + field.value;
  }
  return all;
}

bool Request::has_token(std::string_view name, std::string_view token) const {
  for (const Field& field : fields.from(name)) {
    if (field.name != name) { continue; }
    std::string_view rest = field.value;
    while (true) {
      const auto comma = rest.find(',');
      if (equal_ignoring_case(trim(rest.substr(0, comma)), token)) { return true; }
      if (comma == std::string_view::npos) { break; }
      rest.remove_prefix(comma + 1);
    }
  }
  return false;
}

bool Request::keep_alive() const {
  if (version == Version::http_1_0) { return has_token("connection", "keep-alive"); }
  return !has_token("connection", "close");
}

}  // namespace weir::broker::http
