#include "broker/core/state/apply/copy_rules.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/core/names/internal_topics.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Otherwise than by their own removal. A group takes its replayed letters along.
[[nodiscard]] bool may_lose_events(const DecodedEntry& entry) {
  const auto is_removal = [](const auto& asked) { return asked.action == decltype(asked.action)::remove; };
  return entry.retain() != nullptr || entry.pack() != nullptr ||
         (entry.topic() != nullptr && std::ranges::any_of(entry.topic()->changes, is_removal)) ||
         (entry.group() != nullptr && std::ranges::any_of(entry.group()->changes, is_removal));
}

}  // namespace

void track_copies(const EntryScope& scope, const DecodedEntry& entry) {
  if (scope.state.level() < wire::Level::selected_removals) { return; }
  Tables& tables = scope.tables;
  if (may_lose_events(entry)) { tables.removed_events.note_loss(); }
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

/// The removal of other events refuses nothing, or steady removals would starve all copies. A letter commits its event,
/// and a replayed one has the position of its letter as its id.
bool may_store_copies(const RemovedEvents& removed, const wire::PublishView& events, const wire::RequestView& request,
                      raft::Index read_after) {
  if (read_after == removed.last_entry()) { return true; }
  if (!removed.has_all_since(read_after)) { return false; }
  if (!request.commits.empty()) { return !removed.contains(request.commits.front().position); }
  for (std::uint32_t i = 0; i < request.event_count; ++i) {
    const std::string_view id = events.id(request.first_event + i);
    std::uint64_t position = 0;
    std::from_chars(id.data(), id.data() + id.size(), position);
    if (position == 0 || removed.contains(Position{position})) { return false; }
  }
  return true;
}

}  // namespace weir::broker
