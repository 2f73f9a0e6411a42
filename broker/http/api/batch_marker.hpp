// Marks the events of an atomic batch, so that readers see where it ends (docs/api/publishing.md). No thread rule.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "wire/event.hpp"

namespace weir::broker::http {

class BatchMarker {
 public:
  /// Marks nothing.
  BatchMarker() = default;
  /// `events`: the checked JSON of each. Those with a delay appear later, so they do not count.
  explicit BatchMarker(std::span<const std::string_view> events);

  /// For each event without a delay, in order. The mark points into this object until the next call.
  void mark(wire::EventView& event);

 private:
  std::size_t count_ = 0;
  std::size_t next_ = 0;
  std::string text_;  ///< begins with the id; empty if nothing is marked
};

}  // namespace weir::broker::http
