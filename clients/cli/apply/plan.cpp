#include "clients/cli/apply/plan.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"

namespace weir::cli {
namespace {

namespace json = boost::json;
using client::Result;

Result<json::object> ask_dry_run(client::Client& broker, const Declaration& declared, const json::object& body) {
  client::HttpRequest request = put_request(declared, body);
  client::add_parameter(request.target, "dry_run", "true");
  const auto response = broker.ask_twice(request);
  if (!response) { return std::unexpected(response.error()); }
  auto found = client::json_object(response->body);
  if (found && found->contains("after")) { return *std::move(found); }
  return client::failure(client::errc::refused, "this broker is too old for `weir apply`; upgrade it");
}

/// The line of the first member without which the broker says something else; else that of the declaration.
std::uint32_t line_at_fault(client::Client& broker, const Declaration& declared, const client::Problem& problem) {
  for (const auto& [line, name] : declared.member_lines) {
    json::object others = declared.members;
    // What a group or a token cannot do without gets a harmless value.
    if (name == "patterns" || name == "allow") {
      others[name] = json::array{name == "allow" ? "metrics" : "-"};
    } else if (name == "pattern") {
      others[name] = "-";
    } else {
      others.erase(name);
    }
    const auto without = ask_dry_run(broker, declared, put_body(declared.kind, others));
    if (without || (without.error().problem && without.error().problem->detail != problem.detail)) { return line; }
  }
  return declared.line;
}

PlanFailure failure_of(client::Client& broker, const Declaration& declared, client::Error error) {
  const auto& problem = error.problem;
  const bool is_of_file = problem && problem->status == 400 && problem->reason != "unknown-parameter";
  const std::uint32_t line = is_of_file ? line_at_fault(broker, declared, *problem) : 0;
  return {.error = std::move(error), .title = declared.title(), .line = line};
}

std::string event_text(const json::object& event) {
  return client::text_or(event, "topic") + ", such as offset " +
         std::to_string(client::json_u64(event, "offset").value_or(0));
}

TableUse table_use_from(const json::object& row) {
  return {.of = client::text_or(row, "of"),
          .needs = client::json_u64(row, "needs").value_or(0),
          .used = client::json_u64(row, "used").value_or(0),
          .limit = client::json_u64(row, "limit").value_or(0)};
}

bool changes_setting(const PlannedChange& change, std::string_view name) {
  const auto value_in = [name](const json::object& settings) {
    return settings.contains(name) ? settings.at(name) : json::value();
  };
  return (change.before ? value_in(*change.before) : json::value()) != value_in(change.after);
}

/// No dry run counts these, as nothing is deleted.
void add_moved_keys(PlannedChange& change) {
  for (const values::TopicSetting& row : values::kTopicSettings) {
    if (row.risk == values::TopicSetting::moves_keys && change.before && changes_setting(change, row.name)) {
      change.losses.push_back("a change of " + std::string(row.name) +
                              " sends keys to other partitions than their earlier events, and cannot be undone");
    }
  }
}

/// Plans all changes as if the file's patterns had their new lifetimes already, as a topic that inherits a limit may
/// lose events by two changes that are harmless alone.
class Planner {
 public:
  Planner(RequestPool& pool, std::vector<PlannedChange>& plan) : pool_(pool), plan_(plan) {}

  std::optional<PlanFailure> run() {
    std::vector<PlannedChange*> patterns;
    std::vector<PlannedChange*> others;
    for (PlannedChange& change : plan_) { (change.declared.is_pattern() ? patterns : others).push_back(&change); }
    if (auto failed = foresee_all(patterns)) { return failed; }
    std::erase_if(patterns, [](const PlannedChange* change) { return !change->changes_lifetimes(); });
    assumed_ = patterns;
    if (auto failed = foresee_all(others)) { return failed; }
    for (const PlannedChange* const change : others) {
      if (change->declared.kind == DeclaredKind::topic && change->changes()) { counted_.insert(change->declared.name); }
    }
    return foresee_all(patterns);
  }

 private:
  std::optional<PlanFailure> foresee_all(const std::vector<PlannedChange*>& changes) {
    auto failed = pool_.run("checking", changes.size(), [&](client::Client& broker, std::size_t number) {
      return foresee(broker, *changes[number]);
    });
    if (!failed) { return std::nullopt; }
    return failure_of(pool_.client(), changes[failed->number]->declared, std::move(failed->error));
  }

