// What a declaration would take of the replicated tables that have a limit. A dry run reports it, so that a client can
// add up many declarations before it makes the first. Runs on the core strand.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "wire/topic.hpp"

namespace weir::broker {

class Defaults;
class StateView;

struct CapacityUse {
  std::string of;  ///< names the limit, such as "tokens"
  std::size_t needs = 1;
  std::size_t used = 0;
  std::size_t limit = 0;
};
using CapacityUses = std::vector<CapacityUse>;

/// Of a topic or a pattern. `after`: the defaults with this change.
[[nodiscard]] CapacityUses topic_capacity(const StateView& state, const wire::TopicChange& asked,
                                          const Defaults& after);
[[nodiscard]] CapacityUses group_capacity(const StateView& state, const std::string& name);

}  // namespace weir::broker
