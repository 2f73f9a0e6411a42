#include "values/json_slices.hpp"

#include <cstddef>

namespace weir::values {
namespace {

/// Reads a text from front to back. Every `take_` returns nothing if what it looks for does not come next.
///
/// simdjson would need a copy of every body: its on-demand parser reads up to 64 bytes behind a text. Its first stage,
/// which only lists where values begin and end, reads no further, but is not part of its public interface. `weir_micro
/// --benchmark_filter=find_members` compares all three: for an event of 100 bytes, this one takes 154 ns and simdjson
/// 202 ns without the copy; for 100 KiB, 129 and 99 µs.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : rest_(text) {}

  bool take(char wanted) {
    skip_space();
    if (rest_.empty() || rest_.front() != wanted) { return false; }
    rest_.remove_prefix(1);
    return true;
  }

  bool at_end() {
    skip_space();
    return rest_.empty();
  }

  /// A string with its quotes.
  std::optional<std::string_view> take_string() {
    skip_space();
    const auto end = string_end(0);
    if (rest_.empty() || rest_.front() != '"' || end == std::string_view::npos) { return std::nullopt; }
    return cut(end);
  }

  std::optional<std::string_view> take_value() {
    skip_space();
    std::size_t depth = 0;
    for (std::size_t i = 0; i < rest_.size(); ++i) {
      const char c = rest_[i];
      if (c == '"') {
        i = string_end(i);
        if (i == std::string_view::npos) { return std::nullopt; }
        if (depth == 0) { return cut(i); }
        --i;
      } else if (c == '{' || c == '[') {
        ++depth;
      } else if (depth == 0 && (c == ',' || c == '}' || c == ']' || is_space(c))) {
        return i == 0 ? std::nullopt : std::optional(cut(i));
      } else if (c == '}' || c == ']') {
        if (--depth == 0) { return cut(i + 1); }
      }
    }
    return depth == 0 && !rest_.empty() ? std::optional(cut(rest_.size())) : std::nullopt;
  }

 private:
  static bool is_space(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

  void skip_space() {
    while (!rest_.empty() && is_space(rest_.front())) { rest_.remove_prefix(1); }
  }

  /// The place just behind the string whose opening quote is at `from`. A quote behind an odd number of backslashes
  /// belongs to the string.
  [[nodiscard]] std::size_t string_end(std::size_t from) const {
    std::size_t quote = rest_.find('"', from + 1);
    while (quote != std::string_view::npos) {
      std::size_t backslashes = 0;
      while (quote - backslashes > from + 1 && rest_[quote - backslashes - 1] == '\\') { ++backslashes; }
      if (backslashes % 2 == 0) { return quote + 1; }
      quote = rest_.find('"', quote + 1);
    }
    return std::string_view::npos;
  }

  std::string_view cut(std::size_t size) {
    const auto piece = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return piece;
  }

  std::string_view rest_;
};

}  // namespace

std::optional<JsonMembers> json_members(std::string_view text, std::size_t count_max) {
  Scanner scanner(text);
  constexpr std::size_t kMembersUsual = 8;
  JsonMembers members;
  members.reserve(kMembersUsual);
  if (!scanner.take('{')) { return std::nullopt; }
  if (scanner.take('}')) { return scanner.at_end() ? std::optional(members) : std::nullopt; }
  do {
    const auto name = scanner.take_string();
    if (!name || !scanner.take(':')) { return std::nullopt; }
    const auto value = scanner.take_value();
    if (!value) { return std::nullopt; }
    members.emplace_back(name->substr(1, name->size() - 2), *value);
    if (members.size() == count_max) { return members; }
  } while (scanner.take(','));
  if (!scanner.take('}') || !scanner.at_end()) { return std::nullopt; }
  return members;
}

std::optional<std::vector<std::string_view>> json_items(std::string_view text, std::size_t count_max) {
  Scanner scanner(text);
  std::vector<std::string_view> items;
  if (!scanner.take('[')) { return std::nullopt; }
  if (scanner.take(']')) { return scanner.at_end() ? std::optional(items) : std::nullopt; }
  do {
    const auto value = scanner.take_value();
    if (!value) { return std::nullopt; }
    items.push_back(*value);
    if (items.size() == count_max) { return items; }
  } while (scanner.take(','));
  if (!scanner.take(']') || !scanner.at_end()) { return std::nullopt; }
  return items;
}

}  // namespace weir::values
