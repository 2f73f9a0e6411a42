// Finds out by dry runs what a file of declarations would change, and what that would cost. Changes nothing.
// Main thread only.
#pragma once

#include <array>
#include <boost/json/object.hpp>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cli/apply/declaration.hpp"
#include "clients/cli/apply/requests.hpp"

namespace weir::cli {

/// The settings that decide how long events and ids are kept. Topics inherit them from patterns.
inline constexpr auto kLifetimeSettings = std::to_array<std::string_view>(
    {"retention.age", "retention.bytes", "retention.count", "dedup", "compact", "expire"});

struct PlannedChange {
  Declaration declared;
  std::optional<boost::json::object> before = {};  ///< flat settings; empty = it does not exist
  boost::json::object after = {};
  std::vector<std::string> losses = {};  ///< what needs consent, as sentences
  bool passes_events = false;            ///< of a group, in the topics that it gains
  bool is_done = false;

  [[nodiscard]] bool changes() const { return before != after; }
  [[nodiscard]] bool changes_lifetimes() const;
};

struct PlanFailure {
  client::Error error;
  std::string title = {};  ///< of the declaration; empty = none in particular
  std::uint32_t line = 0;  ///< not 0 if the file is at fault
};

/// In the order of the declarations.
[[nodiscard]] std::expected<std::vector<PlannedChange>, PlanFailure> plan_changes(RequestPool& pool,
                                                                                  std::vector<Declaration> all);

/// Whether a token with these settings can always create others.
[[nodiscard]] bool is_lasting_admin(const boost::json::object& settings);
/// Refuses changes of tokens after which nobody could go on. Returns the name of the caller's own token, if they need
/// it.
[[nodiscard]] client::Result<std::string> check_tokens(client::Client& broker, const std::vector<PlannedChange>& plan);

}  // namespace weir::cli
