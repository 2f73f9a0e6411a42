#include "clients/cli/events/event.hpp"

#include <CLI/CLI.hpp>
#include <utility>

#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/text.hpp"

namespace weir::cli {
namespace {

std::string removal_report(const EventOptions& options, std::uint64_t count, Format format) {
  const bool is_dry = options.removal.dry_run;
  if (format == Format::json || format == Format::ndjson) {
    return R"({"topic":)" + client::json_quoted(options.topic) + R"(,"removed":)" + std::to_string(count) +
           (is_dry ? R"(,"dry_run":true)" : "") + "}\n";
  }
  return escape(options.topic) + (is_dry ? ": would remove " : ": removed ") + std::to_string(count) +
         (count == 1 ? " event\n" : " events\n");
}

ExitCode run_event_rm(const EventOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  const auto count = client::remove_events(broker, options.topic, options.removal);
  if (!count && count.error().code == client::errc::outcome_unknown) {
    say("weir: " + escape(count.error().text) + "; the outcome is unknown: repeat the command");
    return ExitCode::outcome_unknown;
  }
  if (!count) { return report(count.error()); }
  print_data(removal_report(options, *count, invocation.output()));
  return ExitCode::ok;
}

}  // namespace

void add_events(CLI::App& parent, Invocation& invocation, EventOptions& options) {
  auto* rm = parent.add_subcommand("rm", "Remove one event, or all events of a key");
  rm->add_option("TOPIC", options.topic)->required();
  rm->add_option("OFFSET", options.removal.offset, "Of the event")->transform(CLI::Validator(read_whole_number, ""));
  rm->add_option("--partition", options.removal.partition, "The partition of the offset, if the topic has several")
      ->transform(CLI::Validator(read_whole_number, ""));
  rm->add_option("--key", options.removal.key, "Remove all events with this key")
      ->check(check_not_empty, "", "")
      ->excludes("OFFSET")
      ->excludes("--partition");
  rm->add_flag("--dry-run", options.removal.dry_run, "Only count the events");
  add_shared_options(*rm, invocation);
  rm->footer(
      "Other events keep their offsets, and readers are not told. 'weir purge' then erases the bytes from the disks.\n"
      "In a compacted topic, a key's latest event stays: replace it, or delete the key with 'weir key rm', first.");
  rm->callback([rm, &options, &invocation] {
    if (rm->count("OFFSET") + rm->count("--key") == 0) { throw CLI::RequiredError("OFFSET or --key"); }
    invocation.exit_code = run_event_rm(options, invocation);
  });
}

}  // namespace weir::cli
