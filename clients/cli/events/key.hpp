#pragma once

#include <string>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {

struct KeyOptions {
  std::string topic;
  std::string key;
  bool is_base64 = false;
  std::string id;  ///< of the tombstone; empty: it has none
};

/// `key get` and `key rm`, as subcommands of `parent`.
void add_keys(CLI::App& parent, Invocation& invocation, KeyOptions& options);

}  // namespace weir::cli
