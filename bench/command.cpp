#include "bench/command.hpp"

#include <fmt/format.h>
#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <memory>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "bench/options.hpp"
#include "bench/protocol.hpp"
#include "bench/route.hpp"
#include "bench/run.hpp"
#include "bench/verdict.hpp"
#include "bench/workers.hpp"
#include "clients/cli/base/discovery.hpp"
#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/stop_signals.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/client.hpp"
#include "clients/cpp/pages.hpp"
#include "clients/cpp/topics.hpp"
#include "values/quantity.hpp"
#include "values/secret.hpp"
#include "wire/entry_limits.hpp"

namespace weir::bench {

namespace {

using client::errc;
using client::failure;
using client::Result;

/// At each end of a topic, to tell whose it is.
constexpr std::uint64_t kSampledEvents = 100;
/// Events for `sub`: five seconds at 100,000/s, or 2 s of a fast reader. Enough for a figure, few enough to wait for.
constexpr std::uint64_t kReadEvents = 500'000;
constexpr double kFanoutRate = 1000;
constexpr std::size_t kFanoutReaders = 100;
/// How the events for `sub` are published.
constexpr std::size_t kFillBatch = 1000;
constexpr double kFillSeconds = 600;
/// With large payloads, the defaults of --events (for `sub`), --in-flight and --rate shrink to these sizes.
constexpr std::size_t kDefaultReadBytes = std::size_t{256} << 20U;
constexpr std::size_t kDefaultInFlightBytes = std::size_t{16} << 20U;
constexpr double kDefaultPublishedBytesPerS = 16 << 20U;
constexpr double kDefaultDeliveredBytesPerS = 128 << 20U;
/// What is in flight may all be in this program's buffers.
constexpr std::uint64_t kInFlightBytesMax = std::uint64_t{4} << 30U;
/// One event in a quarter of an hour; due times then fit into 64 bits.
constexpr double kRateMin = 0.001;
constexpr std::size_t kTopicBytesMax = 255;
/// After Ctrl-C: for the counters of nodes that do not respond, and the requests in flight.
constexpr std::chrono::seconds kStopGrace{20};
/// Some payloads are a fifth larger, and an event has at most 1 MiB.
constexpr std::size_t kJsonPayloadMax = 800'000;
/// The largest key, `key-` and a number, with its name and quotes in JSON.
constexpr std::size_t kKeyBytesMax = 24;
/// A pack compresses blocks of this size, so a smaller file is in each of them more than once.
constexpr std::size_t kFileBytesMin = std::size_t{256} << 10U;

/// The options that CLI11 fills in. Lives as long as the parser.
struct Command {
  explicit Command(cli::ExitCode& code) : invocation(code) {}
  cli::Invocation invocation;
  BenchOptions options;
  std::optional<WorkerOptions> workers;  ///< `group`, which fills its topic as `sub` does
  std::string protocol;
  std::string data = "text";
  std::string repeats = "0%";
  std::string file;
  std::vector<std::string> headers;
  bool no_ids = false;
  bool json = false;
  bool force = false;
};

std::string random_run() {
  std::random_device device;
  return fmt::format("{:08x}", device());
}

/// Whether the topic has, or had, events that no benchmark has made. It is judged by its oldest and newest ones.
Result<bool> has_foreign_events(client::Client& broker, const std::string& topic) {
  const auto info = client::topic_info(broker, topic);
  if (!info) {
    // The run reports an invalid name, and a missing topic that may not be created.
    const unsigned status = info.error().problem ? info.error().problem->status : 0;
    if (status == 400 || status == 404) { return false; }
    return std::unexpected(info.error());
  }
  if (info->topic.delayed > 0) { return true; }
  if (info->topic.events == 0) { return info->topic.next_offset > 0 && !topic.starts_with("bench/"); }
  for (const client::PageOrder order : {client::PageOrder::asc, client::PageOrder::desc}) {
    const auto page =
        client::read(broker, topic, {.order = order, .limit = kSampledEvents, .payload = client::Payload::exact});
    if (!page) { return std::unexpected(page.error()); }
    if (!std::ranges::all_of(page->events, is_bench_payload, &client::ReceivedEvent::data)) { return true; }
  }
  return false;
}

/// Whoever names a topic for `pub` asks for events in it. The other commands sound as if they only read.
Result<void> check_topic_is_scratch(const Command& command, const client::ClientOptions& settings) {
  const BenchOptions& options = command.options;
  if (options.work == Work::pub || options.stored || command.force) { return {}; }
  client::Client broker(settings);
  const auto is_foreign = has_foreign_events(broker, options.topic);
  if (!is_foreign) { return std::unexpected(is_foreign.error()); }
  if (!*is_foreign) { return {}; }
  return failure(
      errc::refused,
      fmt::format("this would publish filler into {}, which is used for other events; leave --topic out, add "
                  "--force to publish there, or only read it: weir bench sub --stored --topic {}{}",
                  options.topic, cli::shell_word(options.topic), cli::broker_flags(command.invocation)));
}

Result<double> share_of(std::string text) {
  if (text.ends_with('%')) { text.pop_back(); }
  double percent = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), percent);
  if (parsed.ec != std::errc{} || parsed.ptr != text.data() + text.size() || std::isnan(percent) || percent < 0 ||
      percent >= 100) {
    return failure(errc::bad_argument, "--dup takes a percentage from 0% to below 100%");
  }
  return percent / 100;
}

