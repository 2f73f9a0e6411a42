#include "clients/cli/topic.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

#include "clients/cli/text_format.hpp"

namespace weir::cli {
namespace {

using client::Client;
using client::Result;
using client::TopicAnswer;

constexpr const char* kDefault = "Each setting is a value, 'off', or 'default' for the broker's own";

std::string shown(const client::TopicView& topic) {
  using enum Table::Align;
  Table settings({{"SETTING", left}, {"VALUE", left}, {"OF", left}});
  for (const auto& setting : topic.settings) {
    settings.add({setting.name, escape(setting.value), setting.of_topic ? "topic" : "broker"});
  }
  return topics_table({topic}) + settings.text();
}

std::string removed(const client::TopicView& topic) {
  return escape(topic.topic) + " removed; if it is created again, its next offset is " +
         std::to_string(topic.next_offset) + "\n";
}

/// Prints `words` for people, or the broker's own answer for programs.
ExitCode print(const Invocation& invocation, const Result<TopicAnswer>& answer,
               std::string (*words)(const client::TopicView&)) {
  if (!answer) { return report(answer.error()); }
  print_data(invocation.output() == Format::table ? words(answer->topic) : answer->json);
  return ExitCode::ok;
}

template <class Ask>
Result<TopicAnswer> ask(const Invocation& invocation, Ask&& what) {
  auto options = client_options(invocation);
  if (!options) { return std::unexpected(std::move(options.error())); }
  Client broker(std::move(*options));
  return what(broker);
}

void add_settings(CLI::App& verb, TopicOptions& options) {
  const auto add = [&verb](const char* name, std::string& value, const char* what) {
    verb.add_option(name, value, what)->check(check_not_empty, "", "");
  };
  add("--retention-age", options.settings.age, "How long events are kept: 7d, 12h, 30m, 60s");
  add("--retention-bytes", options.settings.bytes, "How many bytes of event bodies are kept: 1GiB");
  add("--retention-count", options.settings.count, "How many events are kept");
  add("--dedup", options.settings.dedup,
      "How long an id is remembered: retained (as long as its event), at most a duration such as 12h, or "
      "forever, even when its event is gone");
  add("--lines", options.settings.lines,
      "How to read lines and JSON arrays that other programs send: data if each is a payload of its own");
  verb.add_option("--id-from", options.settings.id_from,
                  "Where events of other programs have their ids: header:NAME or json:/PATH; may be repeated")
      ->allow_extra_args(false)
      ->check(check_not_empty, "", "");
  add("--keep", options.settings.keep, "Request headers to store with events, separated by commas");
  verb.footer(kDefault);
}

ExitCode run_topic_create(const TopicOptions& options, const Invocation& invocation) {
  const auto answer = ask(
      invocation, [&options](Client& broker) { return client::create_topic(broker, options.topic, options.settings); });
  return print(invocation, answer, shown);
}

ExitCode run_topic_info(const TopicOptions& options, const Invocation& invocation) {
  const auto answer = ask(invocation, [&options](Client& broker) { return client::topic_info(broker, options.topic); });
  return print(invocation, answer, shown);
}

ExitCode run_topic_set(const TopicOptions& options, const Invocation& invocation) {
  if (options.settings == client::TopicSettings{}) {
    say("weir: name at least one setting to change; see weir topic set --help");
    return ExitCode::usage;
  }
  const auto answer = ask(
      invocation, [&options](Client& broker) { return client::change_topic(broker, options.topic, options.settings); });
  return print(invocation, answer, shown);
}

ExitCode run_topic_rm(const TopicOptions& options, const Invocation& invocation) {
  const auto answer =
      ask(invocation, [&options](Client& broker) { return client::remove_topic(broker, options.topic); });
  return print(invocation, answer, removed);
}

}  // namespace

void add_topics(const Parents& parents, Invocation& invocation, TopicOptions& options) {
  const auto add = [&](const char* name, const char* what, auto run) -> CLI::App& {
    auto* verb = parents.topic.add_subcommand(name, what);
    verb->add_option("TOPIC", options.topic)->required();
    add_shared_options(*verb, invocation);
    verb->callback([&options, &invocation, run] { invocation.exit_code = run(options, invocation); });
    return *verb;
  };
  add_settings(add("create", "Create a topic; refused if it exists with other settings", run_topic_create), options);
  add("info", "Show a topic's settings and size", run_topic_info);
  add_settings(add("set", "Change the settings that are given", run_topic_set), options);
  add("rm", "Remove a topic with all its events and ids", run_topic_rm);
}

}  // namespace weir::cli
