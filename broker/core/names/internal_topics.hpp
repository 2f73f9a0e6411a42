// The topics in which the broker keeps events for itself. They are stored, packed and erased like all others. Clients
// cannot name them, as no valid name begins with `$`, and no wildcard matches them. Values only: no thread rule.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace weir::broker {

/// Delayed events wait here, each in an envelope (docs/design/groups.md#delayed-events).
inline constexpr std::string_view kScheduleTopic = "$scheduled";
/// So do the record batches of Kafka's transactions (docs/design/kafka.md#transactions).
inline constexpr std::string_view kStagingTopic = "$staged";
inline constexpr std::array kEnvelopeTopics{kScheduleTopic, kStagingTopic};
/// With a group's name behind it: the dead letters that were replayed to it (docs/design/groups.md#replay).
inline constexpr std::string_view kReplayPrefix = "$replay/";

/// No topic. An expectation with this name is for the incarnation of the topic that the one before it names.
inline constexpr std::string_view kIncarnationName = "$incarnation";
/// No topic either. A write of copies names RemovedEvents::last_entry as it was before they were read.
inline constexpr std::string_view kLastRemovalName = "$removal";
/// No topic either. The client has named the partition of the next expectation, whose name does not show that if it is
/// 0.
inline constexpr std::string_view kPartitionName = "$partition";

/// Sorts behind all of their names, and before all others.
inline constexpr std::string_view kBehindInternal = "%";

[[nodiscard]] inline bool is_internal(std::string_view topic) {
  return topic.starts_with('$');
}

[[nodiscard]] inline bool has_envelopes(std::string_view topic) {
  return topic == kScheduleTopic || topic == kStagingTopic;
}

[[nodiscard]] inline std::string replay_topic(std::string_view group) {
  return std::string(kReplayPrefix).append(group);
}

/// The group to which this topic replays; nothing for other topics.
[[nodiscard]] inline std::optional<std::string_view> replayed_group(std::string_view topic) {
  if (!topic.starts_with(kReplayPrefix)) { return std::nullopt; }
  return topic.substr(kReplayPrefix.size());
}

}  // namespace weir::broker
