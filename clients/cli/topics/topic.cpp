#include "clients/cli/topics/topic.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

#include "clients/cli/base/text_format.hpp"
#include "clients/cli/topics/topic_pages.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

using client::Client;
using client::DefaultsAnswer;
using client::TopicAnswer;

constexpr const char* kDefault =
    "Each setting is a value, 'off', or 'default' for that of the most specific pattern, else the broker's own";

std::string partitions_table(const std::vector<client::PartitionView>& partitions) {
  using enum Table::Align;
  Table table({{"PARTITION", right}, {"FIRST", right}, {"NEXT", right}, {"BYTES", right}});
  for (std::size_t number = 0; const auto& [first, next, bytes] : partitions) {
    table.add({std::to_string(number++), std::to_string(first), std::to_string(next), std::to_string(bytes)});
  }
  return partitions.empty() ? "" : table.text();
}

std::string shown(const client::TopicView& topic) {
  using enum Table::Align;
  Table settings({{"SETTING", left}, {"VALUE", left}, {"OF", left}});
  for (const auto& setting : topic.settings) {
    settings.add({setting.name, escape(setting.value), setting.of_topic ? "topic" : "default"});
  }
  return topics_table({topic}) + settings.text() + partitions_table(topic.partitions) +
         (topic.closed ? "closed: it takes no new events\n" : "") +
         (topic.delayed > 0 ? "delayed events: " + std::to_string(topic.delayed) + "\n" : "");
}

std::string removed(const client::TopicView& topic) {
  return escape(topic.topic) + " removed; if it is created again, its next offset is " +
         std::to_string(topic.next_offset) + "\n";
}

std::string defaults_table(const std::vector<client::DefaultsView>& all) {
  using enum Table::Align;
  Table table({{"PATTERN", left}, {"SETTING", left}, {"VALUE", left}});
  for (const auto& [pattern, settings] : all) {
    if (settings.empty()) { table.add({escape(pattern), "-", "-"}); }
    for (const auto& setting : settings) { table.add({escape(pattern), setting.name, escape(setting.value)}); }
  }
  return table.text();
}

enum class TopicChange { none, removal };

std::string answer_text(const TopicAnswer& answer, TopicChange change) {
  return change == TopicChange::removal ? removed(answer.topic) : shown(answer.topic);
}

std::string answer_text(const DefaultsAnswer& answer, TopicChange change) {
  if (change == TopicChange::none) { return defaults_table({answer.defaults}); }
  return "the defaults of " + escape(answer.defaults.pattern) + " are removed; its topics and their events stay\n";
}

/// Calls one of two functions of the library, as the name is a topic or a pattern. Prints text for people, or the
/// broker's own response for programs.
template <class OfTopic, class OfPattern, class... Settings>
ExitCode run_topic_verb(const std::string& name, const Invocation& invocation, TopicChange change, OfTopic of_topic,
                        OfPattern of_pattern, const Settings&... settings) {
  auto options = client_options(invocation);
  if (!options) { return report(options.error()); }
  Client broker(std::move(*options));  // NOLINT(misc-const-correctness): the calls below change it
  const auto print = [&](const auto& answer) {
    if (!answer) { return report(answer.error()); }
    print_data(invocation.output() == Format::table ? answer_text(*answer, change) : answer->json);
    return ExitCode::ok;
  };
  return client::is_pattern(name) ? print(of_pattern(broker, name, settings...))
                                  : print(of_topic(broker, name, settings...));
}

/// Reads the value of --quota. The broker checks the upper limits.
client::Quota read_quota(const std::string& text) {
  constexpr std::uint64_t kExactInJsonMax = std::uint64_t{1} << 53U;
  constexpr const char* kForm = "must be off, or like bytes=1GiB,topics=1000,tenant=2 with bytes or topics";
  client::Quota quota;
  if (values::word(text) == "off" || values::word(text) == "default") { return quota; }
  for (const std::string& item : CLI::detail::split(text, ',')) {
    const std::size_t equals = item.find('=');
    const std::string name = values::word(item.substr(0, equals));
    std::uint64_t* const limit = name == "bytes"    ? &quota.bytes
                                 : name == "topics" ? &quota.topics
                                 : name == "tenant" ? &quota.tenant
                                                    : nullptr;
    if (equals == std::string::npos || limit == nullptr || *limit != 0) {
      throw CLI::ValidationError("--quota", kForm);
    }
    const std::string value = item.substr(equals + 1);
    const auto number =
        name == "bytes" ? values::parse_size(value, kExactInJsonMax) : values::parse_count(value, 1, kExactInJsonMax);
    if (!number) { throw CLI::ValidationError("--quota", name + " must be " + number.error()); }
    *limit = *number;
  }
  if (quota.bytes == 0 && quota.topics == 0) { throw CLI::ValidationError("--quota", kForm); }
  return quota;
}

