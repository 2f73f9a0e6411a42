#include "broker/core/names/topic.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/names/script.hpp"
#include "values/partition_name.hpp"
#include "values/utf8.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] std::vector<std::string_view> split_levels(std::string_view text) {
  std::vector<std::string_view> levels;
  while (true) {
    const std::size_t slash = text.find('/');
    levels.push_back(text.substr(0, slash));
    if (slash == std::string_view::npos) { return levels; }
    text.remove_prefix(slash + 1);
  }
}

constexpr std::size_t kNarrowLevelBytesMax = 64;

[[nodiscard]] bool is_narrow_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
         c == '~' || c == '-';
}

[[nodiscard]] bool is_ascii(char c) {
  return static_cast<unsigned char>(c) < 0x80;
}

[[nodiscard]] bool is_level_byte(char c) {
  return is_narrow_character(c) || std::string_view("@:|=,").contains(c) || !is_ascii(c);
}

constexpr std::string_view kOtherCharacter = "has a character other than letters, digits and . _ ~ - @ : | = ,";

/// Checks the characters outside ASCII.
[[nodiscard]] std::expected<void, std::string> check_scripts(std::string_view text) {
  while (!text.empty()) {
    const std::size_t size = is_ascii(text.front()) ? 1 : values::character_size(text);
    if (size == 0) { return std::unexpected("is not UTF-8"); }
    if (size > 1 && !is_of_a_script(text.substr(0, size))) { return std::unexpected(std::string(kOtherCharacter)); }
    text.remove_prefix(size);
  }
  return {};
}

[[nodiscard]] std::expected<void, std::string> check_level(std::string_view level) {
  if (level.empty()) {
    return std::unexpected("has an empty level; levels are split by single slashes, with none at either end");
  }
  if (level.size() > kTopicLevelBytesMax) { return std::unexpected("has a level above 249 bytes"); }
  if (level == "." || level == "..") { return std::unexpected("has a level '.' or '..'"); }
  if (!std::ranges::all_of(level, is_level_byte)) { return std::unexpected(std::string(kOtherCharacter)); }
  return {};
}

[[nodiscard]] std::expected<void, values::InputError> check_size(std::string_view text, std::size_t level_count) {
  if (text.empty()) { return std::unexpected("is empty"); }
  if (text.size() > kTopicBytesMax) { return std::unexpected(values::over_limit("is longer than 255 bytes")); }
  if (level_count > kTopicLevelsMax) { return std::unexpected("has more than 16 levels"); }
  return {};
}

}  // namespace

std::expected<void, values::InputError> check_topic(std::string_view name) {
  const auto level_count = static_cast<std::size_t>(std::ranges::count(name, '/')) + 1;
  if (auto sized = check_size(name, level_count); !sized) { return std::unexpected("the topic " + sized.error()); }
  if (name == "$sys" || name.starts_with("$sys/")) {
    return std::unexpected("topics below $sys/ belong to the broker");
  }
  if (auto checked = check_scripts(name); !checked) { return std::unexpected("the topic " + checked.error()); }
  while (true) {
    const auto slash = name.find('/');
    if (auto checked = check_level(name.substr(0, slash)); !checked) {
      return std::unexpected("the topic " + checked.error());
    }
    if (slash == std::string_view::npos) { return {}; }
    name.remove_prefix(slash + 1);
  }
}

bool is_wide(std::string_view name) {
  std::size_t level_bytes = 0;
  for (const char c : name) {
    level_bytes = c == '/' ? 0 : level_bytes + 1;
    if (level_bytes > kNarrowLevelBytesMax || (is_level_byte(c) && !is_narrow_character(c))) { return true; }
  }
  return false;
}

std::expected<Pattern, values::InputError> Pattern::parse(std::string_view text) {
  if (auto checked = check_scripts(text); !checked) { return std::unexpected("the pattern " + checked.error()); }
  return parse_stored(text);
}

