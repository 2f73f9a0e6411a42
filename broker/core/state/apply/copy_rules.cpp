#include "broker/core/state/apply/copy_rules.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include "broker/core/names/internal_topics.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

void track_copies(const EntryScope& scope, const DecodedEntry& entry) {
  if (scope.state.level() < wire::Level::selected_removals) { return; }
  Tables& tables = scope.tables;
  if (entry.group() == nullptr) { return; }
  for (const wire::GroupChange& asked : entry.group()->changes) {
    const bool may_leave_topic = asked.action == wire::GroupAction::remove || asked.dead_letters.has_value();
    const Group* const group = may_leave_topic ? tables.groups.find(asked.group) : nullptr;
    if (group != nullptr && tables.topics.find_live(group->dead_letters.topic)) {
      tables.letter_topics.put(group->dead_letters.topic, {});
    }
  }
}

/// A letter that was in flight when its group changed may be the first in its topic.
void track_copies(const EntryScope& scope, const wire::PublishView& events, const wire::RequestView& request) {
  const auto is_of_copy = [](const wire::Expectation& expected) { return expected.topic == kLastRemovalName; };
  if (scope.state.level() >= wire::Level::selected_removals && !request.commits.empty() && request.event_count > 0 &&
      std::ranges::any_of(request.expectations, is_of_copy)) {
    scope.tables.letter_topics.put(std::string(values::whole_topic(events.topic(request.first_event))), {});
  }
}

}  // namespace weir::broker
