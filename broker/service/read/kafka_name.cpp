#include "broker/service/read/kafka_name.hpp"

#include "broker/core/names/topic.hpp"
#include "values/topic_names.hpp"

namespace weir::broker {

std::optional<std::string> kafka_name(std::string_view topic) {
  return values::respelt_for_kafka(topic, '/', '.');
}

std::optional<std::string> topic_of_kafka_name(std::string_view name) {
  std::optional<std::string> topic = values::respelt_for_kafka(name, '.', '/');
  if (topic && !check_topic(*topic)) { topic.reset(); }
  return topic;
}

}  // namespace weir::broker
