// How much of an event's headers counts against a quota (docs/api/topics.md#quotas). Pure: no thread rule.
#pragma once

#include <cstddef>
#include <string_view>

#include "values/event_marks.hpp"
#include "values/stored_header.hpp"

namespace weir::values {

class HeaderSize {
 public:
  /// Takes a header as it is stored. Marks and a record's timestamp are no headers to users.
  void add(std::string_view name, std::string_view value) {
    if (!is_mark(name) && name != kCreatedHeader) { bytes_ += name.size() + value.size(); }
  }
  [[nodiscard]] std::size_t counted() const { return bytes_; }

 private:
  std::size_t bytes_ = 0;
};

}  // namespace weir::values
