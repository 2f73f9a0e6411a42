// Writes JSON, and takes a checked document apart without building a tree, so that a payload in it keeps its exact
// bytes. Reading requires text that check_json() has accepted. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::broker::http {

/// Appends `text` as a quoted and escaped string. Bytes that are not UTF-8 become U+FFFD.
void append_json_string(std::string& out, std::string_view text);
/// Appends a checked JSON text without the line breaks between its tokens. Strings contain none.
void append_json_on_one_line(std::string& out, std::string_view json);

enum class JsonKind : std::uint8_t { null = 1, boolean, number, string, array, object };

struct JsonMember {
  std::string name;
  std::string_view value;  ///< as written, without spaces around it
};

/// The type of a checked JSON value.
[[nodiscard]] JsonKind json_kind(std::string_view value);
/// One more than any list in a request may have. A list costs several times its text, so no more are listed.
inline constexpr std::size_t kJsonListedMax = 65'537;
/// The members of a checked object, in their order. Requires json_kind(object) == object. The last of kJsonListedMax
/// has a name that says so, and that no request knows.
[[nodiscard]] std::vector<JsonMember> json_members(std::string_view object);
/// Checks `text` and lists its members in one pass. Returns nullopt for all but the usual objects (usual_json.hpp):
/// check_json() then decides.
[[nodiscard]] std::optional<std::vector<JsonMember>> usual_members(std::string_view text, std::size_t depth_max);
/// The first kJsonListedMax elements of a checked array. Requires json_kind(array) == array.
[[nodiscard]] std::vector<std::string_view> json_elements(std::string_view array);
/// The text of a checked string. Requires json_kind(string) == string. It is UTF-8, unless the string is part of a
/// payload and has a lone surrogate.
[[nodiscard]] std::string json_unquoted(std::string_view string);
/// A string without its quotes, or any other value as it stands.
[[nodiscard]] inline std::string json_as_text(std::string_view value) {
  return json_kind(value) == JsonKind::string ? json_unquoted(value) : std::string(value);
}
/// An unsigned whole number below 2^53, written without sign, fraction or exponent; else nullopt.
[[nodiscard]] std::optional<std::uint64_t> json_unsigned(std::string_view value);

/// Adds a member to the object that `text` ends with, which has others. A line break may follow it.
void add_last_member(std::string& text, std::string_view name, std::string_view json);

/// Writes one JSON array, element by element, to the end of `out`.
class JsonArray {
 public:
  explicit JsonArray(std::string& out) : out_(out) { out_ += '['; }

  /// Begins an element, which the caller appends to the result.
  [[nodiscard]] std::string& next() { return std::exchange(first_, false) ? out_ : out_ += ','; }
  JsonArray& text(std::string_view value) {
    append_json_string(next(), value);
    return *this;
  }
  JsonArray& raw(std::string_view json) {
    next() += json;
    return *this;
  }
  void end() { out_ += ']'; }

 private:
  std::string& out_;
  bool first_ = true;
};

/// Writes one JSON object, member by member, to the end of `out`.
class JsonObject {
 public:
  explicit JsonObject(std::string& out) : out_(out) { out_ += '{'; }
  JsonObject& text(std::string_view name, std::string_view value);
  /// Writes null if `value` is empty.
  JsonObject& text_or_null(std::string_view name, std::string_view value);
  JsonObject& number(std::string_view name, std::uint64_t value);
  JsonObject& number_or_null(std::string_view name, std::optional<std::uint64_t> value);
  JsonObject& raw(std::string_view name, std::string_view json);
  JsonObject& texts(std::string_view name, const std::vector<std::string>& values);
  /// End the array before the next member.
  [[nodiscard]] JsonArray array(std::string_view name) { return JsonArray(raw(name, "").out_); }
  void end() { out_ += '}'; }

 private:
  /// The comma, if one is needed, and the opening quote.
  std::string_view before_name();

  std::string& out_;
  bool first_ = true;
};

}  // namespace weir::broker::http
