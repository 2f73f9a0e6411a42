#include "broker/http/routes/topic_json.hpp"

#include <utility>

#include "broker/http/api/answers.hpp"
#include "broker/http/api/topic_kafka_configs.hpp"
#include "broker/http/api/topic_settings.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/time_text.hpp"
#include "broker/service/metrics/topic_counts.hpp"
#include "broker/service/read/kafka_name.hpp"

namespace weir::broker::http {
namespace {

std::string with_partitions(std::string settings, const TopicInfo& topic) {
  if (!topic.partitions.empty()) { add_last_member(settings, "partitions", std::to_string(topic.partitions.size())); }
  return settings;
}

}  // namespace

std::string own_settings_json(const TopicInfo& topic, const wire::SenderSettings& senders,
                              const KafkaConfigs& configs) {
  return with_kafka_configs(with_partitions(settings_json(topic.settings, senders), topic), configs);
}

std::string topic_json(const TopicInfo& topic, const wire::SenderSettings& senders, const NetThread& thread,
                       TopicDetail detail) {
  const Defaults& defaults = thread.senders().defaults;
  std::string json;
  JsonObject object(json);
  object.text("topic", topic.name);
  if (!topic.partitions.empty()) { object.number("partition", 0); }
  object.number("first_offset", topic.first_offset.value);
  object.number("next_offset", topic.next_offset.value).number("events", retained_events(topic));
  object.text_or_null("last_time", topic.last_time_ms == 0 ? std::string{} : format_time(topic.last_time_ms));
  const KafkaConfigs configs = thread.kafka_configs()->of(topic.name);
  object.number("bytes", topic.bytes).raw("settings", own_settings_json(topic, senders, configs));
  // Senders' settings are repeated only where a pattern adds to them.
  const wire::SenderSettings all = defaults.in_force(topic.name, senders);
  std::string in_force = in_force_json(defaults.effective(topic.name, topic.settings, configs),
                                       thread.limits().retention, all == senders ? wire::SenderSettings{} : all);
  object.raw("in_force", with_partitions(std::move(in_force), topic));
  object.text_or_null("kafka_name", kafka_name(topic.name).value_or(""));
  if (topic.is_closed) { object.raw("closed", "true"); }
  if (topic.delayed != 0) { object.number("delayed", topic.delayed); }
  if (!topic.partitions.empty()) {
    object.number("published", published_events(topic));
    if (detail == TopicDetail::whole) { object.raw("partitions", partitions_json(topic.partitions)); }
  }
  object.end();
  return json;
}

std::string topic_json(const TopicInfo& topic, const NetThread& thread, TopicDetail detail) {
  return topic_json(topic, thread.senders().own(topic.name), thread, detail);
}

}  // namespace weir::broker::http
