#include "clients/cli/events/sub.hpp"

#include <CLI/CLI.hpp>
#include <optional>
#include <utility>
#include <variant>

#include "clients/cli/base/text_format.hpp"
#include "clients/cli/events/sub_group.hpp"
#include "clients/cpp/pages.hpp"
#include "clients/cpp/subscription.hpp"
#include "clients/cpp/text.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

/// Once connected, a subscription outlives a restart of the whole cluster.
constexpr std::chrono::seconds kReconnectFor{60};
constexpr std::chrono::seconds kQuiet{1};

std::string count_text(std::optional<std::uint64_t> missed) {
  return missed ? std::to_string(*missed) + " missed" : "an unknown number missed";
}

/// Prints what happens; counts events.
class Printer {
 public:
  Printer(Format format, Label label)
      : format_(format),
        label_(label),
        passes_lines_((format == Format::json || format == Format::ndjson) && !is_terminal(Stream::data)) {}

  void operator()(const client::ReceivedEvent& event) {
    ++events_;
    if (!passes_lines_) { return print_raw(event_text(event, format_, label_)); }
    print_raw(event.json);
    print_raw("\n");
  }
  void operator()(const client::Lost& lost) const {
    say("connection lost (" + escape(lost.why) + "), going on elsewhere");
  }
  void operator()(const client::Resumed& resumed) const {
    say("resumed at " + escape(resumed.cursor) + ", " + count_text(resumed.missed));
  }
  void operator()(const client::CaughtUp& end) const {
    if (end.is_stale) { say(kStaleWarning); }
  }
  void operator()(const client::Gap& gap) {
    has_missed_events_ = true;
    say("gap: " + count_text(gap.missed) + ": " + escape(gap.detail));
  }

  [[nodiscard]] std::uint64_t events() const { return events_; }
  [[nodiscard]] bool has_missed_events() const { return has_missed_events_; }

 private:
  Format format_;
  Label label_;
  bool passes_lines_;  // only a terminal needs escapes in JSON
  std::uint64_t events_ = 0;
  bool has_missed_events_ = false;
};

/// Prints events until there were as many as asked for, `--until` is reached, or the topic is closed.
ExitCode print_events(client::Subscription& subscription, const SubOptions& options, Format format) {
  Printer printer(format, values::word(options.from) == "state" ? Label::key : Label::id);
  bool unflushed = false;
  while ((options.count == 0 || printer.events() < options.count) && !subscription.is_finished()) {
    // Events that have already arrived share one write; all output is flushed before waiting.
    auto notice = subscription.next(unflushed ? std::chrono::milliseconds(0) : kQuiet);
    if (!notice) { return report(notice.error()); }
    if (*notice) { std::visit(printer, **notice); }
    if (unflushed && !*notice && flush_data(ExitCode::ok) != ExitCode::ok) { return ExitCode::refused; }
    unflushed = notice->has_value();
  }
  return flush_data(printer.has_missed_events() ? ExitCode::refused : ExitCode::ok);
}

/// Prints stored events, newest first, until there were as many as asked for or no older ones exist.
ExitCode print_backward(const SubOptions& options, client::ClientOptions settings, Format format) {
  client::Client broker(std::move(settings));
  const client::PageOptions wanted{.from = options.from,
                                   .order = client::PageOrder::desc,
                                   .limit = options.count == 0 ? UINT64_MAX : options.count,
                                   .partition = options.partition,
                                   .filter = options.filter};
  return print_pages(broker, options.pattern, wanted, format).code;
}

void say_removed(const client::Removed& removed) {
  say(escape(removed.topic) + " was removed (" + escape(removed.cause) + "); waiting for new events");
}

/// JSON gets a control message among the events, as in a stream of ndjson.
void print_retracted(const client::Retracted& retracted, Format format) {
  std::string shown;
  std::string offsets;
  std::string positions;
  for (std::size_t i = 0; i < retracted.offsets.size(); ++i) {
    shown += ' ' + offset_text(named_partition(retracted), retracted.offsets[i]);
    offsets.append(i == 0 ? "" : ",").append(std::to_string(retracted.offsets[i]));
    positions.append(i == 0 ? "" : ",").append(std::to_string(retracted.positions[i]));
  }
  if (format != Format::json && format != Format::ndjson) {
    return say("retracted: " + escape(retracted.topic) + shown);
  }
  const std::string partition =
      named_partition(retracted) ? R"(,"partition":)" + std::to_string(retracted.partition) : "";
  print_raw(R"({"control":"retracted","topic":)" + client::json_quoted(retracted.topic) + partition +
            R"(,"offsets":[)" + offsets + R"(],"positions":[)" + positions + R"(],"cursor":)" +
            client::json_quoted(retracted.cursor) + "}\n");
  static_cast<void>(flush_data(ExitCode::ok));
}

