// Which events a read or a subscription returns. The broker filters.
// Pure: no thread rule.
#pragma once

#include <string>
#include <vector>

#include "clients/cpp/error.hpp"
#include "clients/cpp/event.hpp"

namespace weir::client {

/// An event passes if it has one of the keys, one of the sources, and one of the values of each header that is named.
/// No keys: any key; likewise for sources.
struct EventFilter {
  std::vector<std::string> keys = {};  ///< an empty one stands for the events without a key
  Headers headers = {};                ///< repeat a name for each of its values
  std::vector<std::string> sources = {};

  [[nodiscard]] bool is_empty() const { return keys.empty() && headers.empty() && sources.empty(); }
};

/// Appends the filter's parameters to a URL.
[[nodiscard]] Result<void> add_filter_parameters(std::string& target, const EventFilter& filter);
/// Returns the filter's members of a `sub` frame, each after a comma.
[[nodiscard]] Result<std::string> filter_members(const EventFilter& filter);

}  // namespace weir::client
