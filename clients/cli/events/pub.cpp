#include "clients/cli/events/pub.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cerrno>

#include "clients/cli/base/header_option.hpp"
#include "clients/cli/base/print_events.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/json_slices.hpp"
#include "values/event_marks.hpp"
#include "values/json_slices.hpp"
#include "values/quantity.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

using client::errc;
using client::failure;
using client::Result;

/// A batch body's limit (docs/api/limits.md): a broker takes nothing larger in one request.
constexpr std::size_t kInputBytesMax = 8U << 20U;

constexpr double kRateMin = 1e-6;
constexpr double kRateMax = 1e9;

/// As with other tools, `-` in place of a payload or a file means standard input.
bool is_stdin(const std::string& name) {
  return name.empty() || name == "-";
}

/// The input: --from-file, whose descriptor it owns, or standard input, which stays open.
class Input {
 public:
  explicit Input(const std::string& file)
      : descriptor_(is_stdin(file) ? STDIN_FILENO : ::open(file.c_str(), O_RDONLY | O_CLOEXEC)) {}
  ~Input() {
    if (descriptor_ > STDERR_FILENO) { ::close(descriptor_); }
  }
  Input(const Input&) = delete;
  Input& operator=(const Input&) = delete;
  [[nodiscard]] int descriptor() const { return descriptor_; }
  /// Returns why the input cannot be read; empty if nothing speaks against it.
  [[nodiscard]] std::string problem() const {
    struct stat status{};
    if (descriptor_ < 0 || ::fstat(descriptor_, &status) != 0) { return system_text(errno); }
    return S_ISDIR(status.st_mode) ? "it is a folder" : "";
  }

 private:
  int descriptor_;  // -1: it could not be opened
};