void add_settings(CLI::App& verb, TopicOptions& options) {
  const auto add = [&verb](const char* name, std::string& value, const char* what) {
    verb.add_option(name, value, what)->check(check_not_empty, "", "");
  };
  add("--retention-age", options.settings.age, "How long events are kept: 7d, 12h, 30m, 60s");
  add("--retention-bytes", options.settings.bytes, "How many bytes of event bodies are kept: 1GiB");
  add("--retention-count", options.settings.count, "How many events are kept");
  add("--dedup", options.settings.dedup,
      "How long an id is remembered: retained (as long as its event, and at least five minutes), a duration such as "
      "12h, forever, or off");
  add("--expire", options.settings.expire, "Remove the whole topic when it has had no event for this long: 1h");
  verb.add_option_function<std::string>(
      "--quota", [&options](const std::string& text) { options.settings.quota = read_quota(text); },
      "For all topics of a pattern together: bytes=1GiB,topics=1000; with tenant=2, for each value of the * at level "
      "2. It is replaced as a whole");
  add("--partitions", options.settings.partitions,
      "How many partitions Kafka's clients see, each with offsets of its own: 1 to 1000; it never falls");
  add("--copied-ids", options.settings.copied_ids,
      "keep: an id that a Kafka client has copied with a record's headers counts, as one-to-one copies need; or "
      "ignore");
  add("--lines", options.settings.lines,
      "How to read lines and JSON arrays that other programs send: data if each is a payload of its own");
  verb.add_option(
          "--id-from", options.settings.id_from,
          "Where events of other programs have their ids: header:NAME, json:/PATH or form:NAME; may be repeated")
      ->allow_extra_args(false)
      ->check(check_not_empty, "", "");
  add("--id-join", options.settings.id_join, "escaped: the values of several --id-from are joined without ambiguity");
  add("--keep", options.settings.keep, "Request headers to store with events, separated by commas");
  add("--id-reuse", options.settings.id_reuse, "duplicate: a known id with other content is a duplicate, not an error");
  add("--status", options.settings.status, "200: the status of a successful publish, for senders that accept no other");
  add("--body", options.settings.body, "verbatim: a form keeps its content type");
  add("--query", options.settings.query,
      "ignore: a publish ignores URL parameters other than access_token, such as --id, --key and --expect of 'weir "
      "pub'");
  auto* compact = verb.add_flag("--compact", options.settings.compact,
                                "Keep only the latest event of each key; --compact=default resets the setting");
  verb.add_flag_callback(
          "--no-compact", [&options] { options.settings.compact = "false"; },
          "Keep every event, also if a pattern's default is to compact")
      ->excludes(compact);
  verb.footer(kDefault);
}

ExitCode run_dry(const Invocation& invocation, const auto& ask) {
  auto options = client_options(invocation);
  if (!options) { return report(options.error()); }
  Client broker(std::move(*options));
  const client::Result<client::DryRun> found = ask(broker);
  if (!found) { return report(found.error()); }
  using enum Table::Align;
  Table table({{"TOPIC", left}, {"LOSES", right}, {"OF", right}, {"REMOVED", left}});
  for (const auto& [topic, events, of, is_removed] : found->losses) {
    table.add({escape(topic), std::to_string(events), std::to_string(of), is_removed ? "yes" : "no"});
  }
  std::string sum = "nothing was changed; this would delete " + std::to_string(found->events) + " events of " +
                    std::to_string(found->topics) + " topics\n";
  for (const std::string& effect : found->not_counted) { sum += "not counted: " + escape(effect) + "\n"; }
  print_data(invocation.output() != Format::table ? found->json : found->losses.empty() ? sum : table.text() + sum);
  return ExitCode::ok;
}

