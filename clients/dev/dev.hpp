#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "clients/cli/cli.hpp"
#include "clients/dev/playground/playground.hpp"

namespace weir::cli {

struct DevOptions {
  unsigned nodes = 3;
  std::string dir;                          ///< empty: a temporary folder
  std::uint16_t port = 7400;                ///< HTTP port of n1; n2 gets `port` + 2, … 0: any free ports
  std::optional<std::uint16_t> raft_port;   ///< Raft port of n1; `port` + 1 unless given
  bool kafka = false;                       ///< each node has a port for Kafka clients
  std::optional<std::uint16_t> kafka_port;  ///< that of n1; n2 gets the next one, … 0: any free ports
  double restart_after_s = 3;
  bool verbose = false;
  bool tls = false;           ///< clients and members encrypt their connections
  bool tokens = false;        ///< clients must show a token
  std::string token_file;     ///< --token-file; needed if the data in `dir` has tokens
  std::string victim;         ///< what `dev kill` kills: "leader" or a node
  bool playground = false;    ///< the console can stop nodes and cut links
  PlaygroundOptions between;  ///< of `dev playground`, the process that does it
};

void add_dev(CLI::App& root, ExitCode& exit_code, DevOptions& options);

/// Runs a cluster on this machine until a signal stops it.
[[nodiscard]] ExitCode run_dev(const DevOptions& options);

/// Kills one node of the running `weir dev`. If it was the leader, waits for the next one.
[[nodiscard]] ExitCode run_dev_kill(const DevOptions& options);

}  // namespace weir::cli
