// A topic takes each setting from the most specific level that has it. So new values are set first, from the most
// specific level to the least, and then the old ones are reset, in the opposite direction.
#include "clients/cli/apply/rollout.hpp"

#include <algorithm>
#include <functional>
#include <ranges>
#include <utility>

#include "clients/cli/apply/lockout.hpp"
#include "clients/cpp/json_fields.hpp"

namespace weir::cli {
namespace {

using Changes = std::vector<PlannedChange*>;

/// A lower text is more specific: level by level, a literal beats `*`, which beats `**`.
std::string generality(const PlannedChange* change) {
  std::string ranks;
  for (const auto part : std::views::split(std::string_view(change->declared.name), '/')) {
    const std::string_view level(part.begin(), part.end());
    ranks += level == "**" ? '2' : level == "*" ? '1' : '0';
  }
  return ranks;
}

client::Result<void> put_declared(client::Client& broker, PlannedChange& change) {
  const Declaration& declared = change.declared;
  if (change.is_done) { return {}; }
  boost::json::object body = put_body(declared.kind, declared.members);
  if (change.passes_events) { body["skip"] = true; }
  client::HttpRequest request = put_request(declared, body);
  // A token that is revoked meanwhile stays so.
  if (declared.kind == DeclaredKind::token && change.before) { request.headers.emplace_back("If-Match", "*"); }
  const auto response = broker.ask_twice(request);
  if (!response) { return std::unexpected(response.error()); }
  change.is_done = true;
  return {};
}

/// Sets the new values, and keeps those lifetimes whose reset would uncover a less specific one.
client::Result<void> put_new_values(client::Client& broker, PlannedChange& change) {
  boost::json::object members = change.declared.members;
  if (client::json_bool(members, "compact") == false) { members.erase("compact"); }
  // Like `compact = false`, this policy uncovers the retention of patterns.
  const bool had_policy =
      change.before && client::object_from(*change.before, "kafka_configs").contains("cleanup.policy");
  if (auto* const configs = members.if_contains("kafka_configs"); configs != nullptr && !had_policy) {
    configs->as_object().erase("cleanup.policy");
  }
  for (const std::string_view name : kLifetimeSettings) {
    const auto* const old = change.before ? client::json_at(*change.before, name) : nullptr;
    if (old != nullptr) { members.emplace(name, *old); }
  }
  const auto put = [&] {
    return broker.ask_twice(put_request(change.declared, put_body(DeclaredKind::topic, members)));
  };
  auto response = put();
  change.is_done = response && members == change.declared.members;
  if (!response && change.before && response.error().problem && response.error().problem->name() == "conflict") {
    // An `expire` that is yet to be reset excludes partitions and permanent ids. The retention must not wait for that.
    members = *change.before;
    for (const auto& member : change.declared.members) {
      if (member.key().starts_with("retention.")) { members[member.key()] = member.value(); }
    }
    response = put();
  }
  if (!response) { return std::unexpected(std::move(response.error())); }
  return {};
}

struct Stage {
  Changes changes;
  client::Result<void> (*put)(client::Client& broker, PlannedChange& change) = put_declared;
};

std::vector<Stage> stages_of(std::vector<PlannedChange>& plan, const std::string& own_token) {
  const auto select = [&plan](DeclaredKind kind, const std::function<bool(const PlannedChange&)>& fits) {
    Changes changes;
    for (PlannedChange& change : plan) {
      if (change.declared.kind == kind && change.changes() && fits(change)) { changes.push_back(&change); }
    }
    return changes;
  };
  using enum DeclaredKind;
  Changes patterns = select(topic, [](const auto& change) { return change.declared.is_pattern(); });
  std::ranges::stable_sort(patterns, {}, generality);
  std::vector<Stage> stages;
  if (std::ranges::any_of(patterns, &PlannedChange::changes_lifetimes)) {
    stages.push_back({select(topic, [](const auto& change) { return !change.declared.is_pattern() && change.before; }),
                      put_new_values});
    for (PlannedChange* const pattern : patterns) { stages.push_back({{pattern}, put_new_values}); }
  }
  for (PlannedChange* const pattern : std::views::reverse(patterns)) { stages.push_back({{pattern}}); }
  stages.push_back({select(topic, [](const auto& change) { return !change.declared.is_pattern(); })});
  stages.push_back({select(group, [](const auto& /*change*/) { return true; })});
  // There is always an admin, and the caller is one until the end.
  const auto is_own = [&own_token](const PlannedChange& change) { return change.declared.name == own_token; };
  stages.push_back(
      {select(token, [&](const auto& change) { return is_own(change) && is_lasting_admin(change.after); })});
  stages.push_back({select(token, [](const auto& change) { return is_lasting_admin(change.after); })});
  stages.push_back({select(token, std::not_fn(is_own))});
  stages.push_back({select(token, is_own)});
  return stages;
}

}  // namespace

std::optional<PlanFailure> roll_out(RequestPool& pool, std::vector<PlannedChange>& plan, const std::string& own_token) {
  for (const Stage& stage : stages_of(plan, own_token)) {
    auto failed = pool.run("applying", stage.changes.size(), [&stage](client::Client& broker, std::size_t number) {
      return stage.put(broker, *stage.changes[number]);
    });
    if (failed) {
      return PlanFailure{.error = std::move(failed->error), .title = stage.changes[failed->number]->declared.title()};
    }
  }
  return std::nullopt;
}

}  // namespace weir::cli
