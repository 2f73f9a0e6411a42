#include "broker/http/text/json_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "broker/runtime/decimal.hpp"
#include "broker/service/write/json_check.hpp"
#include "broker/service/write/usual_json.hpp"
#include "values/hex.hpp"
#include "values/json_slices.hpp"
#include "values/little_endian.hpp"
#include "values/utf8.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kQuote = "\"";
constexpr std::string_view kNameEnd = "\":";
/// A 1 in each byte of a word.
constexpr std::uint64_t kEach = 0x0101'0101'0101'0101;

bool is_space(char c) {
  return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

void append_escaped(std::string& out, unsigned char c) {
  switch (c) {
    case '"':
      out += "\\\"";
      break;
    case '\\':
      out += "\\\\";
      break;
    case '\n':
      out += "\\n";
      break;
    case '\r':
      out += "\\r";
      break;
    case '\t':
      out += "\\t";
      break;
    default:
      out += "\\u";
      out += values::hex(c, 4);
  }
}

/// Whether none of the eight bytes at `text` has to be escaped.
bool are_plain(const char* text) {
  const auto bytes = little_endian::load<std::uint64_t>(text);
  // Subtracting sets the top bit of a byte that was below the limit, and of none if no byte was.
  const auto below = [](std::uint64_t word, std::uint64_t limit) { return (word - limit * kEach) & ~word; };
  const auto equal = [&](std::uint64_t value) { return below(bytes ^ (value * kEach), 1); };
  return ((below(bytes, 0x20) | equal('"') | equal('\\') | equal(0x7f)) & (0x80 * kEach)) == 0;
}

/// Whether it is ASCII and nothing in it has to be escaped, like most names, ids and keys.
bool is_plain_ascii(std::string_view text) {
  constexpr std::size_t kWord = sizeof(std::uint64_t);
  if (text.size() < kWord) {
    return std::ranges::all_of(text, [](unsigned char c) { return c >= 0x20 && c < 0x7f && c != '"' && c != '\\'; });
  }
  const auto is_plain_at = [text](std::size_t at) {
    return (little_endian::load<std::uint64_t>(&text[at]) & (0x80 * kEach)) == 0 && are_plain(&text[at]);
  };
  for (std::size_t at = 0; at + kWord < text.size(); at += kWord) {
    if (!is_plain_at(at)) { return false; }
  }
  return is_plain_at(text.size() - kWord);
}

/// Appends all parts at once. Each append of its own would cost more than copying a short part.
template <class... Parts>
void append_all(std::string& out, Parts... parts) {
  const std::size_t begin = out.size();
  const std::size_t end = begin + (parts.size() + ...);
  out.resize_and_overwrite(end, [&](char* text, std::size_t /*size*/) {
    char* at = text + begin;
    ((at = std::ranges::copy(parts, at).out), ...);
    return end;
  });
}

/// Appends well-formed text, escaped. DEL is escaped too, because terminals act on it.
void append_escaped_text(std::string& out, std::string_view text) {
  std::size_t plain = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    while (text.size() - i > sizeof(std::uint64_t) && are_plain(&text[i])) { i += sizeof(std::uint64_t); }
    const auto c = static_cast<unsigned char>(text[i]);
    if (c >= 0x20 && c != '"' && c != '\\' && c != 0x7f) { continue; }
    out.append(text, plain, i - plain);
    append_escaped(out, c);
    plain = i + 1;
  }
  out.append(text, plain, text.size() - plain);
}

std::uint32_t hex4(std::string_view digits) {
  std::uint32_t value = 0;
  const std::string_view four = digits.substr(0, 4);
  std::from_chars(four.begin(), four.end(), value, 16);
  return value;
}

/// Appends the character that the escape at the front of `text` stands for. Returns the escape's size.
std::size_t append_unescaped(std::string& out, std::string_view text) {
  switch (text[1]) {
    case 'b':
      out += '\b';
      return 2;
    case 'f':
      out += '\f';
      return 2;
    case 'n':
      out += '\n';
      return 2;
    case 'r':
      out += '\r';
      return 2;
    case 't':
      out += '\t';
      return 2;
    case 'u': {
      const std::uint32_t unit = hex4(text.substr(2));
      if (escaped_surrogate(text) != Surrogate::first || escaped_surrogate(text.substr(6)) != Surrogate::second) {
        values::append_utf8(out, unit);
        return 6;
      }
      values::append_utf8(out, 0x10000U + ((unit - 0xd800U) << 10U) + (hex4(text.substr(8)) - 0xdc00U));
      return 12;
    }
    default:
      out += text[1];
      return 2;
  }
}

