// The marks of a stored event (values/event_marks.hpp) as readers see them. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <string_view>

#include "wire/event.hpp"

namespace weir::broker::http {

/// It points into the event.
struct ShownMarks {
  bool is_last = false;
  std::uint64_t ttl_ms = 0;        ///< 0 = none
  std::string_view batch_id = {};  ///< empty = the event is in no atomic batch
  std::uint32_t batch_index = 0;
  std::uint32_t batch_size = 0;

  /// Ignores a mark that is malformed, or of no concern to readers.
  void add(const wire::Header& mark);
};

}  // namespace weir::broker::http
