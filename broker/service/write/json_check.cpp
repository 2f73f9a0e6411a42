#include "broker/service/write/json_check.hpp"

#include <algorithm>
#include <array>
#include <boost/json/basic_parser_impl.hpp>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/service/write/usual_json.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::broker {

namespace {

/// Collects the names in the open objects, and compares an object's names when it ends.
class DuplicateNames {
 public:
  void open() { objects_.push_back(names_.size()); }

  void part(std::string_view text) { text_ += text; }

  void end_of_name(std::string_view text) {
    text_ += text;
    names_.push_back({name_begin_, text_.size() - name_begin_});
    name_begin_ = text_.size();
  }

  /// Ends an object. Returns false if it has a duplicate name.
  bool close() {
    const std::size_t first = objects_.back();
    objects_.pop_back();
    const auto begin = names_.begin() + static_cast<std::ptrdiff_t>(first);
    const std::size_t text_begin = begin == names_.end() ? text_.size() : begin->begin;
    std::sort(begin, names_.end(), [this](Name a, Name b) { return view(a) < view(b); });
    const auto twin = std::adjacent_find(begin, names_.end(), [this](Name a, Name b) { return view(a) == view(b); });
    const bool distinct = twin == names_.end();
    names_.resize(first);
    text_.resize(text_begin);
    name_begin_ = text_begin;
    return distinct;
  }

 private:
  struct Name {
    std::size_t begin = 0;
    std::size_t size = 0;
  };
  [[nodiscard]] std::string_view view(Name name) const { return std::string_view(text_).substr(name.begin, name.size); }

  std::string text_;  ///< all names in the open objects, end to end
  std::size_t name_begin_ = 0;
  std::vector<Name> names_;
  std::vector<std::size_t> objects_;  ///< the first name of each open object
};

/// Boost.JSON's handler interface. Events with nothing to check are ignored.
struct CheckHandler {
  using Code = boost::system::error_code;
  using View = boost::json::string_view;
  static constexpr auto kAny = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_object_size = kAny;
  static constexpr std::size_t max_array_size = kAny;
  static constexpr std::size_t max_key_size = kAny;
  static constexpr std::size_t max_string_size = kAny;

  DuplicateNames names;
  bool duplicate = false;

  bool on_document_begin(Code& /*ec*/) { return true; }
  bool on_document_end(Code& /*ec*/) { return true; }
  bool on_array_begin(Code& /*ec*/) { return true; }
  bool on_array_end(std::size_t /*n*/, Code& /*ec*/) { return true; }
  bool on_object_begin(Code& /*ec*/) {
    names.open();
    return true;
  }
  bool on_object_end(std::size_t /*n*/, Code& ec) {
    duplicate = !names.close();
    if (duplicate) { ec = make_error_code(boost::json::error::syntax); }
    return !duplicate;
  }
  bool on_string_part(View /*s*/, std::size_t /*n*/, Code& /*ec*/) { return true; }
  bool on_string(View /*s*/, std::size_t /*n*/, Code& /*ec*/) { return true; }
  bool on_key_part(View s, std::size_t /*n*/, Code& /*ec*/) {
    names.part({s.data(), s.size()});
    return true;
  }
  bool on_key(View s, std::size_t /*n*/, Code& /*ec*/) {
    names.end_of_name({s.data(), s.size()});
    return true;
  }
  bool on_number_part(View /*s*/, Code& /*ec*/) { return true; }
  bool on_int64(std::int64_t /*i*/, View /*s*/, Code& /*ec*/) { return true; }
  bool on_uint64(std::uint64_t /*u*/, View /*s*/, Code& /*ec*/) { return true; }
  bool on_double(double /*d*/, View /*s*/, Code& /*ec*/) { return true; }
  bool on_bool(bool /*b*/, Code& /*ec*/) { return true; }
  bool on_null(Code& /*ec*/) { return true; }
  bool on_comment_part(View /*s*/, Code& /*ec*/) { return true; }
  bool on_comment(View /*s*/, Code& /*ec*/) { return true; }
};

/// The text at the fault, short enough for a message and up to the end of its line.
std::string excerpt(std::string_view rest) {
  constexpr std::size_t kBytesMax = 20;
  std::string_view shown = rest.substr(0, kBytesMax);
  shown = shown.substr(0, std::min(values::utf8_prefix(shown), shown.find_first_of("\r\n")));
  return shown.empty() ? "" : " ('" + std::string(shown) + "')";
}

/// True for `\ud83d` and similar escapes, which are meaningless without the second half.
bool ends_in_half_a_pair(std::string_view text) {
  constexpr std::size_t kEscapeBytes = 6;
  if (text.size() < kEscapeBytes) { return false; }
  const std::string_view escape = text.substr(text.size() - kEscapeBytes);
  return escape.starts_with("\\u") && (escape[2] == 'd' || escape[2] == 'D') &&
         std::string_view("89abAB").contains(escape[3]);
}

bool is_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

/// Whether valid JSON ends inside a string.
bool ends_in_string(std::string_view text) {
  bool is_inside = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"') { is_inside = !is_inside; }
    if (text[i] == '\\') { ++i; }
  }
  return is_inside;
}

