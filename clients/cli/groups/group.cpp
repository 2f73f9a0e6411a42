#include "clients/cli/groups/group.hpp"

#include <CLI/CLI.hpp>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

#include "clients/cli/base/print_events.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/groups/group_text.hpp"
#include "clients/cpp/groups.hpp"
#include "clients/cpp/text.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

using client::Client;
using client::GroupAnswer;
using client::GroupView;
using client::Result;

std::string moved(const GroupView& group) {
  return escape(group.group) + " continues after " + escape(group.cursor) + "; its leases are cancelled\n";
}

std::string set(const GroupView& group) {
  return escape(group.group) + " is set\n";
}

std::string removed(const GroupView& group) {
  if (group.kafka) { return escape(group.group) + " removed, with its offsets\n"; }
  return escape(group.group) + " removed; it had finished everything up to " + escape(group.cursor) + "\n";
}

/// Prints `words` for people, or the broker's own answer for programs.
template <class Ask, class Words>
ExitCode print(const Invocation& invocation, Ask&& ask, const Words& words) {
  auto options = client_options(invocation);
  if (!options) { return report(options.error()); }
  Client broker(std::move(*options));
  const Result<GroupAnswer> answer = ask(broker);
  if (!answer) { return report(answer.error()); }
  print_data(invocation.output() == Format::table ? words(answer->group) : answer->json);
  return ExitCode::ok;
}

ExitCode run_ls(const Invocation& invocation) {
  const auto response = fetch(invocation, "/v1/groups", "application/json");
  if (!response) { return report(response.error()); }
  if (invocation.output() != Format::table) {
    print_json(response->body, "groups", invocation.output());
    return ExitCode::ok;
  }
  const auto groups = client::decode_groups(response->body);
  if (!groups) { return report(groups.error()); }
  print_data(groups_table(*groups));
  return ExitCode::ok;
}

ExitCode run_info(const GroupOptions& options, const Invocation& invocation) {
  return print(
      invocation, [&options](Client& broker) { return client::group_info(broker, options.group); }, group_details);
}

/// A whole number is an offset. No cursor or time is written like that.
std::optional<std::uint64_t> offset_in(std::string_view text) {
  std::uint64_t offset = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), offset);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(offset) : std::nullopt;
}

ExitCode run_seek(const GroupOptions& options, const Invocation& invocation) {
  std::string cursor = options.cursor;
  auto partition = options.partition;
  take_partition(cursor, partition);
  const auto offset = offset_in(cursor);
  if (!offset && (!options.topic.empty() || options.partition)) {
    const std::string what = options.topic.empty() ? "--partition names the partition" : "--topic names the topic";
    return report(client::Error{.code = client::errc::bad_argument,
                                .text = what + " of an offset, and '" + options.cursor + "' is none",
                                .problem = std::nullopt});
  }
  const auto seek = [&](Client& broker) {
    return offset ? client::seek_group_to(broker, options.group, *offset, options.topic, partition)
                  : client::seek_group(broker, options.group, options.cursor);
  };
  return print(invocation, seek, moved);
}

ExitCode run_set(const GroupOptions& options, const Invocation& invocation) {
  auto change = options.settings.change();
  if (!change) { return report(change.error()); }
  if (options.no_dead_letter) { change->dead_letters = client::GroupChange::DeadLetters(); }
  if (!change->dead_letters && !change->order) {
    return report(client::Error{.code = client::errc::bad_argument,
                                .text = "set --order, --max-deliveries and --dead-letter, or --no-dead-letter",
                                .problem = std::nullopt});
  }
  return print(invocation, [&](Client& broker) { return client::change_group(broker, options.group, *change); }, set);
}

std::string replayed_json(const std::string& group, const client::Replayed& done) {
  return R"({"group":)" + client::json_quoted(group) + R"(,"dead_letter":)" + client::json_quoted(done.dead_letter) +
         R"(,"matched":)" + std::to_string(done.matched) + R"(,"replayed":)" + std::to_string(done.replayed) +
         R"(,"duplicates":)" + std::to_string(done.duplicates) + "}\n";
}

ExitCode run_replay(const GroupOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  Client broker(std::move(*settings));
  const auto done = client::replay_group(broker, options.group, options.replay);
  if (!done && done.error().code == client::errc::outcome_unknown) {
    say("weir: " + escape(done.error().text) + "; repeat the command: no dead letter is replayed twice");
    return ExitCode::outcome_unknown;
  }
  if (!done) { return report(done.error()); }
  if (invocation.output() != Format::table) {
    print_data(replayed_json(options.group, *done));
    return ExitCode::ok;
  }
  const std::string outcome = (options.replay.dry_run ? "dry run, none" : std::to_string(done->replayed)) +
                              " replayed, " + std::to_string(done->duplicates) + " replayed before";
  print_data(escape(options.group) + ": " + std::to_string(done->matched) + " matched in " + escape(done->dead_letter) +
             "; " + outcome + "\n");
  return ExitCode::ok;
}