Result<std::string> read_whole(int descriptor) {
  std::string bytes;
  while (bytes.size() <= kInputBytesMax) {
    const auto before = bytes.size();
    bytes.resize(before + 65'536);
    const auto got = ::read(descriptor, bytes.data() + before, 65'536);
    bytes.resize(before + static_cast<std::size_t>(got > 0 ? got : 0));
    if (got == 0) { return bytes; }
    if (got < 0 && errno != EINTR) { return failure(errc::refused, system_text(errno)); }
  }
  return failure(errc::refused, "the input is larger than 8 MiB; --lines publishes it line by line");
}

/// Names the option for what this header says in an HTTP request; empty if it is only kept. Taken for a stored header,
/// an id copied from a curl command would let a repeat be stored twice.
std::string_view option_for(std::string_view header) {
  if (header == "idempotency-key" || header == "weir-id") { return "--id"; }
  return header == "weir-key" ? "--key" : "";
}

std::string header_advice(const std::string& name, std::string_view option) {
  return "give the value of " + name + " with " + std::string(option) + ", or name the header Weir-H-" + name +
         " to store it with the event";
}

/// Collects what all events share. As with curl, the content type may be given as a header.
Result<client::OutgoingEvent> shared_parts(const PubOptions& options) {
  client::OutgoingEvent event{.data = {},
                              .id = options.id,
                              .source = {},
                              .key = options.key,
                              .content_type = options.content_type,
                              .headers = {}};
  for (const auto& header : options.headers) {
    const auto split = split_header(header);
    if (!split) { return std::unexpected(split.error()); }
    const auto& [name, value] = *split;
    const std::string lower = values::lower(name);
    if (const std::string_view option = option_for(lower); !option.empty()) {
      return failure(errc::bad_argument, header_advice(name, option));
    }
    if (lower == "content-type") {
      event.content_type = value;
    } else {
      event.headers.emplace_back(stored_name(name), value);
    }
  }
  return event;
}

Result<void> take_schedule(client::OutgoingEvent& event, const PubOptions& options) {
  constexpr std::uint64_t kDelayMaxMs = std::uint64_t{366} * 24 * 60 * 60 * 1000;  // docs/api/publishing.md
  if (!options.delay.empty()) {
    const auto delay_ms = values::parse_span_ms(options.delay);
    if (!delay_ms || *delay_ms > kDelayMaxMs) {
      return failure(errc::bad_argument, "--delay must be a duration of up to 366 days, such as 30s, 10m or 7d, not " +
                                             values::quoted(options.delay));
    }
    event.delay = std::chrono::milliseconds(static_cast<std::int64_t>(*delay_ms));
  }
  event.deliver_at = values::trim(options.deliver_at);
  if (!options.deliver_at.empty() && !values::parse_time(event.deliver_at)) {
    return failure(errc::bad_argument,
                   "--at must be a time such as 2027-01-31T09:00:00Z, not " + values::quoted_time(options.deliver_at));
  }
  return {};
}

Result<void> take_marks(client::OutgoingEvent& event, const PubOptions& options) {
  event.last = options.last && !options.lines;  // of lines, only the last one closes
  event.replace = options.replace;
  if (options.ttl.empty()) { return {}; }
  const auto ttl_ms = values::parse_span_ms(options.ttl);
  if (!ttl_ms || *ttl_ms == 0 || *ttl_ms > values::kTtlMsMax) {
    return failure(errc::bad_argument,
                   "--ttl must be a duration of 1ms to 366 days, such as 30s, not " + values::quoted(options.ttl));
  }
  event.ttl = std::chrono::milliseconds(static_cast<std::int64_t>(*ttl_ms));
  return {};
}

/// The command as it was typed, changed to publish each line as JSON.
std::string command_for_json_lines(const CLI::App& verb) {
  std::string command = "weir pub";
  for (const CLI::Option* option : verb.get_options()) {
    const std::string name = option->get_name();
    if (name == "--lines" || name == "--expect") { continue; }
    for (const std::string& value : option->results()) {
      if (name == "--id") {
        command.append(" --id-template ").append(shell_word(value + "-{line}"));
        continue;
      }
      if (!option->get_positional()) { command.append(" ").append(name); }
      if (option->get_items_expected_max() > 0) { command.append(" ").append(shell_word(value)); }
    }
  }
  return command + " --lines --content-type application/json";
}

/// Takes the type from the file's name if nothing else gives it. A damaged .json file is then refused; without a type
/// the broker would store it as text. Lines stay text, or a script that retries with the same ids would get 422.
void take_type_from_name(client::OutgoingEvent& event, const PubOptions& options, const CLI::App& verb) {
  if (!event.content_type.empty()) { return; }
  const std::string name = values::lower(options.from_file);
  const bool has_json_lines = name.ends_with(".ndjson") || name.ends_with(".jsonl");
  if (options.lines && (has_json_lines || name.ends_with(".json"))) {
    say("weir: each line is stored as text; to store it as JSON: " + command_for_json_lines(verb));
  } else if (has_json_lines) {
    say("weir: the whole file is one event; to publish each line as JSON: " + command_for_json_lines(verb));
    say("weir: for whole events, as 'weir sub -o ndjson' prints them, the type is application/x-ndjson");
  } else if (name.ends_with(".json")) {
    event.content_type = "application/json";
  }
}

Result<void> check(const PubOptions& options) {
  if (options.data == "-" && !is_stdin(options.from_file)) {
    return failure(errc::bad_argument, "DATA '-' reads standard input; it cannot be used with --from-file");
  }
  if (options.data && options.data != "-" && (options.lines || !options.from_file.empty())) {
    return failure(errc::bad_argument, "DATA cannot be used with --lines or --from-file");
  }
  if (options.lines && !options.id.empty()) {
    return failure(errc::bad_argument, "--id names one event; for --lines use --id-template");
  }
  if (options.lines && options.expect) {
    return failure(errc::bad_argument,
                   "--expect guards one request, and --lines sends many; without --lines, --content-type "
                   "application/x-ndjson stores several events together");
  }
  if (!options.lines && (!options.id_template.empty() || options.rate > 0)) {
    return failure(errc::bad_argument, "--id-template and --rate need --lines");
  }
  return {};
}

/// Without a type, whatever is not JSON is text. That is rarely meant for {a:1}, which is what some shells leave of
/// {"a":1}.
void tell_of_broken_json(const client::OutgoingEvent& event) {
  const std::string_view text = values::trim(event.data);
  const bool has_braces = text.starts_with('{') && text.ends_with('}');
  if (!event.content_type.empty() || !has_braces || values::json_members(text)) { return; }
  say("weir: the payload looks like JSON but is not, so it is text; with --content-type application/json, the broker "
      "refuses it and shows the mistake");
}

ExitCode publish_one(const client::OutgoingEvent& event, const PubOptions& options, const Invocation& invocation) {
  tell_of_broken_json(event);
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(std::move(*settings));
  broker.learn_members();  // before the clock starts, so that the time shown covers only the publish
  const auto start = client::Clock::now();
  const auto published =
      options.expect ? broker.publish_expecting(options.topic, event, *options.expect, options.expected_partition)
                     : broker.publish_body(options.topic, event);
  if (!published) { return report(published.error()); }
  if (options.quiet) { return ExitCode::ok; }
  const auto took = client::Clock::now() - start;
  for (const auto& one : published->results) { print_published(one, took, invocation.output()); }
  return ExitCode::ok;
}

ExitCode run_pub(const CLI::App& verb, const PubOptions& options, const Invocation& invocation) {
  if (auto checked = check(options); !checked) { return report(checked.error()); }
  auto event = shared_parts(options);
  if (!event) { return report(event.error()); }
  if (auto taken = take_schedule(*event, options); !taken) { return report(taken.error()); }
  if (auto taken = take_marks(*event, options); !taken) { return report(taken.error()); }
  take_type_from_name(*event, options, verb);
  if (options.data && options.data != "-") {
    event->data = *options.data;
    return publish_one(*event, options, invocation);
  }
  const Input input(options.from_file);
  if (const std::string problem = input.problem(); !problem.empty()) {
    say("weir: " + (is_stdin(options.from_file) ? "standard input" : escape(options.from_file)) + ": " + problem);
    return ExitCode::usage;
  }
  if (options.lines) { return publish_lines(input.descriptor(), options, *event, invocation); }
  auto bytes = read_whole(input.descriptor());
  if (!bytes) { return report(bytes.error()); }
  event->data = std::move(*bytes);
  return publish_one(*event, options, invocation);
}

}  // namespace

void print_published(const client::Published& published, std::chrono::nanoseconds took, Format format) {
  print_data(format == Format::json || format == Format::ndjson ? published_json(published)
                                                                : published_line(published, took));
}

void add_pub(CLI::App& root, Invocation& invocation, PubOptions& options) {
  auto* verb = root.add_subcommand("pub", "Publish an event, or every line of a file");
  verb->add_option("TOPIC", options.topic, "The topic to publish to")->required();
  verb->add_option("DATA", options.data, "The payload; if left out or '-', all of standard input is one event");
  verb->add_option("--id", options.id, "The event's id; repeats with the same id are stored once")
      ->check(check_not_empty, "", "");
  verb->add_option("--key", options.key, "The event's key");
  auto* delay = verb->add_option("--delay", options.delay,
                                 "Deliver it after this time, such as 10m; 'weir id --cancel' cancels it")
                    ->check(check_not_empty, "", "");
  verb->add_option("--at", options.deliver_at, "Deliver it at this time, such as 2027-01-31T09:00:00Z")
      ->check(check_not_empty, "", "")
      ->excludes(delay);
  verb->add_flag("--replace", options.replace, "With a delay and a key: replace the event that waits with this key");
  verb->add_option("--ttl", options.ttl,
                   "Delete its key after this time, such as 30s, unless the key has a newer event")
      ->check(check_not_empty, "", "");
  verb->add_flag("--last", options.last,
                 "Close the topic with this event. With --lines: with the last line, so each line waits for the next")
      ->excludes("--delay", "--at", "--ttl", "--replace");
  verb->add_option("-H,--header", options.headers, "'Name: value', kept with the event; may be repeated")
      ->allow_extra_args(false);
  verb->add_option("--content-type", options.content_type,
                   "Default: JSON for a file named .json, else the broker decides; with --lines, text/plain, or bytes "
                   "for a line that is not UTF-8");
  verb->add_flag("--lines", options.lines,
                 "Publish each line as an event, in batches. The CR of a CR LF is kept. With --content-type "
                 "text/csv or a file named .csv, each row is an event. With --content-type "
                 "application/x-ndjson, each "
                 "line is a whole event, as printed by sub -o ndjson");
  verb->add_option_function<std::string>(
      "--expect",
      [&options](const std::string& text) {
        options.expect = take_offset(text, options.expected_partition, "--expect");
      },
      "Store the event only if this is the topic's next offset, or PARTITION:OFFSET; 0: only as its first. "
      "Else exit with 1");
  verb->add_option("--from-file", options.from_file, "Read this instead of standard input");
  verb->add_option("--id-template", options.id_template,
                   "With --lines: builds a line's id from {line} (its number, from 1) and {hash} (64-bit FNV-1a of its "
                   "bytes, 16 hex digits), e.g. '{line}:{hash}'");
  verb->add_option("--rate", options.rate, "With --lines: at most this many events per second")
      ->check(CLI::Range(kRateMin, kRateMax));
  verb->add_flag("-q,--quiet", options.quiet, "Do not print a line per event");
  add_shared_options(*verb, invocation);
  verb->footer("Times are UTC. Put a payload that begins with '-' after '--'; '-' alone is standard input.");
  verb->callback([&, verb] { invocation.exit_code = run_pub(*verb, options, invocation); });
}

}  // namespace weir::cli
