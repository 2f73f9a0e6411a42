#include "values/text_file.hpp"

#include <algorithm>
#include <array>

#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::values {
namespace {

constexpr std::string_view kMark = "\xef\xbb\xbf";

std::unexpected<std::string> not_utf8(std::size_t at) {
  return std::unexpected("byte " + std::to_string(at) +
                         " is not UTF-8 text; save it as UTF-8, or convert it, as in: iconv -f UTF-16 -t UTF-8");
}

}  // namespace

std::size_t mark_size(std::string_view bytes) {
  return bytes.starts_with(kMark) ? kMark.size() : 0;
}

std::expected<std::string_view, std::string> as_utf8(std::string_view bytes) {
  const std::size_t good = std::min(utf8_prefix(bytes), bytes.find('\0'));
  if (good < bytes.size()) { return not_utf8(good); }
  return bytes.substr(mark_size(bytes));
}

std::expected<std::string_view, std::string> as_secret(std::string_view bytes) {
  const auto text = as_utf8(bytes);
  return text ? trim_checked(*text) : text;
}

std::expected<void, std::string> check_lines(std::string_view bytes) {
  const std::string_view first = bytes.substr(0, 2);
  if (first == "\xff\xfe" || first == "\xfe\xff") { return not_utf8(0); }
  if (first.contains('\0')) { return not_utf8(first.find('\0')); }
  return {};
}

bool is_json_lines(std::string_view media_type) {
  constexpr std::array<std::string_view, 6> kNames = {"ndjson",     "jsonl",  "jsonlines",
                                                      "json-lines", "ldjson", "json-stream"};
  const auto slash = media_type.find('/');
  const std::string_view kind = media_type.substr(0, slash);
  if (slash == std::string_view::npos || (kind != "application" && kind != "text")) { return false; }
  std::string_view name = media_type.substr(slash + 1);
  if (name.starts_with("x-")) { name.remove_prefix(2); }
  return std::ranges::find(kNames, name) != kNames.end();
}

}  // namespace weir::values
