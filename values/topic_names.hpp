// What brokers and clients both know of the names of topics. Pure: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace weir::values {

/// Turns Kafka's `orders.new` into weir's `orders/new`, or back. Empty if Kafka would not allow the name.
[[nodiscard]] inline std::optional<std::string> respelt_for_kafka(std::string_view name, char separator,
                                                                  char other_separator) {
  constexpr std::size_t kKafkaTopicBytesMax = 249;
  const auto is_allowed = [separator](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
           c == separator;
  };
  if (name.size() > kKafkaTopicBytesMax || !std::ranges::all_of(name, is_allowed)) { return std::nullopt; }
  std::string other(name);
  std::ranges::replace(other, separator, other_separator);
  return other;
}

/// Whether `wide` matches every topic that `narrow` does.
[[nodiscard]] inline bool pattern_covers(std::string_view wide, std::string_view narrow) {
  const auto take_level = [](std::string_view& rest) {
    const std::string_view level = rest.substr(0, rest.find('/'));
    rest.remove_prefix(std::min(level.size() + 1, rest.size()));
    return level;
  };
  while (!wide.empty() && !narrow.empty()) {
    const std::string_view own = take_level(wide);
    const std::string_view other = take_level(narrow);
    if (own == "**" || own == "#") { return true; }
    if (other == "**" || other == "#" || (own != other && own != "*" && own != "+")) { return false; }
  }
  return wide.empty() && narrow.empty();
}

}  // namespace weir::values
