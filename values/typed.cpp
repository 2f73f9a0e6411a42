#include "values/typed.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/replace.hpp>

namespace weir::values {
namespace {

struct Invisible {
  std::string_view bytes;
  std::string_view name;
};
constexpr auto kInvisibles = std::to_array<Invisible>({{"\v", "<U+000B>"},
                                                       {"\f", "<U+000C>"},
                                                       {"\xc2\xa0", "<U+00A0>"},
                                                       {"\xe2\x80\x8b", "<U+200B>"},
                                                       {"\xe2\x80\xaf", "<U+202F>"},
                                                       {"\xef\xbb\xbf", "<U+FEFF>"}});

/// Values are a word or two. Anything longer would hide the message.
constexpr std::size_t kShownBytesMax = 80;

}  // namespace

std::expected<std::string_view, std::string> trim_checked(std::string_view text) {
  text = trim(text);
  for (const auto& [bytes, name] : kInvisibles) {
    if (!text.starts_with(bytes) && !text.ends_with(bytes)) { continue; }
    return std::unexpected("it begins or ends with the invisible character " + std::string(name) + "; remove that");
  }
  if ((text.starts_with('"') || text.starts_with('\'')) && text.find(text.front(), 1) == text.size() - 1) {
    return std::unexpected("it has quotes around it; remove them");
  }
  return text;
}

bool has_invisible(std::string_view text) {
  return std::ranges::any_of(kInvisibles, [text](const Invisible& each) { return text.contains(each.bytes); });
}

std::string quoted(std::string_view text) {
  std::size_t end = std::min(text.size(), kShownBytesMax);
  while (end > 0 && end < text.size() && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U) { --end; }
  std::string shown(text.substr(0, end));
  for (const auto& [bytes, name] : kInvisibles) { boost::algorithm::replace_all(shown, bytes, name); }
  return "'" + shown + (end < text.size() ? "...'" : "'");
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> items;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(",; \t\r\n"), text.size());
    if (end > 0) { items.emplace_back(text.substr(0, end)); }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return items;
}

std::string lower(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    if (c >= 'A' && c <= 'Z') { c = static_cast<char>(c - 'A' + 'a'); }
  }
  return out;
}

std::string word(std::string_view text) {
  std::string out = lower(trim(text));
  std::ranges::replace(out, '_', '-');
  return out;
}

std::expected<bool, std::string> parse_bool(std::string_view text) {
  constexpr std::array<std::string_view, 4> kYes{"true", "yes", "on", "1"};
  constexpr std::array<std::string_view, 4> kNo{"false", "no", "off", "0"};
  const std::string said = word(text);
  if (std::ranges::find(kYes, said) != kYes.end()) { return true; }
  if (std::ranges::find(kNo, said) != kNo.end()) { return false; }
  return std::unexpected("true or false, not " + quoted(text));
}

bool is_off(std::string_view text) {
  const std::string said = word(text);
  return said == "off" || said == "false";
}

}  // namespace weir::values
