#include "broker/core/state/query/group_start.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "broker/core/state/query/loss_search.hpp"

namespace weir::broker {
namespace {

/// What the matching topics have lost. Apply depends on the result, so the search is finished in one go. It looks at
/// the topics that the patterns may name, or at those that lost events later than any matching one, whichever are
/// fewer.
[[nodiscard]] wire::KnownLosses losses_so_far(const wire::GroupChange& asked, const StateView& state) {
  const Group* known = state.groups().find(asked.group);
  const wire::DeadLetters unchanged = known == nullptr ? wire::DeadLetters{} : known->dead_letters;
  const auto& patterns = asked.patterns.empty() && known != nullptr ? known->patterns : asked.patterns;
  const Selector selector = group_selector(asked.group, patterns, asked.dead_letters.value_or(unchanged).topic);
  std::size_t looks = kAllLooks;
  const Position to = LossSearch(state, selector, {}).go_on(looks).value_or(Position{});
  return {.to = to, .as_of = state.dates_losses() && to != Position{} ? state.topics().last_loss() : raft::Index{}};
}

/// The position before the first event at or after the time. Members free the memory of removed and packed events at
/// their own pace, so it must not matter which ones are still there. In the first release it did.
[[nodiscard]] Position before_time(const wire::GroupChange& asked, const StateView& state) {
  const Position removed = state.level() >= wire::Level::deliveries ? state.removed_to() : Position{};
  if (state.level() >= wire::Level::packs && asked.to != Position{}) {
    return std::max(removed, std::min(asked.to.prev(), state.last_position()));
  }
  // The events were stored and cut while this change was on its way. The group begins too early rather than too late.
  if (const PackRow* pack = state.packs().first_at(asked.time_ms)) { return std::max(removed, pack->after); }
  return std::max({removed, state.packs().last_position(), state.events().first_at(asked.time_ms).prev()});
}

}  // namespace

std::expected<std::optional<Groups::Start>, wire::Refused> start_of(const wire::GroupChange& asked,
                                                                    const StateView& state) {
  const Group* known = state.groups().find(asked.group);
  if (known != nullptr && asked.start_if_new) { return std::nullopt; }
  const Position last = state.last_position();
  switch (asked.start) {
    case wire::GroupStart::keep:
      if (known != nullptr) { return std::nullopt; }
      return Groups::Start{.committed = {}, .known_losses = losses_so_far(asked, state)};
    case wire::GroupStart::earliest:
      return Groups::Start{.committed = {}, .known_losses = losses_so_far(asked, state)};
    case wire::GroupStart::latest:
      return Groups::Start{.committed = last, .known_losses = {.to = last}};
    case wire::GroupStart::time:
      return Groups::Start{.committed = before_time(asked, state), .known_losses = losses_so_far(asked, state)};
    case wire::GroupStart::position:
      break;
  }
  if (asked.to > last) {
    return std::unexpected(
        wire::Refused{.kind = wire::RefusalKind::malformed,
                      .event = 0,
                      .offset = {},
                      .detail = "the cursor lies beyond the end of the log, position " + std::to_string(last.value)});
  }
  const wire::KnownLosses told = state.dates_losses() ? asked.known_losses : wire::KnownLosses{};
  if (told.to > last || told.as_of > state.topics().last_loss()) {
    return std::unexpected(
        wire::refusal(wire::RefusalKind::malformed, "the cursor names removals that this log lacks"));
  }
  return Groups::Start{.committed = asked.to, .known_losses = told};
}

std::optional<wire::Refused> check_added_topics(const wire::GroupChange& asked, const StateView& state) {
  const Group* const known = state.groups().find(asked.group);
  if (known == nullptr || asked.planned_for == 0) { return std::nullopt; }
  wire::Refused outdated =
      wire::refusal(wire::RefusalKind::moved_on, "group '" + asked.group + "' has moved on meanwhile; try again");
  if (!known->fits_plan(asked)) { return outdated; }
  const Position after = std::max(asked.clear_to, state.removed_to());
  if (known->frontier <= after) { return std::nullopt; }
  // Only the rows that are neither packed nor removed are the same on all members.
  if (after < state.packs().last_position()) { return outdated; }
  const Selector before = group_selector(asked.group, known->patterns, {});
  const Selector now =
      group_selector(asked.group, asked.patterns, asked.dead_letters.value_or(known->dead_letters).topic);
  const EventIndex& events = state.events();
  for (std::size_t row = events.row_at(after.next()); events.first_position(row) <= known->frontier; ++row) {
    for (std::size_t number = 0; number < events.part_count(row); ++number) {
      const TopicPart part = events.part_of(row, number);
      const Topic topic = state.topics()[part.topic];
      const bool is_retained = !topic.removed && part.first_offset + part.count > topic.first_offset;
      if (is_retained && now.matches(topic.name) && !before.matches(topic.name)) { return outdated; }
    }
  }
  return std::nullopt;
}

void settle_start(wire::GroupChange& asked, const StateView& state) {
  if (asked.start != wire::GroupStart::time || asked.to != Position{}) { return; }
  const Position first = std::max(state.events().first_at(asked.time_ms), state.built().last_position().next());
  if (first <= state.last_position()) { asked.to = first; }
}

}  // namespace weir::broker
