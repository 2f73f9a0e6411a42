// Finds out by dry runs what a file of declarations would change, and what that would cost. Changes nothing.
// Main thread only.
#pragma once

#include <algorithm>
#include <array>
#include <boost/json/object.hpp>
#include <cstdint>
#include <expected>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cli/apply/declaration.hpp"
#include "clients/cli/apply/requests.hpp"
#include "values/topic_settings.hpp"

namespace weir::cli {

/// The settings that decide how long events and ids are kept, and that topics inherit from patterns.
inline constexpr auto kLifetimeSettings = [] {
  constexpr auto kIsLifetime = [](const values::TopicSetting& row) {
    return row.risk == values::TopicSetting::ends_data && row.scope == values::TopicSetting::inherited;
  };
  std::array<std::string_view, std::ranges::count_if(values::kTopicSettings, kIsLifetime)> names{};
  std::ranges::transform(values::kTopicSettings | std::views::filter(kIsLifetime), names.begin(),
                         &values::TopicSetting::name);
  return names;
}();

/// What a change takes of a table that has a limit: an element of a dry run's `capacity`.
struct TableUse {
  std::string of;
  std::uint64_t needs = 0;
  std::uint64_t used = 0;
  std::uint64_t limit = 0;
};

struct PlannedChange {
  Declaration declared;
  std::optional<boost::json::object> before = {};  ///< flat settings; empty = it does not exist
  boost::json::object after = {};
  std::vector<std::string> losses = {};  ///< what needs consent, as sentences
  std::vector<TableUse> uses = {};
  bool passes_events = false;  ///< of a group, in the topics that it gains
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

}  // namespace weir::cli
