#include "clients/dev/dev.hpp"

#include <signal.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <thread>

#include "clients/cli/base/discovery.hpp"
#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/base/token_file.hpp"
#include "clients/dev/leader.hpp"
#include "clients/dev/process.hpp"

namespace weir::cli {
namespace {

/// Far above an election, which takes a fraction of a second.
constexpr std::chrono::seconds kElectionTimeout{15};
/// How often the survivors are asked: fine enough for a figure in milliseconds.
constexpr std::chrono::milliseconds kAskForLeaderEvery{5};

std::string role_text(const DevNode& node, const Leadership& before) {
  if (!before.known()) { return "no leader was known"; }
  const auto term = " of term " + std::to_string(before.term);
  return (node.node == before.node ? "leader" : "follower") + term;
}

ExitCode wait_for_next_leader(const DevFile& dev, const DevNode& killed, const Leadership& before,
                              const DevAccess& access) {
  const auto start = Clock::now();
  const auto line = "killed " + killed.node + " (" + role_text(killed, before) + ")";
  LeaderProbe probe(access);
  Leadership now;
  while (Clock::now() < start + kElectionTimeout) {
    now = probe.look(dev.nodes);
    if (now.known() && now.term > before.term) {
      print_data(line + "; " + escape(now.node) + " leads term " + std::to_string(now.term) + " after " +
                 std::to_string(std::chrono::round<std::chrono::milliseconds>(Clock::now() - start).count()) + " ms\n");
      return ExitCode::ok;
    }
    std::this_thread::sleep_for(kAskForLeaderEvery);
  }
  print_data(line + "\n");
  say("weir: no new leader within 15 s; the nodes' logs are in " + escape(dev.folder.string()) +
      "; the nodes answer:" + now.answers);
  return ExitCode::refused;
}

}  // namespace

ExitCode run_dev_kill(const DevOptions& options) {
  const auto dev = running_dev(Places::from_environment());
  if (!dev) { return refuse(dev.error()); }
  if (!*dev) {
    say("weir: no 'weir dev' of this user is running");
    return ExitCode::unreachable;
  }
  const auto access = access_to(**dev, options.token_file);
  if (!access) { return report(access.error()); }
  const auto& nodes = (*dev)->nodes;
  const auto before = LeaderProbe(*access).look_patiently(nodes);
  if (!before.known() && before.needs_token) {
    return refuse("the nodes ask for a token; " + std::string(kNameAToken));
  }
  if (options.victim == "leader" && !before.known()) { return refuse("there is no leader at the moment"); }
  const auto& name = options.victim == "leader" ? before.node : options.victim;
  const auto victim = std::ranges::find(nodes, name, &DevNode::node);
  if (victim == nodes.end()) { return refuse("this 'weir dev' has no node '" + name + "'"); }
  // The pid may have been reused since the file was written, so only a child of that `weir dev` is killed.
  if (victim->pid <= 1 || parent_of(victim->pid) != (*dev)->pid) { return refuse(name + " is down already"); }
  if (::kill(victim->pid, SIGKILL) != 0) { return refuse(name + " could not be killed"); }
  if (name == before.node) { return wait_for_next_leader(**dev, *victim, before, *access); }
  print_data(
      "killed " + name + " (" + role_text(*victim, before) + "); " +
      (before.known() ? escape(before.node) + " leads term " + std::to_string(before.term) : "there is no leader") +
      "\n");
  return ExitCode::ok;
}

void add_dev(CLI::App& root, ExitCode& exit_code, DevOptions& options) {
  auto* dev =
      root.add_subcommand("dev", "Run a cluster on this machine to try things out; Ctrl-C stops it and cleans up");
  dev->add_option("--nodes", options.nodes, "Number of nodes")->check(CLI::Range(1, 9))->capture_default_str();
  dev->add_option("--dir", options.dir, "Keep the data in this folder (default: a temporary one, removed at the end)");
  dev->add_option("--port", options.port, "HTTP port of n1; n2 gets this port + 2, and so on; 0 picks free ports")
      ->transform(CLI::Validator(read_whole_number, ""))
      ->capture_default_str();
  dev->add_option("--raft-port", options.raft_port, "Raft port of n1, counted likewise (default: --port + 1)")
      ->transform(CLI::Validator(read_whole_number, ""));
  auto* kafka = dev->add_flag("--kafka", options.kafka, "Open a port for Kafka clients on each node");
  dev->add_option("--kafka-port", options.kafka_port,
                  "Kafka port of n1; n2 gets the next one, and so on (default: 9092, or free ports with --port 0)")
      ->transform(CLI::Validator(read_whole_number, ""))
      ->needs(kafka);
  dev->add_option("--restart-after", options.restart_after_s, "Seconds until a node that exited is restarted")
      ->transform(in_seconds, "", "")
      ->check(CLI::Range(0.0, 3'600.0))
      ->capture_default_str();
  dev->add_flag("--verbose", options.verbose, "Write the nodes' logs to stderr, not to files next to their data");
  dev->add_flag(
      "--tls", options.tls,
      "Encrypt connections: https for clients, with an authority made for this cluster, and a secret among the "
      "nodes");
  dev->add_flag(
      "--playground", options.playground,
      "Let the console stop and freeze nodes, set their clocks wrong, and cut and delay the links between them");
  auto* tokens = dev->add_flag("--tokens", options.tokens, "Require tokens, and make that of an admin");
  add_token_option(*dev, options.token_file);
  tokens->excludes(dev->get_option("--token-file"));
  auto* kill = dev->add_subcommand("kill", "Kill a node with SIGKILL and show which node leads next");
  kill->add_option("NODE", options.victim, "'leader', or a node such as n2")->required();
  add_token_option(*kill, options.token_file);
  kill->callback([&] { exit_code = run_dev_kill(options); });
  add_playground(*dev, exit_code, options.between);
  dev->callback([&, dev] {
    if (dev->get_subcommands().empty()) { exit_code = run_dev(options); }
  });
}

}  // namespace weir::cli
