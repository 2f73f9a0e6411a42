// The addresses of the nodes of `weir dev` as browsers see them. Pure: no thread rule.
#pragma once

#include <string>
#include <vector>

#include "clients/cli/base/discovery.hpp"

namespace weir::cli {

/// "http://127.0.0.1:7400", or with --tls "https://…".
[[nodiscard]] std::string url_of(const DevNode& node);

/// The origins of the consoles of all nodes, by both names of this machine.
[[nodiscard]] std::vector<std::string> console_origins(const std::vector<DevNode>& nodes);

}  // namespace weir::cli
