// Topic names and patterns (docs/api.md). Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "values/input_error.hpp"

namespace weir::broker {

inline constexpr std::size_t kTopicBytesMax = 255;
inline constexpr std::size_t kTopicLevelsMax = 16;
inline constexpr std::size_t kTopicLevelBytesMax = 249;

/// Checks the grammar: 1-16 levels split by '/', at most 255 bytes. A level has 1 to 249 bytes of letters and digits of
/// any script and `._~-@:|=,`, and is not "." or "..". The error says which rule and what to do.
[[nodiscard]] std::expected<void, values::InputError> check_topic(std::string_view name);
/// Whether a valid name or pattern needs Level::wide_names: a level that is no wildcard is not [A-Za-z0-9._~-]{1,64}.
[[nodiscard]] bool is_wide(std::string_view name);

/// A topic, or a pattern. `*` and `+` stand for one level. `**` and `#` stand for the rest, which is one level or more,
/// and may only come last. What matches a topic matches all its partitions.
class Pattern {
 public:
  [[nodiscard]] static std::expected<Pattern, values::InputError> parse(std::string_view text);
  /// For a pattern from the log. It takes any character outside ASCII, so that all builds agree.
  [[nodiscard]] static std::expected<Pattern, values::InputError> parse_stored(std::string_view text);
  /// Names a topic of the broker's own (internal_topics.hpp).
  [[nodiscard]] static Pattern internal(std::string topic);
  /// Matches one partition and nothing else. Its text is values::partition_name.
  [[nodiscard]] static Pattern partition(std::string_view topic, std::uint32_t number);

  [[nodiscard]] bool matches(std::string_view topic) const;
  /// Requires a name with prefix(). No name between it and the result matches; empty = nothing is known.
  [[nodiscard]] std::string next_candidate(std::string_view name) const;
  /// Every topic that matches `other` matches this too.
  [[nodiscard]] bool covers(const Pattern& other) const;
  /// Some topic matches both.
  [[nodiscard]] bool overlaps(const Pattern& other) const;
  /// It has no wildcard, so it names one topic.
  [[nodiscard]] bool is_topic() const { return is_topic_; }
  [[nodiscard]] bool is_partition() const { return is_partition_; }
  [[nodiscard]] const std::string& text() const { return text_; }
  /// They point into text(). A million subscriptions each have a pattern, so it keeps no list.
  [[nodiscard]] std::vector<std::string_view> levels() const;
  [[nodiscard]] static bool is_any(std::string_view level) { return level == "*" || level == "+"; }
  [[nodiscard]] static bool is_rest(std::string_view level) { return level == "**" || level == "#"; }
  /// What all matching topics begin with.
  [[nodiscard]] std::string_view prefix() const { return std::string_view(text_).substr(0, prefix_size_); }

 private:
  Pattern() = default;
  std::string text_;
  std::size_t prefix_size_ = 0;
  bool is_topic_ = false;
  bool is_partition_ = false;
};

}  // namespace weir::broker