/// The text that stands for itself between the quotes of a checked string.
std::string unescaped(std::string_view rest) {
  std::string text;
  text.reserve(rest.size());
  while (true) {
    const auto backslash = rest.find('\\');
    text.append(rest.substr(0, backslash));
    if (backslash == std::string_view::npos) { return text; }
    rest.remove_prefix(backslash);
    rest.remove_prefix(append_unescaped(text, rest));
  }
}

}  // namespace

void append_json_string(std::string& out, std::string_view text) {
  if (is_plain_ascii(text)) {
    append_all(out, kQuote, text, kQuote);
    return;
  }
  out += '"';
  if (values::is_utf8(text)) {
    append_escaped_text(out, text);
  } else {
    for (std::size_t i = 0; i < text.size(); ++i) {
      if (static_cast<unsigned char>(text[i]) < 0x80) {
        append_escaped_text(out, text.substr(i, 1));
      } else {
        out += "\xef\xbf\xbd";
      }
    }
  }
  out += '"';
}

void append_json_on_one_line(std::string& out, std::string_view json) {
  const auto begin = static_cast<std::ptrdiff_t>(out.size());
  out += json;
  // Most payloads have no line ends, and looking for one character is many times faster than looking for either.
  for (const char line_end : {'\n', '\r'}) {
    if (json.contains(line_end)) { out.erase(std::remove(out.begin() + begin, out.end(), line_end), out.end()); }
  }
}

JsonKind json_kind(std::string_view value) {
  const auto* const first = std::ranges::find_if_not(value, is_space);
  switch (first == value.end() ? 'n' : *first) {
    case '{':
      return JsonKind::object;
    case '[':
      return JsonKind::array;
    case '"':
      return JsonKind::string;
    case 't':
    case 'f':
      return JsonKind::boolean;
    case 'n':
      return JsonKind::null;
    default:
      return JsonKind::number;
  }
}

std::vector<JsonMember> json_members(std::string_view object) {
  const auto slices = values::json_members(object, kJsonListedMax).value();
  std::vector<JsonMember> members;
  members.reserve(slices.size());
  for (const auto& [name, value] : slices) { members.push_back({unescaped(name), value}); }
  if (members.size() == kJsonListedMax) { members.back() = {"(more than 65536 members)", "0"}; }
  return members;
}

std::optional<std::vector<JsonMember>> usual_members(std::string_view text, std::size_t depth_max) {
  const auto slices = usual_json_members(text, depth_max);
  if (!slices) { return std::nullopt; }
  std::vector<JsonMember> members;
  members.reserve(slices->size());
  for (const auto& [name, value] : *slices) { members.emplace_back(std::string(name), value); }
  return members;
}

std::vector<std::string_view> json_elements(std::string_view array) {
  return values::json_items(array, kJsonListedMax).value();
}

std::string json_unquoted(std::string_view string) {
  return unescaped(string.substr(1, string.size() - 2));
}

std::optional<std::uint64_t> json_unsigned(std::string_view value) {
  return parse_unsigned(value);
}

std::string_view JsonObject::before_name() {
  return std::exchange(first_, false) ? kQuote : ",\"";
}

JsonObject& JsonObject::text(std::string_view name, std::string_view value) {
  append_all(out_, before_name(), name, kNameEnd);
  append_json_string(out_, value);
  return *this;
}

JsonObject& JsonObject::text_or_null(std::string_view name, std::string_view value) {
  return value.empty() ? raw(name, "null") : text(name, value);
}

JsonObject& JsonObject::number(std::string_view name, std::uint64_t value) {
  std::array<char, 20> digits{};
  return raw(name, {digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr});
}

JsonObject& JsonObject::number_or_null(std::string_view name, std::optional<std::uint64_t> value) {
  return value ? number(name, *value) : raw(name, "null");
}

JsonObject& JsonObject::raw(std::string_view name, std::string_view json) {
  append_all(out_, before_name(), name, kNameEnd, json);
  return *this;
}

JsonObject& JsonObject::texts(std::string_view name, const std::vector<std::string>& values) {
  JsonArray elements = array(name);
  for (const std::string& value : values) { elements.text(value); }
  elements.end();
  return *this;
}

void add_last_member(std::string& text, std::string_view name, std::string_view json) {
  text.insert(text.rfind('}'), std::string(",\"").append(name).append("\":").append(json));
}

}  // namespace weir::broker::http