/// Gives the options that the user has left out the values that suit the others.
void choose_defaults(const CLI::App& verb, BenchOptions& options) {
  if (options.data == Data::json && verb.count("--payload") == 0) { options.payload_size = kJsonPayloadDefault; }
  const std::size_t size = options.payload_size;
  if (options.work == Work::sub) {
    if (verb.count("--events") > 0) { return; }
    options.events = options.stored ? 0 : std::min<std::uint64_t>(kReadEvents, kDefaultReadBytes / size);
    return;
  }
  if (options.events > 0 && verb.count("--warm-up") == 0) { options.warm_up_s = 0; }
  if (verb.count("--in-flight") == 0) { options.in_flight = std::min(options.in_flight, kDefaultInFlightBytes / size); }
  if (options.readers > 0 && verb.count("--rate") == 0) {
    const double bytes_per_s =
        std::min(kDefaultPublishedBytesPerS, kDefaultDeliveredBytesPerS / static_cast<double>(options.readers));
    options.rate = std::clamp(std::floor(bytes_per_s / static_cast<double>(size)), 1.0, kFanoutRate);
  }
}

/// The payload, the key and the headers.
std::size_t largest_event(const BenchOptions& options) {
  std::size_t most = options.payload_size + (options.data == Data::json ? options.payload_size / 5 : 0);
  for (const PayloadLine& line : options.user.lines) { most = std::max(most, line.body.size()); }
  return most + (options.user.keys > 0 ? kKeyBytesMax : 0) + options.user.headers.json.size();
}

Result<void> take_user_data(const CLI::App& verb, Command& command) {
  BenchOptions& options = command.options;
  auto headers = event_headers(command.headers);
  if (!headers) { return failure(errc::bad_argument, std::move(headers.error())); }
  options.user.headers = *std::move(headers);
  if (verb.count("--file") == 0) { return {}; }
  auto lines = read_payload_lines(command.file);
  if (!lines) {
    return failure(errc::bad_argument, "--file " + values::shown_file_name(command.file) + ": " + lines.error());
  }
  std::size_t bytes = 0;
  for (const PayloadLine& line : *lines) { bytes += line.body.size(); }
  if (bytes < kFileBytesMin) { cli::say("--file has less than 256 KiB, so its lines repeat and pack too well"); }
  options.payload_size = (bytes + (lines->size() / 2)) / lines->size();
  const auto texts = std::ranges::count(*lines, BodyForm::text, &PayloadLine::form);
  if (texts > 0 && std::cmp_less(texts, lines->size())) {
    cli::say(fmt::format("--file: {} of {} lines are not JSON, and are sent as text", texts, lines->size()));
  }
  options.user.lines = *std::move(lines);
  options.user.stamps_ids = options.work == Work::e2e || options.work == Work::fanout;
  return {};
}

