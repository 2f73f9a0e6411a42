#include "clients/cli/cli.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <array>
#include <csignal>
#include <exception>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cli/access/certificate.hpp"
#include "clients/cli/access/clients.hpp"
#include "clients/cli/access/secret.hpp"
#include "clients/cli/access/token.hpp"
#include "clients/cli/apply/apply.hpp"
#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/kafka_names.hpp"
#include "clients/cli/base/read.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/cluster/backup.hpp"
#include "clients/cli/cluster/health.hpp"
#include "clients/cli/cluster/members.hpp"
#include "clients/cli/cluster/raft.hpp"
#include "clients/cli/command_words.hpp"
#include "clients/cli/completion.hpp"
#include "clients/cli/doctor/doctor.hpp"
#include "clients/cli/events/event.hpp"
#include "clients/cli/events/key.hpp"
#include "clients/cli/events/pub.hpp"
#include "clients/cli/events/sub.hpp"
#include "clients/cli/groups/group.hpp"
#include "clients/cli/groups/transaction.hpp"
#include "clients/cli/help.hpp"
#include "clients/cli/mirror/mirror.hpp"
#include "clients/cli/push/push.hpp"
#include "clients/cli/topics/topic.hpp"
#include "values/version.hpp"

namespace weir::cli {
namespace {

CLI::App& add_parent(CLI::App& root, const char* name, const char* what) {
  auto* parent = root.add_subcommand(name, what);
  parent->require_subcommand(1);
  return *parent;
}

std::string version_line() {
  return "weir " + std::string(values::version());
}

/// Everything the verbs fill in while parsing; lives until they have run.
struct Command {
  ExitCode exit_code = ExitCode::ok;
  Invocation invocation{exit_code};
  PubOptions pub;
  SubOptions sub;
  PushOptions push;
  ReadOptions read;
  EventOptions events;
  KeyOptions keys;
  TopicOptions topics;
  GroupOptions groups;
  TransactionOptions transactions;
  TokenOptions tokens;
  ClientListOptions clients;
  RaftLogOptions raft_log;
  RaftWatchOptions raft_watch;
  MemberOptions members;
  BackupOptions backup;
  MirrorOptions mirror;
  DoctorOptions doctor;
};

/// For the commands that only read replicated state.
void add_stale_flags(CLI::App& root, Invocation& invocation) {
  const std::vector<std::vector<std::string>> commands = {{"get"},
                                                          {"sub"},
                                                          {"id"},
                                                          {"backup"},
                                                          {"key", "get"},
                                                          {"topic", "ls"},
                                                          {"topic", "info"},
                                                          {"topic", "usage"},
                                                          {"topic", "delayed"},
                                                          {"topic", "defaults"},
                                                          {"group", "ls"},
                                                          {"group", "info"},
                                                          {"txn", "ls"},
                                                          {"txn", "show"},
                                                          {"token", "ls"},
                                                          {"revocation", "ls"}};
  for (const auto& words : commands) {
    CLI::App* verb = &root;
    for (const std::string& word : words) { verb = verb->get_subcommand(word); }
    verb->add_flag("--stale", invocation.accepts_stale,
                   "Read one member's replica, which needs no majority; warns if that member is cut off");
  }
  root.get_subcommand("id")->get_option("--stale")->excludes("--cancel");
}

/// Returns the exit code. CLI11's messages repeat what was typed.
int print_parse_error(const CLI::App& root, const CLI::ParseError& error) {
  std::ostringstream message;
  if (root.exit(error, std::cout, message) == 0) { return 0; }
  const std::string text = message.str();
  say(std::string_view(text).substr(0, text.find_last_not_of('\n') + 1));
  return static_cast<int>(ExitCode::usage);
}

void add_verbs(CLI::App& root, Command& command, const ServerCommands& server) {
  if (server.add) { server.add(root, command.exit_code); }
  add_pub(root, command.invocation, command.pub);
  add_sub(root, command.invocation, command.sub);
  add_push(root, command.invocation, command.push);
  const Parents parents{.topic = add_parent(root, "topic", "Topics"),
                        .group = add_parent(root, "group", "Consumer groups"),
                        .cluster = add_parent(root, "cluster", "The cluster and its members"),
                        .raft = add_parent(root, "raft", "The Raft log, and how the members agree on it")};
  add_reading(root, parents, command.invocation, command.read);
  add_events(add_parent(root, "event", "Stored events"), command.invocation, command.events);
  add_keys(add_parent(root, "key", "The latest event of each key"), command.invocation, command.keys);
  add_topics(parents, command.invocation, command.topics);
  add_groups(parents, command.invocation, command.groups);
  add_apply(root, command.invocation);
  add_transactions(add_parent(root, "txn", "Transactions of Kafka's clients"), command.invocation,
                   command.transactions);
  add_cluster(parents, command.invocation, command.raft_log);
  add_raft_watch(parents, command.invocation, command.raft_watch);
  add_members(parents, command.invocation, command.members);
  add_backup(root, command.invocation, command.backup);
  add_mirror(root, command.invocation, command.mirror);
  add_purge(root, command.invocation, command.members);
  add_give_up(root, command.invocation, command.members, server);
  add_tokens(add_parent(root, "token", "Tokens: who may do what"), command.invocation, command.tokens);
  add_connections(add_parent(root, "connection", "The connections of clients"), command.invocation, command.clients);
  add_revocations(add_parent(root, "revocation", "Users who are signed out or banned"), command.invocation,
                  command.clients);
  add_secrets(add_parent(root, "secret", "The secret that members share"), command.exit_code);
  add_certificates(add_parent(root, "certificate", "TLS certificates"), command.exit_code);
  add_doctor(root, command.invocation, command.doctor, server);
  add_health(root, command.exit_code);
  add_stale_flags(root, command.invocation);
  add_completion(root);
  root.add_subcommand("version", "Print the version")->callback([] { print_data(version_line() + "\n"); });
}

const CLI::App& last_verb(const CLI::App& root) {
  const CLI::App* last = &root;
  while (!last->get_subcommands().empty()) { last = last->get_subcommands().back(); }
  return *last;
}

/// Whether the command that was called changes a cluster or a file, and prints only a report of that.
bool makes_change(const CLI::App& root) {
  constexpr auto kVerbs = std::to_array<std::string_view>(
      {"abort",   "apply",   "add",  "backup", "close",   "create",  "dead-letter", "drain",
       "give-up", "promote", "pub",  "purge",  "recover", "remove",  "replay",      "restore",
       "retry",   "rm",      "seek", "set",    "skip",    "transfer"});
  const CLI::App& verb = last_verb(root);
  const auto has = [&verb](const char* flag) {
    const CLI::Option* const option = verb.get_option_no_throw(flag);
    return option != nullptr && option->count() > 0;
  };
  if (has("--dry-run") || has("--check") || has("--print")) { return false; }
  return std::ranges::find(kVerbs, verb.get_name()) != kVerbs.end() || has("--cancel");
}

/// Whoever gets no report of a change must not conclude that there was none.
ExitCode flush_report(const CLI::App& root, ExitCode code) {
  if (code != ExitCode::ok || !makes_change(root)) { return flush_data(code); }
  std::signal(SIGPIPE, SIG_IGN);
  const ExitCode flushed = flush_data(code);
  if (flushed != ExitCode::ok) { say("weir: the change was made; only its report is lost"); }
  return flushed;
}

}  // namespace

int run(int argc, char** argv, const ServerCommands& server) {
  CLI::App root{"weir: an event streaming broker with a replicated log", "weir"};
  root.require_subcommand(1);
  root.set_version_flag("--version", version_line());
  root.footer("Exit codes: 0 ok, 1 refused, 2 usage, 3 unreachable, 4 outcome unknown.");
  Command command;
  const std::vector<std::string> typed(argv + std::min(argc, 1), argv + argc);
  try {
    add_verbs(root, command, server);
    refuse_credentials_as_names(root);
    root.parse_complete_callback([&] { tell_of_kafka_names(last_verb(root), command.invocation); });
    group_commands_in_help(root);
    const auto words = arrange_words(root, typed);
    if (!words) {
      say("weir: " + without_secrets(words.error(), typed));
      return static_cast<int>(ExitCode::usage);
    }
    root.parse(std::vector<std::string>(words->rbegin(), words->rend()));  // CLI11 takes them from the end
  } catch (const CLI::ExtrasError& error) {
    return print_parse_error(root, CLI::ExtrasError(without_secrets(error.what(), typed), CLI::ExitCodes::ExtrasError));
  } catch (const CLI::ParseError& error) {
    return print_parse_error(root, error);
  } catch (const std::exception& error) {
    say("weir: " + escape(error.what()));
    return static_cast<int>(ExitCode::usage);
  }
  return static_cast<int>(flush_report(root, command.exit_code));
}

}  // namespace weir::cli
