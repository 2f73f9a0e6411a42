#include "values/percent.hpp"

#include <boost/algorithm/hex.hpp>
#include <charconv>
#include <iterator>

namespace weir::values {

void append_percent_encoded(std::string& out, char byte) {
  out += '%';
  boost::algorithm::hex(&byte, &byte + 1, std::back_inserter(out));
}

std::string percent_encoded(std::string_view text, std::string_view also_kept) {
  std::string encoded;
  for (const char c : text) {
    const bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (is_alphanumeric || c == '-' || c == '.' || c == '_' || c == '~' || also_kept.contains(c)) {
      encoded += c;
    } else {
      append_percent_encoded(encoded, c);
    }
  }
  return encoded;
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string decoded;
  decoded.reserve(text.size());
  while (true) {
    const auto percent = text.find('%');
    decoded += text.substr(0, percent);
    if (percent == std::string_view::npos) { return decoded; }
    text.remove_prefix(percent);
    unsigned char byte = 0;
    if (text.size() < 3 || std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr != text.data() + 3) {
      return std::nullopt;
    }
    decoded += static_cast<char>(byte);
    text.remove_prefix(3);
  }
}

}  // namespace weir::values