void add_replay_options(CLI::App& verb, client::ReplayOptions& options) {
  verb.add_option("--from", options.from, "The first dead letter, by its offset in the dead-letter topic")
      ->transform(CLI::Validator(read_whole_number, ""));
  verb.add_option("--until", options.until, "Stop before this offset of the dead-letter topic")
      ->transform(CLI::Validator(read_whole_number, ""));
  verb.add_option("--partition", options.partition,
                  "Only this partition of the dead-letter topic; without it, --from and --until of a topic with "
                  "several are positions")
      ->transform(CLI::Validator(read_whole_number, ""));
  verb.add_option("--topic", options.topic, "Only events of this topic or pattern")->check(check_not_empty, "", "");
  verb.add_option("--key", options.key, "Only events with this key")->check(check_not_empty, "", "");
  verb.add_option("--reason", options.reason, "Only dead letters whose reason contains this text")
      ->check(check_not_empty, "", "");
  verb.add_flag("--dry-run", options.dry_run, "Only count the dead letters that match");
  verb.footer(
      "Only this group gets the events again. Each dead letter is replayed once, so it is safe to repeat this.");
}

/// The command for one action. `outcome` follows "the event at CURSOR".
auto resolving(client::WaitingAction action, const char* outcome) {
  return [action, outcome](const GroupOptions& options, const Invocation& invocation) {
    const auto resolve = [&](Client& broker) {
      return client::resolve_waiting(broker, options.group, options.cursor, action);
    };
    const auto words = [&](const GroupView& group) {
      return escape(group.group) + ": the event at " + escape(options.cursor) + " " + outcome + "\n";
    };
    return print(invocation, resolve, words);
  };
}

ExitCode run_rm(const GroupOptions& options, const Invocation& invocation) {
  return print(invocation, [&options](Client& broker) { return client::remove_group(broker, options.group); }, removed);
}

}  // namespace

void add_group_settings(CLI::App& verb, GroupSettings& settings) {
  constexpr std::uint64_t kLanesMax = 1024;  // docs/api/groups.md
  auto* order =
      verb.add_option("--order", settings.order, "Hand out events of the same key, or of the same topic, only in order")
          ->transform(values::word, "", "")
          ->check(CLI::IsMember({"key", "topic", "none"}));
  verb.add_option("--lanes", settings.lanes, "With --order: how many lanes the keys are hashed to; default: 256")
      ->transform(CLI::Validator(read_whole_number, ""))
      ->check(CLI::Range(std::uint64_t{1}, kLanesMax))
      ->needs(order);
  auto* deliveries =
      verb.add_option("--max-deliveries", settings.max_deliveries,
                      "How often an event may be lost or given back before it goes to the dead-letter topic")
          ->transform(CLI::Validator(read_whole_number, ""));
  auto* topic = verb.add_option("--dead-letter", settings.dead_letter, "The topic for such events")
                    ->check(check_not_empty, "", "");
  deliveries->needs(topic);
  topic->needs(deliveries);
}

client::Result<client::GroupChange> GroupSettings::change() const {
  client::GroupChange change{.lanes = lanes};
  if (!order.empty()) { change.order = client::order_named(order); }
  if (dead_letter.empty()) { return change; }
  if (max_deliveries == 0) {
    return client::failure(client::errc::bad_argument, "--max-deliveries must be at least 1");
  }
  change.dead_letters = client::GroupChange::DeadLetters{max_deliveries, dead_letter};
  return change;
}

void add_groups(const Parents& parents, Invocation& invocation, GroupOptions& options) {
  auto* ls = parents.group.add_subcommand("ls", "List the consumer groups");
  add_shared_options(*ls, invocation);
  ls->callback([&invocation] { invocation.exit_code = run_ls(invocation); });
  const auto add = [&](const char* name, const char* what, auto run) -> CLI::App& {
    auto* verb = parents.group.add_subcommand(name, what);
    verb->add_option("GROUP", options.group)->required();
    add_shared_options(*verb, invocation);
    verb->callback([&options, &invocation, run] { invocation.exit_code = run(options, invocation); });
    return *verb;
  };
  add("info", "Show a group's progress and leases, and what holds it up", run_info);
  CLI::App& seek = add("seek", "Move a group's cursor, which cancels its leases", run_seek);
  seek.add_option("CURSOR", options.cursor,
                  "A cursor, 'earliest', 'latest', a time, how long ago, such as 1h, or an event's offset")
      ->required();
  seek.add_option("--topic", options.topic, "The topic of the offset, if the group reads several")
      ->check(check_not_empty, "", "");
  seek.add_option("--partition", options.partition, "The partition of the offset, if the topic has several")
      ->transform(CLI::Validator(read_whole_number, ""));
  CLI::App& set = add("set", "Set a group's order, and what becomes of events that no worker can process", run_set);
  add_group_settings(set, options.settings);
  set.add_flag("--no-dead-letter", options.no_dead_letter, "Try such events again for ever")->excludes("--dead-letter");
  set.footer("The order and the lanes can change only while no event is leased or waiting.");
  for (CLI::App* resolver :
       {&add("retry", "Redeliver a waiting event now", resolving(client::WaitingAction::retry, "is due now")),
        &add("dead-letter", "Move a waiting event to the dead-letter topic",
             resolving(client::WaitingAction::dead_letter, "goes to the dead-letter topic")),
        &add("skip", "Finish a waiting event without processing it",
             resolving(client::WaitingAction::skip, "was skipped"))}) {
    resolver->add_option("CURSOR", options.cursor, "The event's cursor, as 'weir group info' lists it")->required();
  }
  add_replay_options(add("replay", "Hand a group's dead letters to that group again", run_replay), options.replay);
  add("rm", "Remove a group", run_rm);
}

}  // namespace weir::cli