  /// The other patterns that may share a topic with this topic or pattern.
  [[nodiscard]] json::object assuming(const Declaration& declared) const {
    const auto prefix_of = [](std::string_view name) { return name.substr(0, name.find('*')); };
    json::object patterns;
    for (const PlannedChange* const other : assumed_) {
      const Declaration& pattern = other->declared;
      const std::string_view prefix = prefix_of(pattern.name);
      const bool may_overlap =
          declared.name.starts_with(prefix) || (declared.is_pattern() && prefix.starts_with(prefix_of(declared.name)));
      if (&pattern == &declared || !may_overlap) { continue; }
      const json::object all = put_body(DeclaredKind::topic, pattern.members);
      json::object& lifetimes = patterns[pattern.name].emplace_object();
      for (const std::string_view setting : kLifetimeSettings) {
        const std::string_view name = setting.substr(0, setting.find('.'));
        lifetimes[name] = all.at(name);
      }
    }
    return patterns;
  }

  Result<void> foresee(client::Client& broker, PlannedChange& change) const {
    const Declaration& declared = change.declared;
    json::object body = put_body(declared.kind, declared.members);
    if (declared.kind == DeclaredKind::topic) {
      if (json::object patterns = assuming(declared); !patterns.empty()) { body["assuming"] = std::move(patterns); }
    }
    const auto found = ask_dry_run(broker, declared, body);
    if (!found) { return std::unexpected(found.error()); }
    change.before.reset();
    if (client::json_at(*found, "before") != nullptr) {
      change.before = settings_in(declared.kind, client::object_from(*found, "before"));
    }
    change.after = settings_in(declared.kind, client::object_from(*found, "after"));
    change.passes_events = found->contains("passes");
    change.losses = change.changes() ? losses_in(*found, declared) : std::vector<std::string>();
    add_moved_keys(change);
    change.uses = client::list_from(*found, "capacity", table_use_from);
    return {};
  }

  [[nodiscard]] std::vector<std::string> losses_in(const json::object& found, const Declaration& declared) const {
    std::vector<std::string> losses;
    std::uint64_t events = client::json_u64(found, "events").value_or(0);
    std::string example;
    for (const json::object& loss : client::list_from(found, "losses", [](const json::object& row) { return row; })) {
      const std::string topic = client::text_or(loss, "topic");
      if (counted_.contains(topic)) {
        events -= client::json_u64(loss, "events").value_or(0);
      } else if (example.empty() && declared.is_pattern()) {
        example = ", such as those of " + topic;
      }
    }
    if (events > 0) {
      losses.push_back("deletes " + std::to_string(events) + (events == 1 ? " event" : " events") + example);
    }
    for (const json::object& effect :
         client::list_from(found, "not_counted", [](const json::object& row) { return row; })) {
      // That one is advice, and no effect of the change.
      if (client::text_or(effect, "effect") != "expiry-ends-dedup") {
        losses.push_back(client::text_or(effect, "detail"));
      }
    }
    if (found.contains("passes")) {
      losses.push_back("skips earlier events of " + event_text(client::object_from(found, "passes")));
    }
    if (found.contains("drops")) {
      losses.push_back("skips unfinished events of " + event_text(client::object_from(found, "drops")));
    }
    return losses;
  }

  RequestPool& pool_;
  std::vector<PlannedChange>& plan_;
  std::vector<PlannedChange*> assumed_;
  std::set<std::string> counted_;  ///< topics whose own change says what they lose
};

}  // namespace

bool PlannedChange::changes_lifetimes() const {
  return std::ranges::any_of(kLifetimeSettings, [this](std::string_view name) { return changes_setting(*this, name); });
}

std::expected<std::vector<PlannedChange>, PlanFailure> plan_changes(RequestPool& pool, std::vector<Declaration> all) {
  std::vector<PlannedChange> plan;
  plan.reserve(all.size());
  for (Declaration& declared : all) { plan.push_back({.declared = std::move(declared)}); }
  if (auto failed = Planner(pool, plan).run()) { return std::unexpected(*std::move(failed)); }
  for (const PlannedChange& change : plan) {
    const Declaration& declared = change.declared;
    if (declared.kind != DeclaredKind::token || !change.changes() || declared.members.contains("digest")) { continue; }
    const std::string text = std::string("it needs its digest to be ") + (change.before ? "changed" : "created") +
                             "; `weir token generate` makes a token with its digest";
    return std::unexpected(PlanFailure{.error = client::failure(client::errc::bad_argument, text).error(),
                                       .title = declared.title(),
                                       .line = declared.line});
  }
  return plan;
}

}  // namespace weir::cli
