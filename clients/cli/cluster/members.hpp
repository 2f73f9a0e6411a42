#pragma once

#include <cstdint>
#include <string>

#include "clients/cli/base/read.hpp"
#include "clients/cli/cli.hpp"

namespace weir::cli {

struct MemberOptions {
  std::string name;
  std::string raft;
  std::string http;
  bool learner = false;  ///< --learner: the node stays a learner
  bool end = false;      ///< --end: put the node back into service
  bool force = false;    ///< --force: remove a member although the cluster then stops
  double wait_s = 600;   ///< --wait: how long a purge may take
  std::uint64_t pack = 0;
  std::string data;  ///< --data: the folder of a stopped node
  bool yes = false;  ///< --yes: give the pack up
};

/// `cluster add`, `promote`, `remove`, `transfer`, `drain` and `verify`.
void add_members(const Parents& parents, Invocation& invocation, MemberOptions& options);
/// `purge`.
void add_purge(CLI::App& root, Invocation& invocation, MemberOptions& options);
/// `give-up`.
void add_give_up(CLI::App& root, Invocation& invocation, MemberOptions& options, const ServerCommands& server);

}  // namespace weir::cli
