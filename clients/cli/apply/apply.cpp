#include "clients/cli/apply/apply.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <format>
#include <memory>
#include <ranges>
#include <set>
#include <utility>

#include "clients/cli/apply/capacity.hpp"
#include "clients/cli/apply/declaration_file.hpp"
#include "clients/cli/apply/lists.hpp"
#include "clients/cli/apply/lockout.hpp"
#include "clients/cli/apply/rollout.hpp"
#include "clients/cli/base/kafka_names.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/json_fields.hpp"
#include "values/secret.hpp"

namespace weir::cli {
namespace {

struct ApplyOptions {
  std::string file;
  bool is_dry_run = false;
  bool checks = false;
  bool accepts_losses = false;
  bool creates_tokens = false;
  bool prints = false;

  [[nodiscard]] bool changes_nothing() const { return is_dry_run || checks; }
};

ExitCode report_fault(const ApplyOptions& options, const FileFault& fault) {
  const std::string file = options.file == "-" ? "standard input" : values::shown_file_name(options.file);
  const std::string line = fault.line == 0 ? "" : " line " + std::to_string(fault.line);
  say("weir: " + escape(values::without_credentials(file + line + ": " + fault.text)));
  return ExitCode::usage;
}

ExitCode report_failure(const ApplyOptions& options, PlanFailure failure) {
  if (failure.line != 0) {
    const client::Error& error = failure.error;
    return report_fault(options,
                        {failure.line, failure.title + ": " + (error.problem ? error.problem->detail : error.text)});
  }
  failure.error.text.insert(0, failure.title + ": ");
  return report(failure.error);
}

/// By setting, its `old` and its `new` value.
boost::json::object differences(const PlannedChange& change) {
  boost::json::object all;
  for (const DeclaredMember& member : members_of(change.declared.kind)) {
    const auto value_in = [&member](const boost::json::object& settings) {
      return settings.contains(member.name) ? settings.at(member.name) : boost::json::value();
    };
    if (!change.before || value_in(*change.before) == value_in(change.after)) { continue; }
    boost::json::object& values = all[member.name].emplace_object();
    values["old"] = value_in(*change.before);
    values["new"] = value_in(change.after);
  }
  return all;
}

std::string value_text(const boost::json::value& value) {
  if (value.is_null()) { return "default"; }
  return escape(value.is_string() ? std::string(value.get_string()) : boost::json::serialize(value));
}

std::string result_line(const ApplyOptions& options, const PlannedChange& change, Format format) {
  const char* const result = !change.before ? "created" : change.changes() ? "changed" : "unchanged";
  const boost::json::object changed = differences(change);
  if (format != Format::table) {
    boost::json::object object{
        {"kind", kind_name(change.declared.kind)}, {"name", change.declared.name}, {"result", result}};
    if (!changed.empty()) { object["changes"] = changed; }
    if (options.changes_nothing()) { object["dry_run"] = true; }
    return boost::json::serialize(object) + '\n';
  }
  std::string line =
      change.declared.title() + (options.changes_nothing() && change.changes() ? " would be " : " ") + result;
  for (const char* separator = " "; const auto& setting : changed) {
    line.append(std::exchange(separator, "; ")).append(setting.key().data(), setting.key().size()).append(": ");
    line.append(value_text(setting.value().at("old"))).append(" -> ").append(value_text(setting.value().at("new")));
  }
  return line + '\n';
}

/// Names each loss and each new token. True if the options allow them all.
bool has_consent(const ApplyOptions& options, const std::vector<PlannedChange>& plan) {
  bool needs_yes = false;
  bool needs_tokens = false;
  for (const PlannedChange& change : plan) {
    for (const std::string& loss : change.losses) { say("weir: " + change.declared.title() + ": " + escape(loss)); }
    needs_yes = needs_yes || (!change.losses.empty() && !options.accepts_losses);
    if (change.declared.kind == DeclaredKind::token && !change.before && !options.creates_tokens) {
      say("weir: " + change.declared.title() + " does not exist; somebody may have revoked it");
      needs_tokens = true;
    }
  }
  if (!needs_yes && !needs_tokens) { return true; }
  say(std::string("weir: nothing was changed; this needs ") + (needs_yes ? "--yes" : "") +
      (needs_yes && needs_tokens ? " and " : "") + (needs_tokens ? "--create-tokens" : ""));
  return false;
}

/// The topics that the file names anywhere.
std::vector<std::string> topics_named(const std::vector<PlannedChange>& plan) {
  std::vector<std::string> names;
  for (const PlannedChange& change : plan) {
    if (change.declared.kind == DeclaredKind::topic) { names.push_back(change.declared.name); }
    names.append_range(client::texts_from(change.after, "patterns"));
    names.append_range(client::texts_from(change.after, "allow") | std::views::transform(topic_in_right));
    if (auto topic = client::json_text(change.after, "dead_letter")) { names.push_back(*std::move(topic)); }
  }
  return names;
}

/// A token that has left the file stays valid, and such a group goes on holding its place. Only admins see tokens.
client::Result<void> tell_of_undeclared(client::Client& broker, const std::vector<PlannedChange>& plan) {
  constexpr std::size_t kNamesMax = 100;
  for (const ApiList& list : {kGroupList, kTokenList}) {
    std::set<std::string> names;
    auto listed = for_each_listed(broker, list, [&names](const Declaration& stored) { names.insert(stored.name); });
    if (!listed && !listed.error().is_forbidden()) { return listed; }
    for (const PlannedChange& change : plan) {
      if (change.declared.kind == list.kind) { names.erase(change.declared.name); }
    }
    if (names.empty()) { continue; }
    std::string text;
    for (const std::string& name : names | std::views::take(kNamesMax)) { text.append(" ").append(name); }
    if (names.size() > kNamesMax) { text += std::format(", and {} more", names.size() - kNamesMax); }
    say(std::format("weir: these {}s are not in the file, and stay:{}", kind_name(list.kind), text));
  }
  return {};
}

/// Makes all checks that the dry runs have left. Returns the name of the caller's own token, if the changes need it.
client::Result<std::string> review(client::Client& broker, const std::vector<PlannedChange>& plan) {
  tell_of_kafka_names(broker, topics_named(plan));
  return tell_of_undeclared(broker, plan).and_then([&] { return check_capacity(broker, plan); }).and_then([&] {
    return check_tokens(broker, plan);
  });
}

ExitCode run_apply(const ApplyOptions& options, const Invocation& invocation) {
  auto declarations = read_declarations(options.file);
  if (!declarations) { return report_fault(options, declarations.error()); }
  // An empty cluster prints such a file, but so does an export that has failed.
  if (declarations->empty()) { say("weir: the file declares nothing"); }
  const auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  RequestPool pool(*settings);
  auto plan = plan_changes(pool, *std::move(declarations));
  if (!plan) { return report_failure(options, std::move(plan.error())); }
  const auto print_results = [&] {
    for (const PlannedChange& change : *plan) {
      if (options.changes_nothing() || change.is_done || !change.changes()) {
        print_data(result_line(options, change, invocation.output()));
      }
    }
  };
  if (options.changes_nothing()) { print_results(); }
  const auto own_token = review(pool.client(), *plan);
  if (!own_token) { return report(own_token.error()); }
  if (!has_consent(options, *plan)) { return ExitCode::refused; }
  if (options.checks && std::ranges::any_of(*plan, &PlannedChange::changes)) {
    return refuse("the cluster differs from the file");
  }
  if (options.changes_nothing()) { return ExitCode::ok; }
  auto failure = roll_out(pool, *plan, *own_token);
  print_results();
  if (!failure) { return ExitCode::ok; }
  const bool would_recur = failure->error.code == client::errc::refused;
  failure->error.text +=
      std::format("; the file is applied in part: {}run this again", would_recur ? "remove that cause, and " : "");
  return report_failure(options, *std::move(failure));
}

ExitCode run_print(const Invocation& invocation) {
  const auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*settings);
  const auto defaults = get_object(broker, kPatternList.target);
  if (!defaults) { return report(defaults.error()); }
  // Where publishing creates them, topics without settings are data, and there may be millions.
  const bool needs_every_topic = client::json_bool(*defaults, "auto_create") == false;
  std::string file;
  for (const ApiList& list : {kPatternList, kTopicList, kGroupList, kTokenList}) {
    const auto listed = for_each_listed(broker, list, [&](const Declaration& stored) {
      if (stored.members.empty() && !stored.is_pattern() && !needs_every_topic) { return; }
      file.append(file.empty() ? "" : "\n").append(declaration_text(stored));
    });
    if (listed) { continue; }
    if (list.kind != DeclaredKind::token || !listed.error().is_forbidden()) { return report(listed.error()); }
    say("weir: tokens are left out, as only an admin may list them");
  }
  print_data(file);
  return ExitCode::ok;
}

}  // namespace

