#include "clients/cli/events/key.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <utility>

#include "clients/cli/base/print_events.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/events/sub.hpp"
#include "clients/cpp/keys.hpp"
#include "clients/cpp/text.hpp"

namespace weir::cli {
namespace {

std::string key_named(const KeyOptions& options) {
  return options.is_base64 ? key_from_base64(options.key) : options.key;
}

/// Linearizable, so that a script reads what it has just written, whichever member it reaches.
ExitCode run_key_get(const KeyOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  const Format format = invocation.output();
  const client::Payload payload = format == Format::raw ? client::Payload::exact : client::Payload::shown;
  const auto event = client::get_key(broker, options.topic, key_named(options), {.payload = payload});
  if (!event) { return report(event.error()); }
  print_raw(format == Format::raw ? event->data : event_text(*event, format, Label::key));
  return ExitCode::ok;
}

std::string deleted_line(const client::Published& tombstone, std::string_view key) {
  return escape(tombstone.topic) + " " + offset_text(named_partition(tombstone), tombstone.offset) +
         (tombstone.duplicate ? " duplicate " : " deleted ") + escape(key) + "\n";
}

ExitCode run_key_rm(const KeyOptions& options, const Invocation& invocation) {
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*std::move(settings));
  const auto tombstone = client::delete_key(broker, options.topic, key_named(options), options.id);
  if (!tombstone) { return report(tombstone.error()); }
  const bool is_json = invocation.output() == Format::json || invocation.output() == Format::ndjson;
  if (tombstone->position == 0 && tombstone->offset == 0 && !tombstone->duplicate) {
    print_data(is_json ? R"({"topic":)" + client::json_quoted(options.topic) + R"(,"erased":true})" + "\n"
                       : escape(options.topic) + " - erased " + escape(options.key) + "\n");
    return ExitCode::ok;
  }
  print_data(is_json ? published_json(*tombstone) : deleted_line(*tombstone, options.key));
  return ExitCode::ok;
}

}  // namespace

void add_keys(CLI::App& parent, Invocation& invocation, KeyOptions& options) {
  auto* get = parent.add_subcommand("get", "Print the latest event of a key");
  get->add_option("TOPIC", options.topic)->required();
  get->add_option("KEY", options.key, "If left out, the latest event without a key is printed")
      ->check(check_not_empty, "", "");
  get->add_flag("--base64", options.is_base64, "KEY is base64, for one that is no text");
  add_shared_options(*get, invocation);
  get->footer(
      "A line is TOPIC OFFSET KEY DATA; -o raw writes exactly the published bytes. The exit code is 1 if the key\n"
      "has no event, or is deleted.");
  get->callback([&] { invocation.exit_code = run_key_get(options, invocation); });

  auto* rm = parent.add_subcommand("rm", "Delete a key, by publishing a tombstone");
  rm->add_option("TOPIC", options.topic)->required();
  rm->add_option("KEY", options.key)->required()->check(check_not_empty, "", "");
  rm->add_option("--id", options.id, "The tombstone's id, which makes a retry safe")->check(check_not_empty, "", "");
  rm->add_flag("--base64", options.is_base64, "KEY is base64, for one that is no text");
  add_shared_options(*rm, invocation);
  rm->footer(
      "The earlier events of the key stay, unless the topic has the setting compact. Then they go in the\n"
      "background, or at once with 'weir purge'. The exit code is 1 if there is no such topic.");
  rm->callback([&] { invocation.exit_code = run_key_rm(options, invocation); });
}

}  // namespace weir::cli
