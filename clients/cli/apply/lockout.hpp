// Refuses changes of tokens after which nobody is known to be able to go on. A file has only digests, so the only token
// that is known to work is the caller's. Main thread only.
#pragma once

#include <string>
#include <vector>

#include "clients/cli/apply/plan.hpp"

namespace weir::cli {

/// Whether a token with these settings can always create others.
[[nodiscard]] bool is_lasting_admin(const boost::json::object& settings);
/// Returns the name of the caller's own token, if the changes need it.
[[nodiscard]] client::Result<std::string> check_tokens(client::Client& broker, const std::vector<PlannedChange>& plan);

}  // namespace weir::cli