/// What the connections can have in flight: each as many whole requests as the others, and at least one.
std::size_t possible_in_flight(const BenchOptions& options) {
  const std::size_t round = options.batch * options.clients;
  const auto protocol = make_publish_protocol(options.protocol, client::Endpoint{}, nullptr);
  return round * std::clamp<std::size_t>(options.in_flight / round, 1, protocol->outstanding_max());
}

/// Returns why these options cannot be measured; empty if they can.
std::string fault_of(const BenchOptions& options) {
  if (std::isnan(options.seconds + options.warm_up_s + options.rate)) {
    return "--seconds, --warm-up and --rate take numbers";
  }
  if (options.rate > 0 && options.rate < kRateMin) { return fmt::format("--rate is 0, or at least {}", kRateMin); }
  if (options.data == Data::json &&
      (options.payload_size < kJsonPayloadMin || options.payload_size > kJsonPayloadMax)) {
    return fmt::format("--data json needs a --payload of {} to {}", kJsonPayloadMin, kJsonPayloadMax);
  }
  if (options.repeats > 0 && options.ids == Ids::none) { return "--dup needs ids"; }
  if (options.user.stamps_ids && options.ids == Ids::none) {
    return "--file needs ids, which carry the time of sending";
  }
  if (options.repeats > 0 && options.topics > 1) {
    return "--dup needs one topic: in another topic, the same id is a new event";
  }
  if (options.stored && options.topic.empty()) {
    return "--stored needs --topic, which names the topic with the events";
  }
  const std::size_t suffix_size = options.topics > 1 ? 1 + std::to_string(options.topics - 1).size() : 0;
  if (options.topic.size() + suffix_size > kTopicBytesMax) {
    return fmt::format("--topic may have at most {} bytes", kTopicBytesMax - suffix_size);
  }
  if (options.batch > 1 && options.protocol != Protocol::ndjson && options.protocol != Protocol::bin) {
    return fmt::format("--protocol {} carries one event per request; --batch needs ndjson or bin",
                       to_string(options.protocol));
  }
  if (const std::size_t most = wire::kBatchBytesMax / largest_event(options); options.batch > most) {
    return fmt::format("a batch has at most 8 MiB: with these events, --batch may be up to {}", most);
  }
  const std::uint64_t in_flight = possible_in_flight(options);
  if ((options.events > 0 ? std::min(in_flight, options.events) : in_flight) * options.payload_size >
      kInFlightBytesMax) {
    return "more than 4 GiB would be in flight: lower --in-flight, --clients, --batch or --payload";
  }
  return {};
}

Result<void> complete(const CLI::App& verb, Command& command) {
  BenchOptions& options = command.options;
  options.protocol = protocol_of(command.protocol).value_or(Protocol::ws);
  options.ids = command.no_ids ? Ids::none : Ids::every_event;
  options.data = command.data == "json" ? Data::json : Data::text;
  auto repeats = share_of(command.repeats);
  if (!repeats) { return std::unexpected(std::move(repeats.error())); }
  options.repeats = *repeats;
  if (auto taken = take_user_data(verb, command); !taken) { return taken; }
  choose_defaults(verb, options);
  if (std::string fault = fault_of(options); !fault.empty()) { return failure(errc::bad_argument, std::move(fault)); }
  if (options.events > 0) { options.batch = std::min<std::size_t>(options.batch, options.events); }
  const std::size_t asked = std::exchange(options.in_flight, possible_in_flight(options));
  if (options.work != Work::sub && verb.count("--in-flight") > 0 && asked != options.in_flight) {
    cli::say(fmt::format("--in-flight is {}, not {}: as near as --protocol, --clients and --batch allow",
                         options.in_flight, asked));
  }
  options.run = random_run();
  if (options.topic.empty()) { options.topic = "bench/" + options.run; }
  return {};
}

