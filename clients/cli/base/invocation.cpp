#include "clients/cli/base/invocation.hpp"

#include <unistd.h>
#include <ranges>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <optional>
#include <utility>

#include "clients/cli/base/discovery.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/base/token_file.hpp"
#include "values/quantity.hpp"
#include "values/source.hpp"
#include "values/typed.hpp"

namespace weir::cli {

Format Invocation::output() const {
  if (format == "json") { return Format::json; }
  if (format == "ndjson") { return Format::ndjson; }
  return format == "raw" ? Format::raw : Format::table;
}

std::string in_seconds(const std::string& text) {
  const auto ms = values::parse_span_ms(text);
  return ms ? std::to_string(static_cast<double>(*ms) / 1000) : std::string(values::trim(text));
}

std::string broker_flags(const Invocation& invocation) {
  const auto flag = [](const std::string& name, const std::string& value) {
    return value.empty() ? "" : " " + name + " " + shell_word(value);
  };
  return flag("--server", invocation.server) + flag("--ca", invocation.ca_file) +
         flag("--token-file", invocation.token_file);
}

void add_broker_options(CLI::App& verb, Invocation& invocation) {
  // CLI11's envname() would also set this one text from the environment for every verb that was not called.
  verb.add_option(
      "--server", invocation.server,
      "HOST:PORT[,HOST:PORT...], or https://HOST:PORT over TLS, with the /PATH of a proxy if it has one; the other "
      "members are learned from it. With a token, HOST:PORT beyond loopback means https. Default: "
      "WEIR_SERVER, else a running 'weir dev', else 127.0.0.1:7400");
  verb.add_option("--ca", invocation.ca_file,
                  "The file with the certificates of the authorities to trust, for https. Default: WEIR_CA, else those "
                  "that this machine trusts");
  add_token_option(verb, invocation.token_file);
}

void add_time_option(CLI::App& verb, const std::string& name, double& seconds, const std::string& help) {
  verb.add_option(name, seconds, help + ": seconds, or a time such as 500ms or 1m")
      ->transform(in_seconds, "", "")
      ->check(CLI::Range(0.001, 86'400.0))
      ->capture_default_str();
}

std::chrono::milliseconds as_milliseconds(double seconds) {
  return std::chrono::round<std::chrono::milliseconds>(std::chrono::duration<double>(seconds));
}

void add_shared_options(CLI::App& verb, Invocation& invocation) {
  add_broker_options(verb, invocation);
  add_time_option(verb, "--timeout", invocation.timeout_s, "How long to keep trying");
  add_output_option(verb, invocation);
}

void add_output_option(CLI::App& verb, Invocation& invocation) {
  verb.add_option("-o,--output", invocation.format, "Output format")
      ->transform(values::word, "", "")
      ->check(CLI::IsMember({"table", "json", "ndjson", "raw"}))
      ->capture_default_str();
}

std::string check_not_empty(const std::string& text) {
  return text.empty() ? "the value is empty; leave the option out if none is meant" : "";
}

std::string read_whole_number(std::string& text) {
  constexpr std::uint64_t kNumberMax = (std::uint64_t{1} << 53U) - 1;  // the largest offset (docs/api.md)
  const auto number = values::parse_count(text, 0, kNumberMax);
  if (!number) { return "must be " + number.error(); }
  text = std::to_string(*number);
  return {};
}

namespace {

/// A flag's value, else that of the variable. A flag is empty when a shell passes a variable that is not set.
std::optional<values::Given> given(std::string_view flag, const std::string& value, const std::string& variable) {
  const bool has_flag = !values::trim(value).empty();
  return values::first_given({.flag = flag,
                              .flag_value = has_flag ? std::optional(value) : std::nullopt,
                              .variables = {variable},
                              .in_file = std::nullopt},
                             values::process_environment);
}

}  // namespace

client::Result<client::ClientOptions> client_options(const Invocation& invocation) {
  const auto named = given("server", invocation.server, "WEIR_SERVER");
  auto servers = find_servers(named ? named->value : "", Places::from_environment());
  if (!servers && named) { servers.error().text = named->origin + ": " + servers.error().text; }
  if (!servers) { return std::unexpected(std::move(servers.error())); }
  auto token = find_token_and_file(invocation.token_file);
  if (!token) { return std::unexpected(std::move(token.error())); }
  client::ClientOptions options;
  options.servers = std::move(servers->endpoints);
  options.token = std::move(token->token);
  options.token_file = std::move(token->file);
  options.ca_file = std::move(servers->ca_file);
  if (const auto ca = given("ca", invocation.ca_file, "WEIR_CA"); ca && options.ca_file.empty()) {
    options.ca_file = values::trim(ca->value);
  }
  options.deadline = std::chrono::milliseconds(static_cast<std::int64_t>(invocation.timeout_s * 1000));
  if (invocation.accepts_stale) {
    options.on_stale = [was_said = false]() mutable {
      if (!std::exchange(was_said, true)) { say(kStaleWarning); }
    };
  }
  return options;
}

client::Result<client::Endpoint> address_of_member(const std::string& http, const client::Client& broker) {
  auto endpoint = client::parse_endpoint(http);
  if (endpoint && broker.members().accepts(*endpoint)) { return broker.members().with_given_path(*endpoint); }
  return client::failure(client::errc::unreachable, "its address " + http + " cannot be used from here");
}

namespace {

bool needs_escapes(std::string_view data) {
  return std::ranges::any_of(data, [](char c) { return static_cast<unsigned char>(c) >= 0x7F; }) &&
         is_terminal(Stream::data);
}

}  // namespace

std::string fit_for_stdout(std::string_view data) {
  return needs_escapes(data) ? escape_in_json(data) : std::string(data);
}

void print_data(std::string_view data) {
  needs_escapes(data) ? print_raw(escape_in_json(data)) : print_raw(data);
}

// A failed write sets the error flag of stdout, which flush_data reads.
void print_raw(std::string_view bytes) {
  static_cast<void>(std::fwrite(bytes.data(), 1, bytes.size(), stdout));
}

ExitCode flush_data(ExitCode code) {
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) { return code; }
  say("weir: standard output cannot be written");
  return code == ExitCode::ok ? ExitCode::refused : code;
}

void say(std::string_view words) {
  std::string text;
  for (const auto line : std::views::split(words, '\n')) { text += escape({line.begin(), line.end()}) + '\n'; }
  static_cast<void>(std::fwrite(text.data(), 1, text.size(), stderr));
}

ExitCode exit_code_of(client::errc code) {
  switch (code) {
    case client::errc::refused:
    case client::errc::bad_answer:
      return ExitCode::refused;
    case client::errc::bad_argument:
      return ExitCode::usage;
    case client::errc::unreachable:
      return ExitCode::unreachable;
    case client::errc::outcome_unknown:
      return ExitCode::outcome_unknown;
  }
  return ExitCode::refused;
}

ExitCode report(const client::Error& error) {
  std::string line = "weir: " + escape(error.text);
  if (error.code == client::errc::outcome_unknown) {
    line += "; the outcome is unknown: repeat the command if the event has an id";
  } else if (error.needs_token()) {
    line += "; " + std::string(kNameAToken);
  } else if (error.code == client::errc::unreachable && !error.problem) {
    line +=
        "; no broker answered: start one with 'weir dev' or name one with --server, as https://HOST:PORT if it uses "
        "TLS";
  }
  say(line);
  return exit_code_of(error.code);
}

ExitCode refuse(std::string_view why) {
  say("weir: " + escape(why));
  return ExitCode::refused;
}

bool is_terminal(Stream stream) {
  return ::isatty(stream == Stream::data ? STDOUT_FILENO : STDERR_FILENO) == 1;
}

}  // namespace weir::cli
