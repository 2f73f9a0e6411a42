#include "clients/cli/mirror/mirror.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <utility>

#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_copier.hpp"
#include "clients/cli/mirror/mirror_promotion.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/token_source.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

/// The name is a level of a topic.
std::string check_mirror_name(const std::string& name) {
  constexpr std::size_t kNameBytesMax = 64;
  constexpr std::string_view kAllowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._~-";
  const bool is_valid = !name.empty() && name.size() <= kNameBytesMax && name.find_first_not_of(kAllowed) == name.npos;
  return is_valid ? "" : "must have 1 to 64 of the characters A-Z a-z 0-9 . _ ~ -";
}

/// Nothing comes from the environment: one WEIR_TOKEN would be sent to both clusters.
client::Result<client::ClientOptions> side_options(const std::string& flag, const MirrorOptions::Side& side,
                                                   std::chrono::milliseconds timeout) {
  auto servers = client::parse_endpoints(side.servers);
  if (!servers) { return client::failure(client::errc::bad_argument, flag + ": " + servers.error().text); }
  client::ClientOptions options;
  options.servers = *std::move(servers);
  options.ca_file = values::trim(side.ca_file);
  options.token_file = values::trim(side.token_file);
  options.deadline = timeout;
  options.answer_timeout = std::max(options.answer_timeout, timeout / 2);
  if (options.token_file.empty()) { return options; }
  if (const auto token = client::read_token_file(options.token_file); !token) {
    return client::failure(token.error().code, flag + "-token-file: " + token.error().text);
  }
  return options;
}

void print_progress(const MirrorProgress& progress, Format format) {
  const std::string copied = std::to_string(progress.copied);
  const std::string duplicates = std::to_string(progress.duplicates);
  const std::string lag_ms = std::to_string(progress.lag.count());
  const std::string held = std::to_string(progress.held.value_or(0));
  const std::string skipped = std::to_string(progress.skipped.value_or(0));
  if (format == Format::table) {
    print_data(copied + " copied, " + duplicates + " duplicates, " + (progress.held ? held + " held, " : "") +
               (progress.skipped ? skipped + " skipped for later events of their keys, " : "") + "lag " + lag_ms +
               " ms, cursor " + (progress.cursor.empty() ? "-" : escape(progress.cursor)) + "\n");
  } else {
    print_data(R"({"copied":)" + copied + R"(,"duplicates":)" + duplicates +
               (progress.held ? R"(,"held":)" + held : "") + (progress.skipped ? R"(,"skipped":)" + skipped : "") +
               R"(,"lag_ms":)" + lag_ms + R"(,"cursor":)" +
               (progress.cursor.empty() ? "null" : client::json_quoted(progress.cursor)) + "}\n");
  }
  static_cast<void>(std::fflush(stdout));
}

/// The advice of report() names options that this command does not have.
ExitCode report_mirror(const client::Error& error) {
  say("weir: " + escape(error.text) +
      (error.needs_token() ? "; --from-token-file and --to-token-file name the files with the tokens" : ""));
  return exit_code_of(error.code);
}

ExitCode run_mirror(const MirrorOptions& options, const Invocation& invocation) {
  auto source = side_options("--from", options.from, as_milliseconds(invocation.timeout_s));
  if (!source) { return report_mirror(source.error()); }
  auto target = side_options("--to", options.to, as_milliseconds(invocation.timeout_s));
  if (!target) { return report_mirror(target.error()); }

  const auto every = as_milliseconds(options.report_every_s);
  auto due = std::chrono::steady_clock::now() + every;
  MirrorCopier copier(*std::move(source), *std::move(target), options.rules, [&](const MirrorProgress& progress) {
    if (std::chrono::steady_clock::now() < due) { return; }
    print_progress(progress, invocation.output());
    due = std::chrono::steady_clock::now() + every;
  });
  if (const auto ran = copier.run(); !ran) { return report_mirror(ran.error()); }
  print_progress(copier.progress(), invocation.output());
  return ExitCode::ok;
}

