#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"

namespace weir::cli {

struct SubOptions {
  std::string pattern;
  std::string from;
  std::string until;
  std::string group;
  std::string order = "asc";
  std::uint64_t count = 0;  ///< 0: until stopped
  std::optional<std::uint32_t> partition;
};

void add_sub(CLI::App& root, Invocation& invocation, SubOptions& options);

/// What is printed of an event, with the line break.
[[nodiscard]] std::string event_text(const client::ReceivedEvent& event, Format format, Label label = Label::id);

}  // namespace weir::cli
