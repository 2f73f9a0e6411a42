// An event that owns its texts, in one allocation. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <string>

#include "wire/event.hpp"

namespace weir::broker {

class EventCopy {
 public:
  explicit EventCopy(const wire::EventView& event);

  /// It points into this object.
  [[nodiscard]] wire::EventView view() const;
  [[nodiscard]] std::size_t bytes() const { return texts_.size(); }

 private:
  std::string texts_;  ///< each behind its size: the fields, then the names and values of the headers
};

}  // namespace weir::broker