/// Runs with a line of progress, if stderr is a terminal. `task` is shown in place of "measuring".
Tally run_in_view(const BenchOptions& options, const Targets& targets, std::string_view task,
                  const std::atomic<bool>& stop) {
  if (!cli::is_terminal(cli::Stream::words)) { return run_bench(options, targets, {}, stop); }
  const auto show = [task](std::string_view doing, double seconds, double events_per_s, const Tally& so_far) {
    const Histogram& latency = so_far.delivering.count() > 0 ? so_far.delivering : so_far.acknowledging;
    std::string line = fmt::format("\r{:<10} {:6.1f} s  {:>9.0f} events/s", doing == "measuring" ? task : doing,
                                   seconds, events_per_s);
    if (latency.count() > 0) {
      line += fmt::format("  p50 {:.2f} ms  p99 {:.2f} ms", static_cast<double>(latency.quantile(0.5)) / 1e6,
                          static_cast<double>(latency.quantile(0.99)) / 1e6);
    }
    std::fputs((line + "\x1b[K").c_str(), stderr);
  };
  Tally tally = run_bench(options, targets, show, stop);
  std::fputs("\r\x1b[K", stderr);
  return tally;
}

/// Publishes the events that `sub` reads, before anything is measured. Others replace those that were not stored.
Result<void> fill_topic(const BenchOptions& options, Targets& targets, const std::atomic<bool>& stop) {
  cli::say(fmt::format("publishing {} events to read", options.events));
  BenchOptions fill = options;
  fill.work = Work::pub;
  fill.protocol = Protocol::bin;
  fill.batch = std::min(kFillBatch, wire::kBatchBytesMax / 2 / largest_event(options));
  fill.clients = 2;
  fill.readers = 0;
  fill.in_flight = 2 * fill.batch;
  fill.seconds = kFillSeconds;
  while (fill.events > 0) {
    const Tally tally = run_in_view(fill, targets, "publishing", stop);
    if (tally.failure) { return std::unexpected(*tally.failure); }
    if (stop) { return failure(errc::refused, "interrupted before anything was measured"); }
    if (tally.totals.stored == 0) {
      return failure(errc::refused, "the events to read were not stored: " +
                                        (tally.problems.empty() ? "no response" : tally.problems.begin()->first));
    }
    for (Target& target : targets.nodes) { target.leads = target.node == tally.last_leader; }
    fill.events -= tally.totals.stored;
    fill.run = random_run();
  }
  return {};
}

/// Topics outside bench/ may hold the user's own events, so no command is offered for them.
std::string removal_line(const BenchOptions& options, const cli::Invocation& invocation) {
  if (options.stored) { return {}; }
  if (!options.topic.starts_with("bench/")) {
    return "clean up     the events stay in " + cli::escape(options.topic) + "\n";
  }
  return "clean up     weir topic rm --match 'bench/**'" + cli::broker_flags(invocation) + "\n";
}

Result<void> measure_workers(const Command& command, const Targets& targets, client::ClientOptions settings,
                             const std::atomic<bool>& stop) {
  settings.servers.insert(settings.servers.begin(), targets.server());
  if (!targets.proxies.empty()) { settings.learning = client::Learning::off; }
  const WorkerTally tally = run_workers(command.options, *command.workers, settings, stop);
  if (tally.finished > 0 || !tally.failure) {
    cli::print_data(command.json ? workers_json(command.options, *command.workers, targets, tally)
                                 : workers_text(command.options, *command.workers, targets, tally) +
                                       removal_line(command.options, command.invocation));
  }
  if (tally.failure) { return std::unexpected(*tally.failure); }
  return {};
}

Result<void> measure(Command& command, Targets& targets, const client::ClientOptions& settings) {
  BenchOptions& options = command.options;
  std::atomic<bool> stop{false};
  const cli::StopSignals signals([&stop] { stop = true; }, kStopGrace);
  if (options.work == Work::sub && !options.stored) {
    if (auto filled = fill_topic(options, targets, stop); !filled) { return filled; }
  }
  if (command.workers) { return measure_workers(command, targets, settings, stop); }
  const Tally tally = run_in_view(options, targets, "measuring", stop);
  // A topic that the user has named may hold other events than --payload describes.
  if (options.work == Work::sub && tally.delivered > 0 && options.topic != "bench/" + options.run) {
    options.payload_size = (tally.delivered_bytes + (tally.delivered / 2)) / tally.delivered;
  }
  auto verdict = verdict_on(options, tally);
  if (verdict || tally.acknowledged > 0 || tally.delivered > 0) {
    cli::print_data(command.json ? report_json(options, targets, tally)
                                 : report_text(options, targets, tally) + removal_line(options, command.invocation));
  }
  return verdict;
}

