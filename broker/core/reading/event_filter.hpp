// Selects events by key, headers and source (docs/api/reading.md#filters). Pure: no thread rule.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/core/ports/reading.hpp"

namespace weir::broker {

/// An event must have one of the keys and one of the sources, if there are any, and one of the values of each header.
struct EventFilter {
  using Values = std::set<std::string, std::less<>>;
  /// By name, which is in lower case and not empty. Each has a value.
  using Headers = std::map<std::string, Values, std::less<>>;

  Values keys = {};
  Headers headers = {};
  Values sources = {};

  [[nodiscard]] bool is_empty() const { return keys.empty() && headers.empty() && sources.empty(); }
  [[nodiscard]] bool matches(const ReadEvent& event) const;
  /// Each checks one of the three conditions.
  [[nodiscard]] bool matches_key(std::string_view key) const { return keys.empty() || keys.contains(key); }
  [[nodiscard]] bool matches_source(std::string_view source) const {
    return sources.empty() || sources.contains(source);
  }
  [[nodiscard]] bool matches_headers(const ReadEvent& event) const;
  /// Nothing unless it has exactly one key, and no other term.
  [[nodiscard]] std::optional<std::string> single_key() const;
  /// About how much memory it takes, with its rows in a FilterIndex.
  [[nodiscard]] std::size_t bytes() const;

  friend std::strong_ordering operator<=>(const EventFilter&, const EventFilter&) = default;
};

/// The value that filters compare: that of the last header with this name, which is in lower case. Kafka's producers
/// may also use upper case, which counts if no header has the exact name. Nothing if there is none, or its value is
/// null.
[[nodiscard]] std::optional<std::string_view> header_value(const ReadEvent& event, std::string_view name);

/// Calls `take` with the name, in lower case, and the value of each header. Among them is whatever header_value()
/// finds.
void for_each_header(const ReadEvent& event, const std::function<void(std::string_view, std::string_view)>& take);

}  // namespace weir::broker
