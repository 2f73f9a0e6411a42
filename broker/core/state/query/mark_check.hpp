// Whether the new events of one request may be stored, as far as their marks and closed topics decide that
// (docs/design/state.md#marks). Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>

#include "broker/core/state/tables/tables.hpp"

namespace weir::broker {

class MarkCheck {
 public:
  /// Call this for each event that is no duplicate, in order. The refusal does not name the event.
  [[nodiscard]] std::optional<wire::Refused> check(const Tables& tables, const wire::PublishView& events,
                                                   std::uint32_t ordinal);

 private:
  std::set<std::string_view> closing_;  ///< by earlier events of the request
  std::string_view open_;               ///< the last topic that was found to be open
  std::uint64_t timer_bytes_ = 0;
};

}  // namespace weir::broker
