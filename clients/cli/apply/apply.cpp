#include "clients/cli/apply/apply.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <array>
#include <boost/json/serialize.hpp>
#include <memory>
#include <utility>

#include "clients/cli/apply/declaration_file.hpp"
#include "clients/cli/apply/rollout.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/secret.hpp"

namespace weir::cli {
namespace {

struct ApplyOptions {
  std::string file;
  bool is_dry_run = false;
  bool accepts_losses = false;
  bool creates_tokens = false;
  bool prints = false;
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

std::string result_line(const PlannedChange& change, Format format) {
  const char* const result = !change.before ? "created" : change.changes() ? "changed" : "unchanged";
  const boost::json::object changed = differences(change);
  if (format != Format::table) {
    boost::json::object object{
        {"kind", kind_name(change.declared.kind)}, {"name", change.declared.name}, {"result", result}};
    if (!changed.empty()) { object["changes"] = changed; }
    return boost::json::serialize(object) + '\n';
  }
  std::string line = change.declared.title() + ' ' + result;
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
      if (options.is_dry_run || change.is_done || !change.changes()) {
        print_data(result_line(change, invocation.output()));
      }
    }
  };
  if (options.is_dry_run) { print_results(); }
  if (!has_consent(options, *plan)) { return ExitCode::refused; }
  const auto own_token = check_tokens(pool.client(), *plan);
  if (!own_token) { return report(own_token.error()); }
  if (options.is_dry_run) { return ExitCode::ok; }
  auto failure = roll_out(pool, *plan, *own_token);
  print_results();
  if (!failure) { return ExitCode::ok; }
  failure->error.text += "; the file is applied in part: run this again";
  return report_failure(options, *std::move(failure));
}

/// One of the API's lists.
struct PrintedList {
  DeclaredKind kind;
  std::string_view target;
  std::string_view member;  ///< the array
  std::string_view name;    ///< of an element
};

client::Result<void> append_list(std::string& file, client::Client& broker, const PrintedList& list) {
  std::string after;
  do {
    std::string target(list.target);
    if (!after.empty()) { client::add_parameter(target, "after", after); }
    const auto response = broker.get(target, "application/json");
    if (!response) { return std::unexpected(response.error()); }
    const auto page = client::json_object(response->body);
    if (!page || !page->contains(list.member)) { return client::not_a("a list", response->body); }
    for (const auto& row :
         client::list_from(*page, list.member, [](const boost::json::object& each) { return each; })) {
      const Declaration declared{
          .kind = list.kind,
          .name = client::text_or(row, list.name),
          .members = settings_in(list.kind, row.contains("settings") ? client::object_from(row, "settings") : row)};
      const bool is_left_out =
          client::text_or(row, "kind") == "kafka" || (declared.members.empty() && !declared.is_pattern());
      if (!is_left_out) { file.append(file.empty() ? "" : "\n").append(declaration_text(declared)); }
    }
    after = client::text_or(*page, "next_after");
  } while (!after.empty());
  return {};
}

ExitCode run_print(const Invocation& invocation) {
  constexpr std::array kLists{
      PrintedList{DeclaredKind::topic, "/v1/defaults", "defaults", "pattern"},
      PrintedList{DeclaredKind::topic, "/v1/topics?limit=10000&consistency=linear", "topics", "topic"},
      PrintedList{DeclaredKind::group, "/v1/groups", "groups", "group"},
      PrintedList{DeclaredKind::token, "/v1/tokens", "tokens", "name"}};
  const auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  client::Client broker(*settings);
  std::string file;
  for (const PrintedList& list : kLists) {
    const auto appended = append_list(file, broker, list);
    if (appended) { continue; }
    if (list.kind != DeclaredKind::token || !appended.error().is_forbidden()) { return report(appended.error()); }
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
      verb->add_option("FILE", options->file, "A TOML file; '-' is standard input")->check(check_not_empty, "", ""),
      verb->add_flag("--dry-run", options->is_dry_run, "Change nothing; show what would change"),
      verb->add_flag("--yes", options->accepts_losses, "Also make changes that delete events or ids, or skip events"),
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
