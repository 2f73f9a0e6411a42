// A topic as responses show it (docs/api/topics.md). Runs on the net thread that it is given.
#pragma once

#include <cstdint>
#include <string>

#include "broker/service/thread/net_thread.hpp"

namespace weir::broker::http {

/// A list of topics leaves out the offsets of their partitions.
enum class TopicDetail : std::uint8_t { row = 1, whole = 2 };

[[nodiscard]] std::string topic_json(const TopicInfo& topic, const NetThread& thread, TopicDetail detail);
/// With settings for senders that the thread may not know yet.
[[nodiscard]] std::string topic_json(const TopicInfo& topic, const wire::SenderSettings& senders,
                                     const NetThread& thread, TopicDetail detail);
/// The `settings` of a topic.
[[nodiscard]] std::string own_settings_json(const TopicInfo& topic, const wire::SenderSettings& senders,
                                            const KafkaConfigs& configs);

}  // namespace weir::broker::http
