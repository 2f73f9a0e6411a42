#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/print_events.hpp"

namespace weir::cli {

struct SubOptions {
  std::string pattern;
  std::string from;
  std::string until;
  std::string group;
  std::string order = "asc";
  std::uint64_t count = 0;  ///< 0: until stopped
  std::optional<std::uint32_t> partition;
  client::EventFilter filter;
  bool follows_removals = false;
  bool announces = false;  ///< says when it is subscribed
};

void add_sub(CLI::App& root, Invocation& invocation, SubOptions& options);

}  // namespace weir::cli
