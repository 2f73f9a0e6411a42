// How much of an event's headers counts against a quota (docs/api/topics.md#quotas). Pure: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "values/event_marks.hpp"
#include "values/stored_header.hpp"

namespace weir::values {

class HeaderSize {
 public:
  /// Enough for a trace context, the attributes of a CloudEvent, and what a mirror or a dead letter adds.
  static constexpr std::size_t kFreeBytes = 1024;

  /// Takes a header as it is stored. Marks and a record's timestamp are no headers to users.
  void add(std::string_view name, std::string_view value) {
    if (!is_mark(name) && name != kCreatedHeader) { bytes_ += name.size() + value.size(); }
  }
  [[nodiscard]] std::size_t counted() const { return bytes_ - std::min(bytes_, kFreeBytes); }

 private:
  std::size_t bytes_ = 0;
};

}  // namespace weir::values