ExitCode run_sub(const SubOptions& options, const Invocation& invocation) {
  if (options.order == "desc" && !(options.group.empty() && options.until.empty())) {
    say("weir: --order desc excludes --group and --until");
    return ExitCode::usage;
  }
  if (options.order == "desc" && (options.announces || options.follows_removals)) {
    say("weir: --order desc does not subscribe, so it excludes --announce and --removals");
    return ExitCode::usage;
  }
  if (!options.group.empty() && invocation.accepts_stale) {
    say("weir: --stale excludes --group, whose claims need a majority");
    return ExitCode::usage;
  }
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  const auto format = invocation.output();
  if (!options.group.empty()) { return run_group_member(options, *std::move(settings), format); }
  if (options.order == "desc") { return print_backward(options, *std::move(settings), format); }
  client::SubscribeOptions wanted{.pattern = options.pattern,
                                  .from = options.from,
                                  .payload = payload_for(format),
                                  .connect_for = settings->deadline,
                                  .reconnect_for = kReconnectFor,
                                  .partition = options.partition,
                                  .until = options.until,
                                  .on_removed = say_removed,
                                  .filter = options.filter,
                                  .accepts_stale = invocation.accepts_stale};
  if (options.follows_removals) {
    wanted.on_retracted = [format](const client::Retracted& retracted) { print_retracted(retracted, format); };
  }
  client::Subscription subscription(std::move(*settings), wanted);
  while (options.announces && !subscription.is_subscribed()) {
    if (const auto waited = subscription.wait_subscribed(kQuiet); !waited) { return report(waited.error()); }
  }
  if (options.announces) { say("subscribed"); }
  return print_events(subscription, options, format);
}

}  // namespace

void add_sub(CLI::App& root, Invocation& invocation, SubOptions& options) {
  auto* verb = root.add_subcommand("sub", "Print events as they are stored, one line each");
  verb->add_option("PATTERN", options.pattern, "A topic or pattern; * matches one level, ** the rest")->required();
  verb->add_option("--from", options.from,
                   "earliest, latest (default), an offset, -10 (the last ten), a time, after:CURSOR, or state (the "
                   "latest event of each key, then changes); for a new group, earliest is the default")
      ->check(check_not_empty, "", "");
  verb->add_option("--group", options.group,
                   "Share the events with the other members of this group, which is created if it does not exist")
      ->check(check_not_empty, "", "");
  verb->add_option("--partition", options.partition,
                   "Only this partition of the topic; if that has several, an offset other than --from 0 needs it")
      ->transform(CLI::Validator(read_whole_number, ""))
      ->excludes("--group");
  add_filter_options(*verb, options.filter);
  verb->get_option("--group")->excludes("--key", "--key-base64", "--header", "--source");
  verb->add_option("--until", options.until,
                   "Stop after this offset, cursor or time, or with latest after the last event that exists now")
      ->check(check_not_empty, "", "")
      ->excludes("--group");
  verb->add_option("--order", options.order,
                   "desc: print the stored events, newest first; --from is then an offset, a time or before:CURSOR")
      ->transform(CLI::IsMember({"asc", "desc"}, CLI::ignore_case));
  verb->add_flag("--announce", options.announces,
                 "Write 'subscribed' to stderr as soon as no event that is published can be missed")
      ->excludes("--group");
  verb->add_flag("--removals", options.follows_removals,
                 "Also report removed events and topics, on stderr; with JSON, removed events are a line of the output")
      ->excludes("--group");
  verb->add_option("--count", options.count, "Stop after this many events")
      ->transform(CLI::Validator(read_whole_number, ""));
  add_shared_options(*verb, invocation);
  verb->footer(
      "A line is TOPIC OFFSET ID DATA, with control characters escaped; with --from state, TOPIC OFFSET KEY DATA.\n"
      "OFFSET is PARTITION:OFFSET in a topic with several partitions.\n"
      "A tombstone has (deleted: KEY) for DATA. -o raw prints each payload unchanged, followed by a line break;\n"
      "-o ndjson or json prints one object per event.\n"
      "A subscription to one topic ends after the event that closes it, except in a group.\n"
      "After a gap, the exit code is 1.");
  verb->callback([&] {
    take_partition(options.from, options.partition);
    take_partition(options.until, options.partition);
    invocation.exit_code = run_sub(options, invocation);
  });
}

}  // namespace weir::cli
