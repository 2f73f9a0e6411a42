#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <vector>

namespace CLI {
class App;
}

/// The command line of the one binary `weir`. broker/main.cpp calls `run` and passes in the commands that need a
/// broker; clients/ never includes broker/.
namespace weir::cli {

/// Exit codes. Scripts rely on them (clients/cli/README.md).
enum class ExitCode : int { ok = 0, refused = 1, usage = 2, unreachable = 3, outcome_unknown = 4 };

/// What the settings of a broker on this machine say that `weir doctor` has to know.
struct LocalBroker {
  struct Certificate {
    std::string file;
    std::uint64_t end_s = 0;  ///< in Unix time
    std::string fault;        ///< why it cannot be used; empty: it can
  };
  std::string data;              ///< the folder of its data
  std::string http;              ///< where it listens for clients, as HOST:PORT
  std::string raft;              ///< and for members
  std::string url;               ///< where clients reach it
  std::string admin_token_file;  ///< empty: there is none
  /// The files that only the broker's user may be able to read.
  std::vector<std::string> secrets;
  std::vector<Certificate> certificates;
  std::string settings = {};  ///< as `weir config show` prints them
  /// Makes requests to the broker's bucket, and says in one line what works or what is wrong. Null: there is no bucket.
  std::function<std::expected<std::string, std::string>()> try_bucket = {};
};

/// A pack in the data folder of a stopped node.
struct LocalPack {
  std::string folder;
  std::uint64_t number = 0;
  bool is_confirmed = false;  ///< --yes
};

/// What the broker adds to the command line.
struct ServerCommands {
  /// Adds `serve`, `dev` and others to `root`, before anything is parsed. A command registered here reports by
  /// assigning `exit_code` inside its CLI11 callback; `exit_code` is ExitCode::ok until then, and it outlives the
  /// parsing. A callback may throw: std::exception becomes one line on stderr and ExitCode::usage, since what throws at
  /// start-up is a setting or a data folder that cannot be used.
  ///
  ///     auto* serve = root.add_subcommand("serve", "Run one broker");
  ///     serve->callback([&exit_code] { exit_code = serve_until_stopped(); });
  std::function<void(CLI::App& root, ExitCode& exit_code)> add;
  /// Reads the settings in this file; empty: those without a file. The error names the setting.
  std::function<std::expected<LocalBroker, std::string>(const std::string& config_file)> local_broker = {};
  /// `weir give-up --data`. It may throw like a callback.
  std::function<ExitCode(const LocalPack&)> give_up_pack = {};
};

/// Parses the command line and runs the verb; returns the exit code. Without `server.add` there is no `serve`.
/// Call once, on the main thread, before any other thread is started: `dev` blocks signals and forks.
[[nodiscard]] int run(int argc, char** argv, const ServerCommands& server);

}  // namespace weir::cli