/// Explains the word at `at`, where JSON has none. Other languages have their own for true, null and some numbers.
std::string_view word_advice(std::string_view text, std::size_t at) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 8> kAdvice = {{
      {"nan", "JSON has no NaN; write null, or a string"},
      {"inf", "JSON has no Infinity; write null, or a string"},
      {"infinity", "JSON has no Infinity; write null, or a string"},
      {"true", "true is written in lower case"},
      {"false", "false is written in lower case"},
      {"null", "null is written in lower case"},
      {"none", "write null instead of None"},
      {"undefined", "JSON has no undefined; leave the member out"},
  }};
  while (at > 0 && is_letter(text[at - 1])) { --at; }
  const std::string_view rest = text.substr(at);
  const std::string_view word(rest.begin(), std::ranges::find_if_not(rest, is_letter));
  if (word == "true" || word == "false" || word == "null") { return ""; }
  const std::string lower = values::lower(word);
  const auto* const found = std::ranges::find(kAdvice, lower, &std::pair<std::string_view, std::string_view>::first);
  return found == kAdvice.end() ? "names and strings need double quotes" : found->second;
}

/// Explains a number that JSON writes otherwise. `before`: the character in front of the fault.
std::string_view number_advice(char first, char before) {
  if (first == '+') { return "a number has no plus sign"; }
  if (first == '.') { return "a number begins with a digit, as in 0.5"; }
  if (is_digit(before) && (first == '-' || first == ':')) { return "a date or a time needs double quotes"; }
  if (!is_digit(first)) { return ""; }
  if (is_digit(before)) { return "a number has no leading zeros; a code that has some needs double quotes"; }
  return before == ',' ? "names need double quotes, and a fraction follows a point, not a comma" : "";
}

std::string_view string_advice(std::string_view before, char first) {
  if (first == '\\' || before.ends_with('\\')) { return "in a string, write a backslash as \\\\"; }
  return static_cast<unsigned char>(first) < 0x20 ? "in a string, write a line break as \\n and a tab as \\t" : "";
}

/// Explains a character beyond ASCII outside strings. Word processors and web pages put them into copied text.
std::string_view character_advice(std::string_view rest) {
  // U+2018 to U+201F are quotes.
  const bool quote =
      rest.starts_with("\xe2\x80") && rest.size() > 2 && (static_cast<unsigned char>(rest[2]) & 0xF8U) == 0x98U;
  return quote ? "names and strings need plain double quotes"
               : "only strings may have characters beyond ASCII; it may be a no-break space or a full-width character";
}

