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

std::optional<std::string_view> Request::field(std::string_view name) const {
  const auto found = std::ranges::find(fields, name, &Field::name);
  if (found == fields.end()) { return std::nullopt; }
  return found->value;
}

std::optional<std::string> Request::list(std::string_view name) const {
  std::optional<std::string> all;
  for (const Field& field : fields) {
    if (field.name != name) { continue; }
    if (all) { *all += ", "; }
    all = all.value_or("") + field.value;
  }
  return all;
}

bool Request::has_token(std::string_view name, std::string_view token) const {
  for (const Field& field : fields) {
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
