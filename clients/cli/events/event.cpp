#include "clients/cli/events/event.hpp"

#include <CLI/CLI.hpp>
#include <utility>

#include "clients/cli/base/print_events.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/text.hpp"

namespace weir::cli {
namespace {

std::string counted_text(std::uint64_t count, const char* one, const char* many) {
  return std::to_string(count) + ' ' + (count == 1 ? one : many);
}

std::string removal_report(const EventOptions& options, const client::RemovedEvents& removed, Format format) {
  const bool is_dry = options.removal.dry_run;
  if (format == Format::json || format == Format::ndjson) {
    return R"({"topic":)" + client::json_quoted(options.topic) + R"(,"removed":)" + std::to_string(removed.events) +
           R"(,"copies":)" + std::to_string(removed.copies) + (is_dry ? R"(,"dry_run":true)" : "") + "}\n";
  }
  return escape(options.topic) + (is_dry ? ": would remove " : ": removed ") +
         counted_text(removed.events, "event", "events") +
         (removed.copies == 0 ? "" : " and " + counted_text(removed.copies, "copy", "copies")) + "\n";
}

/// The command after which the key's events can be removed.
std::string freeing_command(const client::RemovedEvents::Key& current) {
  const std::string topic = shell_word(current.topic);
  if (current.key.empty()) { return "weir pub " + topic + " DATA   # its latest event without a key"; }
  const bool is_typable = escape(current.key) == current.key && !current.key.starts_with('-');
  return "weir key rm " + topic +
         (is_typable ? ' ' + shell_word(current.key) : " --base64 " + shell_word(client::base64_encode(current.key)));
}

/// A list that was saved on Windows gives each value a CR, and the first a byte order mark.
void warn_of_invisible(const client::EventFilter& filter) {
  const auto warn = [](const std::string& what, std::string_view value) {
    const std::string shown = reveal_invisible(value);
    if (!shown.empty()) { say("weir: nothing matches, and the " + what + " has invisible characters: " + shown); }
  };
  for (const std::string& key : filter.keys) { warn("key", key); }
  for (const std::string& source : filter.sources) { warn("source", source); }
  for (const auto& [name, value] : filter.headers) { warn("header " + escape(name), value); }
}

ExitCode run_event_rm(const EventOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  const auto removed = client::remove_events(broker, options.topic, options.removal);
  if (!removed && removed.error().code == client::errc::outcome_unknown) {
    say("weir: " + escape(removed.error().text) + "; the outcome is unknown: repeat the command");
    return ExitCode::outcome_unknown;
  }
  if (!removed) { return report(removed.error()); }
  print_data(removal_report(options, *removed, invocation.output()));
  if (removed->current.empty()) {
    if (removed->events + removed->copies == 0) { warn_of_invisible(options.removal.filter); }
    return ExitCode::ok;
  }
  say("weir: the latest event of " + counted_text(removed->current.size(), "key", "keys") +
      " stays; replace or delete the key first, and then repeat this command:");
  for (const client::RemovedEvents::Key& current : removed->current) { say("  " + freeing_command(current)); }
  return ExitCode::refused;
}

}  // namespace

void add_events(CLI::App& parent, Invocation& invocation, EventOptions& options) {
  auto* rm = parent.add_subcommand("rm", "Remove one event, or all that a filter selects, with their copies");
  rm->add_option("TOPIC", options.topic, "A topic; with a filter also a pattern")->required();
  auto* offset = rm->add_option("OFFSET", options.offset, "Of the event; PARTITION:OFFSET if the topic has several");
  auto* partition = rm->add_option("--partition", options.removal.partition, "The partition of the offset")
                        ->transform(CLI::Validator(read_whole_number, ""));
  add_filter_options(*rm, options.removal.filter);
  for (auto* option : {offset, partition}) { option->excludes("--key", "--key-base64", "--header", "--source"); }
  rm->add_flag("--dry-run", options.removal.dry_run, "Only count the events");
  add_shared_options(*rm, invocation);
  rm->footer(
      "Dead letters, replayed copies and delayed events go too, and other events keep their offsets. 'weir purge'\n"
      "then erases the bytes from the disks. In a compacted topic, a key's latest event stays, and the exit code is "
      "1.");
  rm->callback([offset, &options, &invocation] {
    client::RemoveEventsOptions& removal = options.removal;
    if (offset->count() > 0) {
      removal.offset = take_offset(options.offset, removal.partition);
    } else if (removal.filter.is_empty()) {
      throw CLI::RequiredError("OFFSET, --key, --header or --source");
    }
    removal.keep_current = !removal.offset;
    invocation.exit_code = run_event_rm(options, invocation);
  });
}

}  // namespace weir::cli
