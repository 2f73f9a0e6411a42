#pragma once

#include <string>

#include "clients/cli/base/invocation.hpp"
#include "clients/cpp/removal.hpp"

namespace weir::cli {

struct EventOptions {
  std::string topic;
  std::string offset;  ///< as it was given
  client::RemoveEventsOptions removal;
};

/// `event rm`, as a subcommand of `parent`.
void add_events(CLI::App& parent, Invocation& invocation, EventOptions& options);

}  // namespace weir::cli
