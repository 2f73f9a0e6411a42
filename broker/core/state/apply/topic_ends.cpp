#include "broker/core/state/apply/topic_ends.hpp"

#include <string>

namespace weir::broker {

bool is_kept_alive(const Tables& tables, TopicId topic, std::uint64_t now_ms) {
  return tables.schedule.count_of(topic) > 0 || tables.staged_batches.index().size_of(topic).batches > 0 ||
         tables.leased_ids.has_running(tables.topics[topic].name, now_ms);
}

std::vector<TopicId> end_topics(Tables& tables, const wire::RetainEntry& entry, raft::Index index,
                                std::uint64_t time_ms) {
  Topics& topics = tables.topics;
  for (const std::uint32_t number : entry.forgotten) {
    if (const TopicId id{number}; topics[id].may_be_forgotten()) {
      topics.forget(id);
      tables.kafka.producers.forget(id);
    }
  }
  std::vector<TopicId> expired;
  for (const std::uint32_t number : entry.expired) {
    const TopicId id{number};
    const Topic topic = topics[id];
    const bool is_idle = topic.expire_ms() != 0 && topic.idle_since_ms() + topic.expire_ms() <= time_ms;
    if (!is_idle || is_kept_alive(tables, id, time_ms)) { continue; }
    if (tables.senders.of(topic.name) != wire::SenderSettings{}) { tables.senders.set(std::string(topic.name), {}); }
    topics.expire(id, {.index = index, .time_ms = time_ms, .packed_to = tables.packs.last_position()});
    expired.push_back(id);
  }
  return expired;
}

}  // namespace weir::broker