std::expected<Pattern, values::InputError> Pattern::parse_stored(std::string_view text) {
  const auto levels = split_levels(text);
  if (auto sized = check_size(text, levels.size()); !sized) { return std::unexpected("the pattern " + sized.error()); }
  Pattern pattern;
  pattern.text_ = text;
  pattern.is_topic_ = true;
  for (std::size_t i = 0; i < levels.size(); ++i) {
    const auto level = levels[i];
    if (is_rest(level)) {
      if (i + 1 != levels.size()) {
        return std::unexpected("the pattern has '" + std::string(level) + "' before its last level");
      }
      pattern.is_topic_ = false;
    } else if (is_any(level)) {
      pattern.is_topic_ = false;
    } else if (auto checked = check_level(level); !checked && !(i == 0 && level == "$sys")) {
      return std::unexpected("the pattern " + checked.error() +
                             "; wildcards are '*' for one level and '**' for the rest");
    }
    if (pattern.is_topic_) { pattern.prefix_size_ += level.size() + (i + 1 < levels.size() ? 1 : 0); }
  }
  return pattern;
}

Pattern Pattern::internal(std::string topic) {
  Pattern pattern;
  pattern.prefix_size_ = topic.size();
  pattern.is_topic_ = true;
  pattern.text_ = std::move(topic);
  return pattern;
}

Pattern Pattern::partition(std::string_view topic, std::uint32_t number) {
  Pattern pattern = internal(values::partition_name(topic, number));
  pattern.is_partition_ = true;
  return pattern;
}

std::vector<std::string_view> Pattern::levels() const {
  return split_levels(text_);
}

bool Pattern::covers(const Pattern& other) const {
  const auto own = levels();
  const auto theirs = other.levels();
  for (std::size_t i = 0; i < own.size(); ++i) {
    if (i == theirs.size()) { return false; }
    if (is_rest(own[i])) { return true; }
    if (is_rest(theirs[i]) || (!is_any(own[i]) && theirs[i] != own[i])) { return false; }
  }
  return own.size() == theirs.size();
}

bool Pattern::overlaps(const Pattern& other) const {
  if (other.is_topic_) { return matches(other.text_); }
  const auto own = levels();
  const auto theirs = other.levels();
  for (std::size_t i = 0; i < std::min(own.size(), theirs.size()); ++i) {
    if (is_rest(own[i]) || is_rest(theirs[i])) { return true; }
    if (!is_any(own[i]) && !is_any(theirs[i]) && theirs[i] != own[i]) { return false; }
  }
  return own.size() == theirs.size();
}

std::string Pattern::next_candidate(std::string_view name) const {
  const std::string_view topic = values::whole_topic(name);
  std::size_t in_topic = prefix_size_;
  for (std::size_t in_own = prefix_size_; !is_topic_ && in_own < text_.size() && in_topic < topic.size();) {
    const std::string_view own = std::string_view(text_).substr(in_own, text_.find('/', in_own) - in_own);
    const std::string_view level = topic.substr(in_topic, topic.find('/', in_topic) - in_topic);
    if (is_rest(own)) { break; }
    if (level != own && !is_any(own)) {
      std::string candidate = std::string(topic.substr(0, in_topic)).append(own);
      if (name < candidate) { return candidate; }
      // Some characters sort before the slash, and the slash just before '0'.
      candidate += '/';
      return name < candidate ? candidate : std::string(topic.substr(0, in_topic - 1)) + '0';
    }
    in_own += own.size() + 1;
    in_topic += level.size() + 1;
  }
  return {};
}

bool Pattern::matches(std::string_view topic) const {
  if (!is_partition_) { topic = values::whole_topic(topic); }
  if (is_topic_) { return topic == text_; }
  if ((is_internal(topic) && prefix_size_ == 0) || !topic.starts_with(prefix())) { return false; }
  const auto take_level = [](std::string_view text, std::size_t& begin) {
    const std::string_view level = text.substr(begin, text.find('/', begin) - begin);
    begin += level.size() + 1;
    return level;
  };
  std::size_t in_topic = prefix_size_;
  for (std::size_t in_own = prefix_size_; in_own <= text_.size();) {
    if (in_topic > topic.size()) { return false; }
    const std::string_view own = take_level(text_, in_own);
    if (is_rest(own)) { return true; }
    if (take_level(topic, in_topic) != own && !is_any(own)) { return false; }
  }
  return in_topic > topic.size();
}

}  // namespace weir::broker
