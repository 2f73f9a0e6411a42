// Selects events by key and by headers (docs/api/reading.md#filters). Pure: no thread rule.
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

/// An event must have one of the keys, if there are any, and one of the values of each header.
struct EventFilter {
  using Values = std::set<std::string, std::less<>>;
  /// By name, which is in lower case and not empty. Each has a value.
  using Headers = std::map<std::string, Values, std::less<>>;

  Values keys = {};
  Headers headers = {};

  [[nodiscard]] bool matches(const ReadEvent& event) const;
  [[nodiscard]] bool matches_headers(const ReadEvent& event) const;
  /// Nothing unless it has exactly one key and no header.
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
