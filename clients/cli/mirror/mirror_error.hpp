// What the parts of a mirror ask of errors. Pure: no thread rule.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "clients/cpp/error.hpp"

namespace weir::cli {

/// `cluster`: "source" or "target".
[[nodiscard]] inline std::unexpected<client::Error> from_cluster(std::string_view cluster, client::Error error) {
  error.text = std::string(cluster) + ": " + error.text;
  return std::unexpected(std::move(error));
}

[[nodiscard]] inline bool has_problem(const client::Error& error, std::string_view name) {
  return error.problem && error.problem->name() == name;
}

[[nodiscard]] inline bool has_status(const client::Error& error, unsigned status) {
  return error.problem && error.problem->status == status;
}

/// An outage, a full disk, a proxy without its brokers, or a link that is too slow for the request.
[[nodiscard]] inline bool is_transient(const client::Error& error) {
  return error.code == client::errc::unreachable || error.code == client::errc::outcome_unknown ||
         (error.problem && (error.problem->status >= 500 || error.problem->status == 408));
}

}  // namespace weir::cli
