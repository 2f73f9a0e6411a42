#pragma once

#include <string>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {

struct DoctorOptions {
  std::string config_file;  ///< --config; empty: not given
  std::string bundle;
};

/// Adds `doctor`, which looks for what will cause trouble: on this machine, and on all members.
void add_doctor(CLI::App& root, Invocation& invocation, DoctorOptions& options, const ServerCommands& server);

}  // namespace weir::cli
