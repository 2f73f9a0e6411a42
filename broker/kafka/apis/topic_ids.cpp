#include "broker/kafka/apis/topic_ids.hpp"

#include <algorithm>
#include <utility>

#include "broker/service/kafka_queries.hpp"
#include "broker/service/read/kafka_name.hpp"

namespace weir::broker::kafka {

boost::asio::awaitable<std::vector<NamedTopic>> topics_by_id(Call call, std::vector<Uuid> ids,
                                                             std::optional<wire::Verb> verb) {
  std::vector<TopicUuid> asked;
  asked.reserve(ids.size());
  for (const Uuid& id : ids) {
    asked.push_back({.high = static_cast<std::uint64_t>(id.high), .low = static_cast<std::uint64_t>(id.low)});
  }
  std::vector<std::string> names = co_await query_topic_names(&call.gateway(), asked);
  bool is_current = true;
  if (std::ranges::any_of(names, &std::string::empty)) {
    is_current = co_await catch_up(call);
    names = co_await query_topic_names(&call.gateway(), std::move(asked));
  }
  const Error missing = is_current ? Error::unknown_topic_id : Error::not_leader_or_follower;
  std::vector<NamedTopic> topics;
  topics.reserve(names.size());
  for (const std::string& name : names) {
    const auto spelt = name.empty() ? std::nullopt : kafka_name(name);
    NamedTopic topic = spelt ? topic_for(call, *spelt, verb) : refused(missing, "no topic has this id");
    // The usual text would show the name.
    if (spelt && !topic) { topic.error().text = "the token does not allow this for the topic with this id"; }
    topics.push_back(std::move(topic));
  }
  co_return topics;
}

boost::asio::awaitable<Uuid> id_of_topic(Call call, std::string topic) {
  std::optional<TopicInfo> found = co_await call.gateway().call(&Node::topic, topic);
  if (!found) {
    static_cast<void>(co_await catch_up(call));
    found = co_await call.gateway().call(&Node::topic, std::move(topic));
  }
  co_return found ? uuid_of(found->uuid) : Uuid{};
}

}  // namespace weir::broker::kafka
