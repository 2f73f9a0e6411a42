// The process that `weir dev --playground` puts between its nodes (docs/playground.md): `weir dev playground`. It dies
// with `weir dev`, which starts it again if it ends before.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "clients/cli/cli.hpp"

namespace weir::cli {

/// How `weir dev` tells the nodes and this process of the port for the console's pages: "ADDRESS SECRET".
inline constexpr auto kPlaygroundVariable = "WEIR_PLAYGROUND";

struct PlaygroundOptions {
  std::vector<std::string> nodes;  ///< NODE=PORT: where each listens for the others
  std::string token_file;          ///< as `weir dev` was given it
};

void add_playground(CLI::App& dev, ExitCode& exit_code, PlaygroundOptions& options);

/// Serves until it is killed. SIGTERM heals all links and sends the pages away, so that the nodes can stop in peace.
[[nodiscard]] ExitCode run_playground(const PlaygroundOptions& options);

}  // namespace weir::cli
