#pragma once

#include <cstdint>
#include <string>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/read.hpp"
#include "clients/cpp/topics.hpp"

namespace weir::cli {

struct TopicOptions {
  std::string topic;  ///< or a pattern, for its defaults
  client::TopicSettings settings;
  bool removes_matching = false;
  bool is_dry_run = false;
  std::string tenant;
  std::uint64_t count = 0;  ///< of delayed events to list; 0: all
};

/// `topic create`, `info`, `set`, `rm`, `defaults`, `usage` and `delayed`.
void add_topics(const Parents& parents, Invocation& invocation, TopicOptions& options);

}  // namespace weir::cli