Result<void> run(const CLI::App& verb, Command& command) {
  if (auto completed = complete(verb, command); !completed) { return completed; }
  auto settings = cli::client_options(command.invocation);
  if (!settings) { return std::unexpected(std::move(settings.error())); }
  auto targets = find_targets(*settings);
  if (!targets) { return std::unexpected(std::move(targets.error())); }
  if (verb.count("--topic") > 0) {
    settings->learning = client::Learning::off;
    if (auto checked = check_topic_is_scratch(command, *settings); !checked) { return checked; }
  }
  for (const std::string& warning : targets->warnings) {
    cli::say("weir: these figures are not those of durable writes; " + cli::escape(warning));
  }
  return measure(command, *targets, *settings);
}

/// Converts `1KiB` to bytes. Other text stays, for the option's own check.
std::string in_bytes(const std::string& text) {
  const auto bytes = values::parse_size(text, values::kSizeMax);
  return bytes ? std::to_string(*bytes) : text;
}

void add_numbers(CLI::App& verb, BenchOptions& options) {
  constexpr std::size_t kPayloadMax = std::size_t{1} << 20U;
  verb.add_option("--payload", options.payload_size,
                  "Size of an event, such as 1KiB; with --data json the average: 160 to 800000, 200 by default")
      ->transform(in_bytes, "", "")
      ->check(CLI::Range(kStampSize, kPayloadMax))
      ->capture_default_str();
  verb.add_option("--seconds", options.seconds,
                  "How long to measure, such as 10 or 1m; a maximum for `sub` and `group`")
      ->transform(cli::in_seconds, "", "")
      ->check(CLI::Range(0.1, 3'600.0))
      ->capture_default_str();
  verb.add_option("--topic", options.topic, "The topic to publish to (default: a new one, bench/<8 hex digits>)");
  if (options.work == Work::sub) {
    verb.add_option("--events", options.events,
                    "Events to publish first and then read; by default at most 256 MiB, and with --stored all")
        ->check(CLI::Range(1, 100'000'000))
        ->capture_default_str();
    return;
  }
  verb.add_option("--events", options.events, "Stop after this many, or when time is up; 0: no limit")
      ->transform(CLI::Validator(cli::read_whole_number, ""))
      ->capture_default_str();
  verb.add_option("--warm-up", options.warm_up_s, "Seconds to run before measuring; with --events, 0 by default")
      ->transform(cli::in_seconds, "", "")
      ->check(CLI::Range(0.0, 600.0))
      ->capture_default_str();
  verb.add_option("--batch", options.batch, "Events per request (ndjson, bin), of at most 8 MiB together")
      ->check(CLI::Range(1, 65'536))
      ->capture_default_str();
  verb.add_option("--in-flight", options.in_flight,
                  "Events without a response, over all connections; by default at most 16 MiB")
      ->check(CLI::Range(1, 10'000'000))
      ->capture_default_str();
  verb.add_option("--rate", options.rate,
                  "Open loop: events per second, however slow the broker is; latency counts from when an event was due")
      ->check(CLI::Range(0.0, 1e8))
      ->capture_default_str();
}

void add_content(CLI::App& verb, Command& command) {
  verb.add_option("--data", command.data, "text: log lines, with numbered ids; json: varied objects, with random ids")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  verb.add_option("--file", command.file,
                  "Send the lines of this file, or the elements of its JSON array, in turn as payloads")
      ->excludes("--data", "--payload");
  verb.add_option("--keys", command.options.user.keys, "Give the events this many different keys, in turn")
      ->check(CLI::Range(1, 1'000'000'000));
  verb.add_option("-H,--header", command.headers, "'Name: value', kept with every event; may be repeated")
      ->allow_extra_args(false);
}

std::shared_ptr<Command> add_verb(CLI::App& bench, cli::ExitCode& exit_code, Work work, const std::string& what,
                                  std::string_view name = {}) {
  const auto command = std::make_shared<Command>(exit_code);
  BenchOptions& options = command->options;
  options.work = work;
  if (work == Work::e2e || work == Work::fanout) { options.rate = kFanoutRate; }
  if (work != Work::pub) { options.readers = work == Work::fanout ? kFanoutReaders : 1; }
  if (work == Work::sub) { options.events = kReadEvents; }
  if (work == Work::sub) { options.warm_up_s = 0; }
  command->protocol = work == Work::sub ? "ndjson" : "ws";
  auto* verb = bench.add_subcommand(std::string(name.empty() ? to_string(work) : name), what);
  cli::add_broker_options(*verb, command->invocation);
  verb->add_option("--protocol", command->protocol,
                   "http or ndjson, with one request in flight on each connection; ws or bin, with many")
      ->check(CLI::IsMember({"http", "ndjson", "ws", "bin"}))
      ->capture_default_str();
  add_numbers(*verb, options);
  add_content(*verb, *command);
  if (work != Work::sub) {
    verb->add_option("--clients", options.clients, "Publishing connections")
        ->check(CLI::Range(1, 10'000))
        ->capture_default_str();
    verb->add_option("--dup", command->repeats, "Share of events that are sent a second time, e.g. 10%")
        ->capture_default_str();
    verb->add_flag("--no-ids", command->no_ids, "Publish events without ids, so without deduplication");
  }
  if (work == Work::pub) {
    verb->add_option("--topics", options.topics, "Send requests to this many topics in turn: TOPIC/0, TOPIC/1 ...")
        ->check(CLI::Range(1, 1'000'000))
        ->capture_default_str();
  }
  if (work == Work::sub) {
    verb->add_flag("--stored", options.stored, "Read what the topic holds already, whatever --payload and --data say")
        ->excludes("--keys", "--header", "--file");
  }
  if (work != Work::pub) {
    auto* force = verb->add_flag("--force", command->force, "Publish to --topic even if it is used for other events");
    if (work == Work::sub) { force->excludes("--stored"); }
    verb->add_option("--readers", options.readers, "Reading connections")
        ->check(CLI::Range(1, 10'000))
        ->capture_default_str();
  }
  verb->add_flag("--json", command->json, "Print one JSON object instead of text");
  verb->callback([command, verb] {
    const auto done = run(*verb, *command);
    command->invocation.exit_code = done ? cli::ExitCode::ok : cli::report(done.error());
  });
  return command;
}

void add_group_verb(CLI::App& bench, cli::ExitCode& exit_code) {
  const auto command = add_verb(bench, exit_code, Work::sub,
                                "Publish events, and measure how fast a group's workers finish them", "group");
  CLI::App& verb = *bench.get_subcommand("group");
  for (const char* const name : {"--protocol", "--stored", "--readers"}) { verb.remove_option(verb.get_option(name)); }
  verb.get_option("--events")->description("Events to publish first and then finish; by default at most 256 MiB");
  WorkerOptions& workers = command->workers.emplace();
  verb.add_option("--workers", workers.workers, "Workers, each with a connection of its own")
      ->check(CLI::Range(1, 512))
      ->capture_default_str();
  verb.add_option("--max", workers.claim_events, "Events in a claim")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
}

}  // namespace

void add_bench(CLI::App& root, cli::ExitCode& exit_code) {
  auto* bench = root.add_subcommand("bench", "Measure this cluster");
  bench->require_subcommand(1);
  add_verb(*bench, exit_code, Work::pub, "Measure publishing: events acknowledged per second, and their latency");
  add_verb(*bench, exit_code, Work::sub, "Publish events, and measure how fast they are read; --stored only reads");
  add_verb(*bench, exit_code, Work::e2e, "Measure the time from sending an event to its arrival at a reader");
  add_verb(*bench, exit_code, Work::fanout, "The same as e2e with many readers");
  add_group_verb(*bench, exit_code);
  bench->footer(
      "All requests go to the leader, or to the proxy that --server names. Ctrl-C prints the figures so far.\n"
      "The topics stay until you remove them: weir topic rm --match 'bench/**'");
}

}  // namespace weir::bench
