#pragma once

#include <cstdint>
#include <string>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/read.hpp"
#include "clients/cpp/groups.hpp"
#include "clients/cpp/replay.hpp"

namespace weir::cli {

/// A group's settings as options. 0 or empty: not given.
struct GroupSettings {
  std::string order;
  std::uint64_t lanes = 0;
  std::uint64_t max_deliveries = 0;
  std::string dead_letter;

  [[nodiscard]] client::Result<client::GroupChange> change() const;
};

/// Adds --order, --lanes, --max-deliveries and --dead-letter.
void add_group_settings(CLI::App& verb, GroupSettings& settings);

struct GroupOptions {
  std::string group;
  std::string cursor;
  std::string topic;  ///< the one that an offset belongs to
  std::optional<std::uint32_t> partition;
  GroupSettings settings;
  bool no_dead_letter = false;
  client::ReplayOptions replay;
};

/// `group ls`, `info`, `seek`, `set`, `retry`, `dead-letter`, `skip`, `replay` and `rm`.
void add_groups(const Parents& parents, Invocation& invocation, GroupOptions& options);

}  // namespace weir::cli