ExitCode run_topic_create(const TopicOptions& options, const Invocation& invocation) {
  return run_topic_verb(options.topic, invocation, TopicChange::none, client::create_topic, client::create_defaults,
                        options.settings);
}

ExitCode run_topic_info(const TopicOptions& options, const Invocation& invocation) {
  return run_topic_verb(options.topic, invocation, TopicChange::none, client::topic_info, client::defaults_info);
}

ExitCode run_topic_set(const TopicOptions& options, const Invocation& invocation) {
  if (options.settings == client::TopicSettings{}) {
    say("weir: name at least one setting to change; see weir topic set --help");
    return ExitCode::usage;
  }
  if (options.is_dry_run) {
    return run_dry(invocation,
                   [&](Client& broker) { return client::dry_run_change(broker, options.topic, options.settings); });
  }
  return run_topic_verb(options.topic, invocation, TopicChange::none, client::change_topic, client::change_defaults,
                        options.settings);
}

ExitCode run_topic_rm(const TopicOptions& options, const Invocation& invocation) {
  if (options.is_dry_run) {
    const auto ask = options.removes_matching ? client::dry_run_remove_topics : client::dry_run_remove;
    return run_dry(invocation, [&](Client& broker) { return ask(broker, options.topic); });
  }
  if (options.removes_matching) { return run_topic_rm_matching(options, invocation); }
  return run_topic_verb(options.topic, invocation, TopicChange::removal, client::remove_topic, client::remove_defaults);
}

ExitCode run_topic_defaults(const Invocation& invocation) {
  const auto response = fetch(invocation, "/v1/defaults", "application/json");
  if (!response) { return report(response.error()); }
  if (invocation.output() != Format::table) {
    print_json(response->body, "defaults", invocation.output());
    return ExitCode::ok;
  }
  const auto all = client::decode_defaults_list(response->body);
  if (!all) { return report(all.error()); }
  print_data(defaults_table(*all));
  return ExitCode::ok;
}

}  // namespace

void add_topics(const Parents& parents, Invocation& invocation, TopicOptions& options) {
  const auto add = [&](const char* name, const char* what, auto run) -> CLI::App& {
    auto* verb = parents.topic.add_subcommand(name, what);
    verb->add_option("TOPIC", options.topic,
                     "A topic; or a pattern with * or **, for the defaults of all topics that match")
        ->required();
    add_shared_options(*verb, invocation);
    verb->callback([&options, &invocation, run] { invocation.exit_code = run(options, invocation); });
    return *verb;
  };
  add_settings(add("create", "Create a topic; refused if it exists with other settings", run_topic_create), options);
  add("info", "Show a topic's settings and size", run_topic_info);
  add_settings(add("set", "Change the settings that are given", run_topic_set), options);
  add("rm", "Remove a topic with all its events and ids; of a pattern, only the defaults", run_topic_rm)
      .add_flag("--match", options.removes_matching, "Remove all topics that match the pattern, and keep its defaults");
  for (const char* const verb : {"set", "rm"}) {
    parents.topic.get_subcommand(verb)->add_flag("--dry-run", options.is_dry_run,
                                                 "Change nothing; show how many events this would delete");
  }

  CLI::App& usage = add("usage", "Show how much of a pattern's quota is used", run_topic_usage);
  usage.get_option("TOPIC")->description("The pattern that has the quota");
  usage.add_option("--tenant", options.tenant, "Only this tenant")->check(check_not_empty, "", "");

  CLI::App& delayed = add("delayed", "List the delayed events that wait in a topic", run_topic_delayed);
  delayed.get_option("TOPIC")->description("A topic");
  delayed.add_option("--count", options.count, "Stop after this many events")
      ->transform(CLI::Validator(read_whole_number, ""));
  delayed.footer("A line is DUE ID KEY DATA; -o ndjson or json prints one object per event.");

  auto* defaults = parents.topic.add_subcommand("defaults", "List the patterns that have defaults, and what they set");
  add_shared_options(*defaults, invocation);
  defaults->callback([&invocation] { invocation.exit_code = run_topic_defaults(invocation); });
}

}  // namespace weir::cli
