#pragma once

#include "clients/cli/cli.hpp"

namespace weir::cli {

/// `completion`: prints a script with which bash completes the commands of `root`, their options, and the names that a
/// running broker lists.
void add_completion(CLI::App& root);

}  // namespace weir::cli
