// Whether the If-Match of a change of a topic holds. Apply decides by it, and a dry run foresees that.
// Pure: no thread rule. Deterministic.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "wire/outcome.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

class StateView;

struct TopicVersion {
  std::uint32_t partitions = 0;  ///< 0 = the topic does not exist
  Offset next;                   ///< of the first partition
  raft::Index incarnation;       ///< StateView::incarnation
};

[[nodiscard]] TopicVersion version_of(const StateView& state, std::string_view topic);
[[nodiscard]] std::optional<wire::Refused> check_condition(const wire::TopicChange& asked, const TopicVersion& found);
/// That, and check_omissions().
[[nodiscard]] std::optional<wire::Refused> check_conditions(const wire::TopicChange& asked, const StateView& state);

}  // namespace weir::broker
