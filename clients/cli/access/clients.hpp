#pragma once

#include <cstdint>
#include <string>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {

struct ClientListOptions {
  std::string principal;
  std::string topic;
  std::string sort = "id";
  std::uint64_t count = 100;  ///< 0: all
  std::string id;
  std::string subject;
  std::string duration;
  bool bans = false;
};

/// `connection ls` and `close`, as subcommands of `parent`.
void add_connections(CLI::App& parent, Invocation& invocation, ClientListOptions& options);
/// `revocation add`, `ls` and `rm`, likewise.
void add_revocations(CLI::App& parent, Invocation& invocation, ClientListOptions& options);

}  // namespace weir::cli