ExitCode run_promotion(const MirrorOptions& options, const Invocation& invocation) {
  auto target = side_options("--to", options.to, as_milliseconds(invocation.timeout_s));
  if (!target) { return report_mirror(target.error()); }
  const auto promotion = promote_standby(*std::move(target), options.rules.name);
  if (!promotion) { return report_mirror(promotion.error()); }
  const std::string released = std::to_string(promotion->released);
  const std::string duplicates = std::to_string(promotion->duplicates);
  const std::string refused = std::to_string(promotion->refused);
  const std::string renewed = promotion->renewed == 0 ? "" : std::to_string(promotion->renewed);
  if (invocation.output() == Format::table) {
    print_data("promoted: " + released + " delayed events released, " + duplicates + " duplicates, " + refused +
               " refused" + (renewed.empty() ? "" : ", " + renewed + " keys renewed") + "\n");
  } else {
    print_data(R"({"released":)" + released + R"(,"duplicates":)" + duplicates + R"(,"refused":)" + refused +
               (renewed.empty() ? "" : R"(,"renewed":)" + renewed) + "}\n");
  }
  return promotion->refused == 0 ? ExitCode::ok : ExitCode::refused;
}

void add_side_options(CLI::App& verb, const std::string& flag, const std::string& cluster, MirrorOptions::Side& side) {
  verb.add_option(flag, side.servers,
                  "The " + cluster +
                      ": HOST:PORT[,HOST:PORT...], or https://HOST:PORT over TLS. With a token, HOST:PORT beyond "
                      "loopback means https");
  verb.add_option(flag + "-ca", side.ca_file, "The file with the CAs to trust for the " + cluster);
  verb.add_option(flag + "-token-file", side.token_file,
                  "The file with the token for the " + cluster + "; it is reread when it changes");
}

}  // namespace

void add_mirror(CLI::App& root, Invocation& invocation, MirrorOptions& options) {
  auto* verb = root.add_subcommand("mirror", "Copy events to another cluster as they come, exactly once");
  MirrorRules& rules = options.rules;
  verb->add_option("PATTERN", rules.pattern, "A topic or pattern; * matches one level, ** the rest")
      ->check(check_not_empty, "", "");
  add_side_options(*verb, "--from", "source", options.from);
  add_side_options(*verb, "--to", "target", options.to);
  verb->get_option("--to")->required();
  verb->add_option("--name", rules.name, "Tells apart the mirrors that write to one target")
      ->check(check_mirror_name, "", "")
      ->capture_default_str();
  verb->add_option("--start", rules.start, "Where a new mirror begins: earliest, latest, state, a time, after:CURSOR")
      ->check(check_not_empty, "", "")
      ->capture_default_str();
  verb->add_flag("--skip-gaps", rules.skips_gaps, "Continue if the source has removed events that were not copied");
  auto* standby =
      verb->add_flag("--standby", rules.is_standby, "Also copy settings and partitions, and hold delayed events");
  verb->add_flag("--removals", rules.copies_removals,
                 "With --standby: also remove the topics and events that the source removes")
      ->needs(standby);
  auto* once = verb->add_flag("--once", rules.runs_once, "Copy what the source has now, then exit");
  verb->add_flag("--restore", rules.restores,
                 "With --once: also store events that the target has removed, unless their keys have later events")
      ->needs(once)
      ->excludes(standby);
  add_time_option(*verb, "--report-every", options.report_every_s, "How often to print the progress and the lag");
  add_time_option(*verb, "--timeout", invocation.timeout_s, "How long to keep trying at the start, and with --once");
  verb->add_option("-o,--output", invocation.format, "Output format")
      ->transform(values::word, "", "")
      ->check(CLI::IsMember({"table", "json", "ndjson"}))
      ->capture_default_str();
  auto* promote =
      verb->add_flag("--promote", options.promotes,
                     "End the standby at --to, release its delayed events and start each ttl again; needs no source");
  for (const char* other : {"PATTERN", "--from", "--from-ca", "--from-token-file", "--start", "--skip-gaps",
                            "--standby", "--removals", "--once", "--restore", "--report-every"}) {
    promote->excludes(verb->get_option(other));
  }
  verb->footer("Its progress is stored at the target, in the topic weir/mirrors/NAME. Run it again to resume.");
  verb->callback([verb, &options, &invocation] {
    for (const char* needed : {"PATTERN", "--from"}) {
      if (!options.promotes && verb->count(needed) == 0) { throw CLI::RequiredError(needed); }
    }
    invocation.exit_code = options.promotes ? run_promotion(options, invocation) : run_mirror(options, invocation);
  });
}

}  // namespace weir::cli
