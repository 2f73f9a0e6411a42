#pragma once

#include <cstdint>
#include <string>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {

struct TransactionOptions {
  std::string id;
  std::uint64_t number = 0;  ///< 0: whichever transaction is open
};

/// `txn ls`, `show` and `abort`, as subcommands of `parent`.
void add_transactions(CLI::App& parent, Invocation& invocation, TransactionOptions& options);

}  // namespace weir::cli
