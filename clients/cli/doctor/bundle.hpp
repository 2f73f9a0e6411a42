#pragma once

#include <expected>
#include <optional>
#include <string>

#include "clients/cli/cli.hpp"
#include "clients/cli/doctor/doctor_report.hpp"
#include "clients/cpp/client.hpp"

namespace weir::cli {

/// Writes what a bug report needs into a new file of text that only its owner can read: versions, findings, settings,
/// and the status and metrics of each member. None of these holds a secret or a payload.
[[nodiscard]] std::expected<void, std::string> write_bundle(const std::string& file, const Findings& findings,
                                                            const std::optional<LocalBroker>& broker,
                                                            const client::ClientOptions& how);

}  // namespace weir::cli
