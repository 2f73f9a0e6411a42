#pragma once

#include <string>
#include <vector>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {

struct TokenOptions {
  std::string name;
  std::vector<std::string> allow;  ///< rights: "pub:sensors/**"
  std::string expires;             ///< "90d"; empty: never
  std::string out;                 ///< the file for the new token; empty: standard output
  bool in_url = false;             ///< it is accepted as ?access_token=
  std::string rate;                ///< "20/s"; empty: no limit
  std::string byte_rate;           ///< "1MiB/s"; likewise
};

/// `token create`, `generate`, `ls` and `rm`, as subcommands of `parent`.
void add_tokens(CLI::App& parent, Invocation& invocation, TokenOptions& options);

}  // namespace weir::cli
