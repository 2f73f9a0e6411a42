#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "clients/cli/cli.hpp"
#include "clients/cpp/client.hpp"

namespace CLI {
class App;
}

/// What every client verb shares: how it finds a broker, how long it tries, how it prints and how it fails.
namespace weir::cli {

inline constexpr std::string_view kStaleWarning = "weir: this member is stale, and may lack acknowledged writes";

enum class Format { table, json, ndjson, raw };

struct Invocation {
  explicit Invocation(ExitCode& code) : exit_code(code) {}

  std::string server;            ///< --server; empty: not given
  std::string token_file;        ///< --token-file; empty: not given
  std::string ca_file;           ///< --ca; empty: not given
  std::string format = "table";  ///< -o
  double timeout_s = 10;         ///< --timeout
  bool accepts_stale = false;    ///< --stale
  ExitCode& exit_code;

  [[nodiscard]] Format output() const;
};

/// Adds the options above to one verb. They are not options of the root, because then a payload that equals the name of
/// a verb would be taken for that verb.
void add_shared_options(CLI::App& verb, Invocation& invocation);
/// Adds only those that find a broker and show it a token: --server, --ca and --token-file.
void add_broker_options(CLI::App& verb, Invocation& invocation);
/// Adds only -o.
void add_output_option(CLI::App& verb, Invocation& invocation);
/// Adds an option for a time from a millisecond to a day.
void add_time_option(CLI::App& verb, const std::string& name, double& seconds, const std::string& help);
/// The value of such an option.
[[nodiscard]] std::chrono::milliseconds as_milliseconds(double seconds);

/// For CLI11's check(): refuses an empty value, which scripts pass when a variable is not set. Leaving the option out
/// would mean something else: no id, no group, or the broker's default.
[[nodiscard]] std::string check_not_empty(const std::string& text);
/// For CLI11's transform(): reads a whole number. CLI11 alone takes 010 for 8, and -1 for the largest number.
[[nodiscard]] std::string read_whole_number(std::string& text);

/// For CLI11's transform(): converts `500ms` or `1m` to seconds. A number without a unit is in seconds.
[[nodiscard]] std::string in_seconds(const std::string& text);

/// The options that lead another command to the same brokers, each behind a blank, for advice.
[[nodiscard]] std::string broker_flags(const Invocation& invocation);

/// Options for the library: the servers (from the flag, the environment or what runs here), the authorities that vouch
/// for them, the token and the time limit.
[[nodiscard]] client::Result<client::ClientOptions> client_options(const Invocation& invocation);

/// Where a member that calls itself reachable at `http` can be asked, as `broker` was. The error says why it cannot.
[[nodiscard]] client::Result<client::Endpoint> address_of_member(const std::string& http, const client::Client& broker);

/// Writes JSON, or text that is escaped already, to stdout. `flush_data` tells whether that succeeded.
void print_data(std::string_view data);
/// The same for a payload of -o raw, which keeps every byte on a terminal too.
void print_raw(std::string_view bytes);
/// What print_data writes: on a terminal, JSON has no character that could move the cursor or reverse text.
[[nodiscard]] std::string fit_for_stdout(std::string_view data);

/// Flushes stdout and returns `code`. If stdout cannot be written, reports that and returns `refused` in place of `ok`.
[[nodiscard]] ExitCode flush_data(ExitCode code);

/// Writes text and a line break to stderr. Control characters other than line breaks are escaped.
void say(std::string_view words);

[[nodiscard]] ExitCode exit_code_of(client::errc code);
/// Prints what went wrong and returns the matching exit code.
ExitCode report(const client::Error& error);
/// Prints why a command does nothing, and returns `refused`.
ExitCode refuse(std::string_view why);

enum class Stream { data, words };
[[nodiscard]] bool is_terminal(Stream stream);

}  // namespace weir::cli