void add_apply(CLI::App& root, Invocation& invocation) {
  const auto options = std::make_shared<ApplyOptions>();
  auto* const verb =
      root.add_subcommand("apply", "Create and change the topics, groups and tokens that a file declares");
  const std::array others{
      verb->add_option("FILE", options->file, "A file in TOML 1.0; '-' is standard input")
          ->check(check_not_empty, "", ""),
      verb->add_flag("--dry-run", options->is_dry_run, "Change nothing; show what would change"),
      verb->add_flag("--check", options->checks, "As --dry-run, and exit with 1 if anything would change"),
      verb->add_flag("--yes", options->accepts_losses,
                     "Also make changes that delete events or ids, skip events, or add partitions"),
      verb->add_flag("--create-tokens", options->creates_tokens, "Also create tokens that are missing")};
  auto* const print = verb->add_flag("--print", options->prints, "Write such a file for the cluster");
  for (CLI::Option* const other : others) { print->excludes(other); }
  add_shared_options(*verb, invocation);
  verb->footer("Settings that a declaration leaves out are reset. Nothing is removed, and no group is moved.");
  verb->callback([options, &invocation] {
    if (!options->prints && options->file.empty()) { throw CLI::RequiredError("FILE or --print"); }
    if (options->prints && invocation.output() != Format::table) {
      throw CLI::ValidationError("--print", "writes TOML, and takes no -o");
    }
    invocation.exit_code = options->prints ? run_print(invocation) : run_apply(*options, invocation);
  });
}

}  // namespace weir::cli
