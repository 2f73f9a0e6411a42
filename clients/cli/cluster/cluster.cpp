#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>

#include "clients/cli/base/read.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/cluster/bucket_text.hpp"
#include "clients/cli/cluster/standing.hpp"

namespace weir::cli {
namespace {

using client::ClusterView;
using client::MemberView;

/// For each member asked after the first: a hung one must not hide the others for long.
constexpr std::chrono::seconds kMemberTimeout{2};

/// What a member says of itself: the answer's own fields, and those of its own row in the list of members.
MemberView own_view(const ClusterView& view) {
  MemberView own = view.self;
  const auto row = std::ranges::find(view.members, own.node, &MemberView::node);
  if (row == view.members.end()) { return own; }
  if (!own.last_index) { own.last_index = row->last_index; }
  if (!own.fsync_p99_us) { own.fsync_p99_us = row->fsync_p99_us; }
  if (!own.disk_bytes) { own.disk_bytes = row->disk_bytes; }
  if (!own.uptime_ms) { own.uptime_ms = row->uptime_ms; }
  if (row->role == "learner") { own.role = row->role; }
  return own;
}

/// Asks with the token and the authorities with which `broker` was asked; `asked` is what that has said.
StatusRow ask(const MemberView& member, const client::Client& broker, const Standing& asked) {
  StatusRow silent{.member = {}, .answers = false};
  silent.member.node = member.node;
  const auto endpoint = address_of_member(member.http, broker);
  if (!endpoint) {
    silent.member.why = endpoint.error().text;
    return silent;
  }
  client::ClientOptions options = broker.options();
  options.servers = {*endpoint};
  options.deadline = options.answer_timeout = kMemberTimeout;
  options.learning = client::Learning::off;
  const auto response = client::Client(options).get("/v1/cluster", "application/json");
  const auto view = response ? client::decode_cluster(response->body) : std::unexpected(response.error());
  silent.member.why = view ? why_foreign(read_standing(response->body), asked) : view.error().text;
  if (view && silent.member.why.empty()) { return {.member = own_view(*view), .answers = true}; }
  return silent;
}

std::string standing_lines(const std::string& node, const Standing& standing) {
  std::string lines = standing.writes_refused.empty() ? "" : escape(node + ": " + standing.writes_refused) + "\n";
  for (const std::string& warning : standing.cluster_warnings) { lines += escape(warning) + "\n"; }
  for (const std::string& warning : standing.setting_warnings) { lines += escape(warning) + "\n"; }
  for (const std::string& warning : standing.durability_warnings) { lines += escape(warning) + "\n"; }
  return lines;
}

std::string bucket_lines(const MemberView& member) {
  if (!member.bucket) { return {}; }
  std::string lines = escape(member.node + " " + bucket_summary(*member.bucket)) + "\n";
  for (const std::string& complaint : bucket_complaints(*member.bucket)) {
    lines += escape(member.node + " " + complaint) + "\n";
  }
  return lines;
}

void say_level(const ClusterView& view) {
  if (view.level == 0) { return; }
  std::string text = "feature level " + std::to_string(view.level);
  if (!view.held_back.empty()) { text += "; level " + std::to_string(view.level_known) + " is held back by "; }
  for (std::size_t i = 0; i < view.held_back.size(); ++i) { text += (i == 0 ? "" : ", ") + view.held_back[i]; }
  say(text);
}

ExitCode run_status(const Invocation& invocation) {
  const auto options = client_options(invocation);
  if (!options) { return report(options.error()); }
  client::Client broker(*options);
  const auto response = broker.get("/v1/cluster", "application/json");
  if (!response) { return report(response.error()); }
  if (invocation.output() != Format::table) {
    print_json(response->body, "members", invocation.output());
    return ExitCode::ok;
  }
  const auto view = client::decode_cluster(response->body);
  if (!view) { return report(view.error()); }
  const Standing standing = read_standing(response->body);
  std::vector<StatusRow> rows;
  for (const auto& member : view->members) {
    if (member.node == view->self.node) {
      rows.push_back({.member = own_view(*view), .answers = true});
    } else {
      rows.push_back(ask(member, broker, standing));
    }
  }
  // One that waits for the others, or to be let in, knows of no members yet.
  if (rows.empty()) { rows.push_back({.member = own_view(*view), .answers = true}); }
  std::string text = cluster_table(rows, is_terminal(Stream::data) ? Colour::on : Colour::off);
  for (const StatusRow& row : rows) {
    for (const std::string& what : {row.member.why, row.member.disk}) {
      if (!what.empty()) { text += escape(row.member.node + ": " + what) + "\n"; }
    }
  }
  text += standing_lines(view->self.node, standing);
  if (view->throttle_bytes_per_s > 0) {
    text += escape(view->throttled_by + ": packing is behind; " + view->self.node + " limits its publishers to " +
                   std::to_string(view->throttle_bytes_per_s >> 20U) + " MiB/s") +
            "\n";
  }
  for (const StatusRow& row : rows) { text += bucket_lines(row.member); }
  print_data(text);
  if (const std::string left_out = broker.members().left_out(); !left_out.empty()) { say("weir: " + escape(left_out)); }
  say_level(*view);
  return ExitCode::ok;
}

ExitCode run_raft_log(const RaftLogOptions& options, const Invocation& invocation) {
  std::string target = "/v1/raft/log";
  if (options.from) { target += "?from=" + std::to_string(*options.from); }
  if (options.limit) { target += (options.from ? "&limit=" : "?limit=") + std::to_string(*options.limit); }
  const auto response = fetch(invocation, target, "application/json");
  if (!response) { return report(response.error()); }
  if (invocation.output() != Format::table) {
    print_json(response->body, "entries", invocation.output());
    return ExitCode::ok;
  }
  const auto entries = client::decode_raft_log(response->body);
  if (!entries) { return report(entries.error()); }
  print_data(raft_log_table(*entries));
  return ExitCode::ok;
}

}  // namespace

void add_cluster(const Parents& parents, Invocation& invocation, RaftLogOptions& options) {
  auto* status = parents.cluster.add_subcommand("status", "Every member as it sees itself; the leader is starred");
  add_shared_options(*status, invocation);
  status->footer("LAG is in log entries behind the leader's last. '-': not known.");
  status->callback([&] { invocation.exit_code = run_status(invocation); });

  auto* log = parents.raft.add_subcommand("log", "Entries of the Raft log of the node that answers");
  log->add_option("--from", options.from, "The first index to show")->transform(CLI::Validator(read_whole_number, ""));
  log->add_option("--limit", options.limit, "How many")->transform(CLI::Validator(read_whole_number, ""));
  add_shared_options(*log, invocation);
  log->footer("TOPIC/OFFSET and ID are the entry's first event's; '+N': and N more; 'dup': it changed nothing.");
  log->callback([&] { invocation.exit_code = run_raft_log(options, invocation); });
}

}  // namespace weir::cli