/// Explains what other languages and tools print instead of JSON, and how to write it. Empty if it is not recognised.
std::string_view json_advice(std::string_view text, std::size_t at) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 8> kAdvice = {{
      {"'", "names and strings need double quotes"},
      {"\"", "a comma or a colon is missing before it"},
      {"=", "a colon separates a name from its value"},
      {"/", "JSON has no comments"},
      {"#", "JSON has no comments"},
      {"\xef\xbb\xbf", "a byte order mark; leave it out"},
      {"```", "a Markdown fence; leave out the lines that begin with ```"},
      {"\x1e", "a record separator (RFC 7464); leave it out"},
  }};
  if (text.starts_with("--") && at < 2) {
    return "this is a form (curl -F); --data-binary @file sends a file as it is";
  }
  const std::string_view rest = text.substr(at);
  if (rest.empty()) { return ""; }
  const std::string_view before = text.substr(0, at);
  if (ends_in_string(before)) { return string_advice(before, rest.front()); }
  for (const auto& [begin, advice] : kAdvice) {
    if (rest.starts_with(begin)) { return advice; }
  }
  if (static_cast<unsigned char>(rest.front()) >= 0x80) { return character_advice(rest); }
  if (is_letter(rest.front())) {
    return before.ends_with('"') ? "inside a string, write a quote as \\\"" : word_advice(text, at);
  }
  const auto last = before.find_last_not_of(" \t\r\n");
  const bool closes = rest.starts_with(']') || rest.starts_with('}');
  if (closes && last != std::string_view::npos && before[last] == ',') { return "a comma before the closing bracket"; }
  return number_advice(rest.front(), before.empty() ? ' ' : before.back());
}

}  // namespace

std::optional<JsonFault> find_json_fault(std::string_view text, std::size_t depth_max) {
  if (is_usual_json(text, depth_max)) { return std::nullopt; }
  return parse_for_json_fault(text, depth_max);
}

std::optional<JsonFault> parse_for_json_fault(std::string_view text, std::size_t depth_max) {
  boost::json::parse_options options;
  options.max_depth = depth_max;
  boost::json::basic_parser<CheckHandler> parser(options);
  boost::system::error_code ec;
  const std::size_t size = parser.write_some(false, text.data(), text.size(), ec);
  if (!ec && size == text.size()) { return std::nullopt; }
  if (auto read = values::as_utf8(text); !read) { return JsonFault{JsonFaultKind::malformed, std::move(read.error())}; }
  const std::string at = "at byte " + std::to_string(size);
  if (parser.handler().duplicate) {
    return JsonFault{JsonFaultKind::malformed,
                     "not accepted as JSON: a name occurs twice in the object that ends " + at};
  }
  if (ec == boost::json::error::incomplete) {
    return JsonFault{JsonFaultKind::cut, text.empty() ? "not JSON: it is empty" : "not JSON: it ends inside a value"};
  }
  if (ec == boost::json::error::too_deep) {
    return JsonFault{JsonFaultKind::too_deep, "not JSON " + at + ": too deep"};
  }
  const std::string_view rest = text.substr(size);
  if (!ec) {
    const std::string_view what = std::string_view("{[\"").contains(rest.front()) ? "a second value" : "something";
    const bool may_be_value = rest.front() >= ' ' && !std::string_view("}],;:").contains(rest.front());
    return JsonFault{may_be_value ? JsonFaultKind::followed : JsonFaultKind::malformed,
                     "not JSON: " + std::string(what) + " follows " + at + excerpt(rest)};
  }
  std::string_view advice = json_advice(text, size);
  using enum boost::json::error;
  if (ec == illegal_leading_surrogate || ec == illegal_trailing_surrogate || ec == expected_utf16_escape ||
      ends_in_half_a_pair(text.substr(0, size))) {
    advice = "half a surrogate pair; write the character itself, or both halves";
  }
  return JsonFault{JsonFaultKind::malformed,
                   "not JSON " + at + excerpt(rest) + ": " + (advice.empty() ? ec.message() : std::string(advice))};
}

std::expected<void, values::InputError> check_json(std::string_view text, std::size_t depth_max) {
  auto fault = find_json_fault(text, depth_max);
  if (fault) { return std::unexpected(fault->error()); }
  return {};
}

}  // namespace weir::broker
