#include "broker/core/state/query/topic_condition.hpp"

#include <string>

#include "broker/core/state/query/omitted_settings.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

TopicVersion version_of(const StateView& state, std::string_view topic) {
  return {state.topics().partition_count(topic), state.topics().partition(topic).next_offset, state.incarnation(topic)};
}

std::optional<wire::Refused> check_condition(const wire::TopicChange& asked, const TopicVersion& found) {
  const auto refused = [&](wire::RefusalKind kind, const std::string& why) {
    const std::string detail = "topic '" + asked.topic + "' " + why + "; nothing was changed";
    return wire::Refused{.kind = kind, .event = 0, .offset = found.next, .detail = detail};
  };
  constexpr wire::RefusalKind kFailed = wire::RefusalKind::expectation_failed;
  const bool needs_topic = asked.action == wire::TopicAction::remove || asked.action == wire::TopicAction::change;
  // RFC 9110 §13.2.1: what would fail without its condition fails so with it.
  if (found.partitions == 0 && needs_topic) { return std::nullopt; }
  if (found.partitions == 0 && asked.must_exist) { return refused(kFailed, "does not exist"); }
  if (!asked.expected) { return std::nullopt; }
  if (found.partitions > 1) {
    return refused(wire::RefusalKind::conflict, "has several partitions, and a tag covers only one");
  }
  if (asked.expected->incarnation.value_or(found.incarnation) != found.incarnation) {
    return refused(kFailed, "is not the topic of this name that the tag belongs to");
  }
  if (asked.expected->next == found.next) { return std::nullopt; }
  return refused(kFailed, "has the next offset " + std::to_string(found.next.value) + ", not " +
                              std::to_string(asked.expected->next.value));
}

std::optional<wire::Refused> check_conditions(const wire::TopicChange& asked, const StateView& state) {
  auto refused = asked.is_of_pattern() ? std::nullopt : check_condition(asked, version_of(state, asked.topic));
  return refused ? refused : check_omissions(asked, state);
}

}  // namespace weir::broker
