#include "clients/cli/base/kafka_names.hpp"

#include <CLI/App.hpp>
#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <format>
#include <map>
#include <utility>
#include <vector>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/topics.hpp"
#include "values/secret.hpp"
#include "values/source.hpp"
#include "values/topic_names.hpp"

namespace weir::cli {
namespace {

/// Enough to show that it is the rule.
constexpr std::size_t kKafkaNamesToldMax = 5;
/// A command whose broker is away must not wait out its timeout twice.
constexpr std::chrono::seconds kKafkaNamesTimeout{3};

/// By each name that has dots, the topic that Kafka's clients mean by it.
std::map<std::string, std::string> topics_meant_by_kafka(std::span<const std::string> names) {
  std::map<std::string, std::string> topics;
  for (const std::string& name : names) {
    const std::string topic = values::respelt_for_kafka(name, '.', '/').value_or(name);
    const bool has_empty_level = ('/' + topic + '/').contains("//");
    if (topic != name && !has_empty_level && !values::is_credential(name)) { topics.emplace(name, topic); }
  }
  return topics;
}

bool has_kafka_port(client::Client& broker) {
  const auto response = broker.get("/v1/cluster", "application/json");
  const auto cluster = response ? client::json_object(response->body) : std::nullopt;
  const auto ports = [](const boost::json::object& member) { return client::text_or(member, "kafka"); };
  return cluster && !std::ranges::all_of(client::list_from(*cluster, "members", ports), &std::string::empty);
}

/// A pipe has its token only once, and the command itself needs that.
bool can_read_token_twice(const Invocation& invocation) {
  const std::string file = invocation.token_file.empty() ? values::process_environment("WEIR_TOKEN_FILE").value_or("")
                                                         : invocation.token_file;
  std::error_code ignored;
  return file.empty() || std::filesystem::is_regular_file(file, ignored);
}

}  // namespace

std::string topic_in_right(std::string_view right) {
  constexpr auto kVerbsOfTopics = std::to_array<std::string_view>({"pub", "pub-self", "sub", "topic"});
  const std::size_t colon = right.find(':');
  const bool has_topic =
      colon != std::string_view::npos && std::ranges::contains(kVerbsOfTopics, right.substr(0, colon));
  return has_topic ? std::string(right.substr(colon + 1)) : std::string();
}

void tell_of_kafka_names(client::Client& broker, std::span<const std::string> names) {
  const auto topics = topics_meant_by_kafka(names);
  if (topics.empty() || !has_kafka_port(broker)) { return; }
  for (std::size_t told = 0; const auto& [name, topic] : topics) {
    const auto named = client::topic_info(broker, name);
    if (named && named->topic.events > 0 && !client::topic_info(broker, topic)) { continue; }
    say(std::format("weir: Kafka's {0} is {1} here; {0} is another topic, which Kafka's clients cannot reach", name,
                    topic));
    if (++told == kKafkaNamesToldMax) { return; }
  }
}

void tell_of_kafka_names(const CLI::App& verb, const Invocation& invocation) {
  // These find their brokers by the shared options.
  if (verb.get_option_no_throw("--server") == nullptr || verb.get_option_no_throw("--timeout") == nullptr) { return; }
  std::vector<std::string> names;
  for (const char* const option_name : {"TOPIC", "PATTERN", "--topic", "--dead-letter", "--allow"}) {
    const CLI::Option* const option = verb.get_option_no_throw(option_name);
    if (option == nullptr) { continue; }
    for (const std::string& value : option->results()) {
      names.push_back(option->check_lname("allow") ? topic_in_right(value) : value);
    }
  }
  if (topics_meant_by_kafka(names).empty() || !can_read_token_twice(invocation)) { return; }
  auto options = client_options(invocation);
  if (!options) { return; }
  options->deadline = std::min<std::chrono::milliseconds>(options->deadline, kKafkaNamesTimeout);
  client::Client broker(*std::move(options));
  tell_of_kafka_names(broker, names);
}

}  // namespace weir::cli
