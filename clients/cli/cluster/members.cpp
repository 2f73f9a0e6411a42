#include "clients/cli/cluster/members.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cstdio>
#include <thread>

#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/client.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/views.hpp"

namespace weir::cli {
namespace {

using client::Client;
using client::ClusterView;
using client::HttpRequest;
using client::MemberView;
using client::Result;

/// How often the cluster is polled while a change is under way.
constexpr std::chrono::milliseconds kLook{100};
/// How long the broker may take to ask the others. Shorter than the client waits for one answer.
constexpr std::string_view kVerifyTimeout = "5s";
/// The same for one request of a purge. Further ones continue it.
constexpr std::chrono::milliseconds kPurgeStep{5'000};

std::string body_of(std::initializer_list<std::pair<std::string_view, std::string_view>> texts) {
  boost::json::object object;
  for (const auto& [name, value] : texts) {
    if (!value.empty()) {
      object[boost::json::string_view(name.data(), name.size())] = boost::json::string_view(value.data(), value.size());
    }
  }
  return boost::json::serialize(object);
}

HttpRequest request_of(std::string_view method, std::string target, std::string body = {}) {
  HttpRequest request{.method = std::string(method), .target = std::move(target), .body = std::move(body)};
  request.headers.emplace_back("Accept", "application/json");
  if (!request.body.empty()) { request.headers.emplace_back("Content-Type", "application/json"); }
  return request;
}

const MemberView* find(const ClusterView& view, std::string_view name) {
  const auto place = std::ranges::find(view.members, name, &MemberView::node);
  return place == view.members.end() ? nullptr : &*place;
}

/// Returns the cluster as its leader sees it, or as another member does while there is no leader.
Result<ClusterView> look(Client& client) {
  for (bool at_leader = false;; at_leader = true) {
    const auto response = client.get("/v1/cluster", "application/json");
    if (!response) { return std::unexpected(response.error()); }
    auto view = client::decode_cluster(response->body);
    if (!view || at_leader || view->leader.empty() || view->self.node == view->leader) { return view; }
    const auto* leader = find(*view, view->leader);
    const auto endpoint = client::parse_endpoint(leader == nullptr ? "" : leader->http);
    if (!endpoint) { return view; }
    client.members().prefer(*endpoint);
  }
}

/// A progress line that is overwritten in place. Shown only on a terminal.
class Progress {
 public:
  ~Progress() { clear(); }
  Progress() = default;
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void show(const std::string& words) {
    if (!is_terminal(Stream::words) || words == shown_) { return; }
    clear();
    shown_ = words;
    static_cast<void>(std::fprintf(stderr, "%s", shown_.c_str()));
    static_cast<void>(std::fflush(stderr));
  }
  void clear() {
    if (shown_.empty()) { return; }
    static_cast<void>(std::fprintf(stderr, "\r%*s\r", static_cast<int>(shown_.size()), ""));
    shown_.clear();
  }

 private:
  std::string shown_;
};

/// If a leader answered "not now" until the deadline, the request was refused; the leader was not unreachable.
ExitCode fail(client::Error error) {
  const bool refused = error.code == client::errc::unreachable && error.problem && error.problem->name() != "no-leader";
  if (refused) { error.code = client::errc::refused; }
  return report(error);
}

/// Prints `words` for people, or the broker's own answer for programs.
ExitCode answer(const Invocation& invocation, const std::string& body, const std::string& words) {
  print_data(invocation.output() == Format::table ? escape(words) + "\n" : body);
  return ExitCode::ok;
}

std::uint64_t percent_of(const ClusterView& view, const MemberView& member) {
  const std::uint64_t last = std::max<std::uint64_t>(view.self.last_index.value_or(0), 1);
  return std::min<std::uint64_t>(member.match_index.value_or(0) * 100 / last, 100);
}

/// Waits until the leader has made the learner a voter. Gives up when it makes no progress for as long as --timeout.
ExitCode watch_learner(Client& client, const Invocation& invocation, const std::string& name) {
  Progress progress;
  const auto patience = client.options().deadline;
  auto since = client::Clock::now();
  std::uint64_t reached = 0;
  while (true) {
    const auto view = look(client);
    if (!view) { return report(view.error()); }
    const auto* member = find(*view, name);
    if (member == nullptr) { return refuse("'" + name + "' is no longer a member"); }
    if (member->role != "learner") {
      progress.clear();
      return answer(invocation, body_of({{"node", name}, {"role", "voter"}}) + "\n",
                    name + " is a voter; " + std::to_string(view->members.size()) + " members");
    }
    const std::uint64_t percent = percent_of(*view, *member);
    progress.show(name + " learner " + std::to_string(percent) + " %");
    const std::uint64_t match = member->match_index.value_or(0);
    if (match > reached) {
      reached = match;
      since = client::Clock::now();
    }
    if (client::Clock::now() - since > patience) {
      progress.clear();
      return refuse("'" + name + "' is still a learner, at " + std::to_string(percent) +
                    " %; it becomes a voter once it has caught up; see 'weir cluster status'");
    }
    std::this_thread::sleep_for(kLook);
  }
}

ExitCode run_add(const MemberOptions& options, const Invocation& invocation) {
  const auto how = client_options(invocation);
  if (!how) { return report(how.error()); }
  Client client(*how);
  const auto added = client.ask_leader(request_of("POST", "/v1/cluster/members",
                                                  body_of({{"node", options.name},
                                                           {"action", options.learner ? "add-learner" : "add"},
                                                           {"raft", options.raft},
                                                           {"http", options.http}})));
  if (!added) { return fail(added.error()); }
  if (options.learner) { return answer(invocation, added->body, options.name + " is a learner"); }
  return watch_learner(client, invocation, options.name);
}

ExitCode run_promote(const MemberOptions& options, const Invocation& invocation) {
  const auto how = client_options(invocation);
  if (!how) { return report(how.error()); }
  const auto promoted = Client(*how).ask_leader(
      request_of("POST", "/v1/cluster/members", body_of({{"node", options.name}, {"action", "promote"}})));
  return promoted ? answer(invocation, promoted->body, options.name + " is a voter") : fail(promoted.error());
}

ExitCode run_remove(const MemberOptions& options, const Invocation& invocation) {
  const auto how = client_options(invocation);
  if (!how) { return report(how.error()); }
  const auto removed = Client(*how).ask_leader(
      request_of("DELETE", "/v1/cluster/members/" + client::percent_encode(options.name, client::Slash::escape) +
                               (options.force ? "?force=true" : "")));
  return removed ? answer(invocation, removed->body, options.name + " is removed") : fail(removed.error());
}

/// Waits until a member other than `old_leader` leads. `wanted`: which one it must be; empty: any.
ExitCode watch_leader(Client& client, const Invocation& invocation, const std::string& old_leader,
                      const std::string& wanted = {}) {
  const auto deadline = client::Clock::now() + client.options().deadline;
  while (true) {
    const auto view = look(client);
    if (!view) { return report(view.error()); }
    if (!view->leader.empty() && view->leader != old_leader) {
      if (!wanted.empty() && view->leader != wanted) {
        return refuse(view->leader + " has won the election in place of " + wanted + "; run the command again");
      }
      const std::string term = std::to_string(view->self.term.value_or(0));
      return answer(invocation, body_of({{"leader", view->leader}}) + "\n", view->leader + " leads in term " + term);
    }
    if (client::Clock::now() > deadline) {
      if (view->leader.empty()) { return refuse("no member leads at the moment; see 'weir cluster status'"); }
      return refuse("'" + old_leader + "' still leads, as no other member took over; see 'weir cluster status'");
    }
    std::this_thread::sleep_for(kLook);
  }
}

ExitCode run_transfer(const MemberOptions& options, const Invocation& invocation) {
  const auto how = client_options(invocation);
  if (!how) { return report(how.error()); }
  Client client(*how);
  const auto before = look(client);
  if (!before) { return report(before.error()); }
  if (!options.name.empty() && before->leader == options.name) {
    return answer(invocation, body_of({{"leader", before->leader}}) + "\n", options.name + " is already the leader");
  }
  const auto asked = client.ask_leader(request_of("POST", "/v1/cluster/transfer", body_of({{"to", options.name}})));
  return asked ? watch_leader(client, invocation, before->leader, options.name) : fail(asked.error());
}

ExitCode run_drain(const MemberOptions& options, const Invocation& invocation) {
  auto how = client_options(invocation);
  if (!how) { return report(how.error()); }
  Client client(*how);
  const auto response = client.get("/v1/cluster", "application/json");
  const auto view = response ? client::decode_cluster(response->body) : std::unexpected(response.error());
  if (!view) { return report(view.error()); }
  const std::string name = options.name.empty() ? view->self.node : options.name;
  const auto* member = find(*view, name);
  if (member == nullptr) { return refuse("there is no member '" + name + "'"); }
  const auto endpoint = client::parse_endpoint(member->http);
  if (!endpoint) { return report(endpoint.error()); }
  if (!client.members().accepts(*endpoint)) { return refuse(name + " is " + client.members().left_out()); }
  how->servers = {client.members().with_given_path(*endpoint)};
  how->learning = client::Learning::off;
  const auto drained = Client(*how).ask_leader(request_of(options.end ? "DELETE" : "POST", "/v1/cluster/drain"));
  if (!drained) { return fail(drained.error()); }
  if (options.end) { return answer(invocation, drained->body, name + " is back in service"); }
  if (view->leader == name) {
    if (const auto handed = watch_leader(client, invocation, name); handed != ExitCode::ok) { return handed; }
  }
  return answer(
      invocation, drained->body,
      name + " is drained: it rejects writes and still votes; 'weir cluster drain " + name + " --end' ends this");
}

std::string names_text(const std::vector<std::string>& names) {
  std::string text;
  for (const auto& name : names) { text += (text.empty() ? "" : " ") + name; }
  return text;
}

ExitCode run_verify(const Invocation& invocation) {
  const auto how = client_options(invocation);
  if (!how) { return report(how.error()); }
  const auto response =
      Client(*how).ask_leader(request_of("POST", "/v1/cluster/verify?timeout=" + std::string(kVerifyTimeout)));
  const auto verified = response ? client::decode_verified(response->body) : std::unexpected(response.error());
  if (!verified) { return fail(verified.error()); }
  std::string words = names_text(verified->agree) + (verified->agree.size() == 1 ? " is" : " agree") + " at " +
                      std::to_string(verified->position) + ": " + verified->digest + " (log entry " +
                      std::to_string(verified->index) + ")";
  for (const auto& name : verified->differ) { words += "\n" + name + " differs"; }
  for (const auto& name : verified->unreachable) { words += "\n" + name + " could not be asked"; }
  if (invocation.output() == Format::table) {
    std::string lines;
    for (std::size_t from = 0; from <= words.size();) {
      const std::size_t end = std::min(words.find('\n', from), words.size());
      lines += escape(words.substr(from, end - from)) + "\n";
      from = end + 1;
    }
    print_data(lines);
  } else {
    print_data(response->body);
  }
  return verified->differ.empty() ? ExitCode::ok : ExitCode::refused;
}

std::string purged_bucket_text(const client::PurgedView& purged) {
  if (purged.bucket_keeps.empty()) { return "the bucket will have let go of it by " + escape(purged.bucket_by) + "\n"; }
  std::string text = "the cluster will have deleted its objects with it by " + escape(purged.bucket_by) + "\n";
  for (const std::string& place : purged.bucket_keeps) {
    text += place == "versions"
                ? "it stays in the bucket's old versions, until a lifecycle rule expires those\n"
                : "it stays in what is left below the prefix of the cluster that this one was restored or recovered "
                  "from, until you delete that\n";
  }
  return text;
}

ExitCode show_purged(const Invocation& invocation, const std::string& body, const client::PurgedView& purged) {
  if (invocation.output() != Format::table) {
    print_data(body);
  } else if (!purged.erased.empty()) {
    print_data(escape(names_text(purged.erased)) + " erased what was removed up to log entry " +
               std::to_string(purged.index) + "\n");
    if (!purged.bucket_by.empty()) { print_data(purged_bucket_text(purged)); }
  }
  for (const auto& name : purged.unreachable) { say(name + " could not be reached; it erases when it is back"); }
  for (const auto& name : purged.pending) { say(name + " did not finish in time; it continues"); }
  if (!purged.pending.empty()) { return ExitCode::outcome_unknown; }
  return purged.unreachable.empty() ? ExitCode::ok : ExitCode::unreachable;
}

ExitCode run_purge(const MemberOptions& options, const Invocation& invocation) {
  using std::chrono::milliseconds;
  const auto how = client_options(invocation);
  if (!how) { return report(how.error()); }
  Client client(*how);
  Progress progress;
  const auto deadline = client::Clock::now() + milliseconds(static_cast<std::int64_t>(options.wait_s * 1000));
  for (std::uint64_t index = 0;;) {
    const auto left = std::chrono::ceil<milliseconds>(deadline - client::Clock::now());
    const milliseconds step = std::clamp(left, milliseconds(1), kPurgeStep);
    const auto response = client.ask_twice(request_of(
        "POST", "/v1/cluster/purge?timeout=" + std::to_string(step.count()) + "ms&index=" + std::to_string(index)));
    const auto purged = response ? client::decode_purged(response->body) : std::unexpected(response.error());
    if (!purged || purged->pending.empty() || client::Clock::now() >= deadline) {
      progress.clear();
      return purged ? show_purged(invocation, response->body, *purged) : fail(purged.error());
    }
    index = purged->index;
    progress.show("waiting for " + escape(names_text(purged->pending)));
  }
}

std::string loss_text(const client::GivenUpView& loss) {
  const auto counted = [](std::uint64_t count, const std::string& noun) {
    return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
  };
  std::string text = counted(loss.events, "event") + " of " + counted(loss.topics, "topic");
  if (loss.some_topics.empty()) { return text; }
  return text + ": " + names_text(loss.some_topics) + (loss.topics > loss.some_topics.size() ? " and others" : "");
}

ExitCode run_give_up(const MemberOptions& options, const Invocation& invocation) {
  const auto how = client_options(invocation);
  if (!how) { return report(how.error()); }
  const std::string pack = std::to_string(options.pack);
  const std::string target = "/v1/cluster/packs/" + pack + "/give-up";
  Client client(*how);
  const auto response = options.yes ? client.ask_leader(request_of("POST", target))
                                    : client.ask_twice(request_of("POST", target + "?dry_run=true"));
  const auto loss = response ? client::decode_given_up(response->body) : std::unexpected(response.error());
  if (!loss) { return fail(loss.error()); }
  if (options.yes) { return answer(invocation, response->body, "gave up pack " + pack + " and " + loss_text(*loss)); }
  answer(invocation, response->body, "giving up pack " + pack + " loses " + loss_text(*loss));
  return refuse("nothing was changed; --yes gives the pack up, which cannot be undone");
}

CLI::App& add_verb(const Parents& parents, Invocation& invocation, const char* name, const char* what) {
  auto* verb = parents.cluster.add_subcommand(name, what);
  add_shared_options(*verb, invocation);
  return *verb;
}

}  // namespace

void add_members(const Parents& parents, Invocation& invocation, MemberOptions& options) {
  auto& add = add_verb(parents, invocation, "add", "Add a node that was started with --peers naming the members");
  add.add_option("name", options.name, "Name of the node")->required();
  add.add_option("--raft", options.raft, "HOST:PORT at which members reach the node");
  add.add_option("--http", options.http, "HOST:PORT at which clients reach the node");
  add.add_flag("--learner", options.learner, "Keep it a learner, which gets the log but no vote, until it is promoted");
  add.footer("The node starts as a learner and becomes a voter once it has caught up.");
  add.callback([&] { invocation.exit_code = run_add(options, invocation); });

  auto& promote = add_verb(parents, invocation, "promote", "Make a learner a voter");
  promote.add_option("name", options.name, "Name of the learner")->required();
  promote.callback([&] { invocation.exit_code = run_promote(options, invocation); });

  auto& remove = add_verb(parents, invocation, "remove", "Remove a member");
  remove.add_option("name", options.name, "Name of the member")->required();
  remove.add_flag("--force", options.force, "Even if the members that can be reached would be no quorum");
  remove.callback([&] { invocation.exit_code = run_remove(options, invocation); });

  auto& transfer = add_verb(parents, invocation, "transfer", "Hand leadership to another member");
  transfer.add_option("name", options.name, "The new leader (default: the member with the longest log)");
  transfer.callback([&] { invocation.exit_code = run_transfer(options, invocation); });

  auto& drain = add_verb(parents, invocation, "drain", "Take a member out of service; it still votes");
  drain.add_option("name", options.name, "Name of the member (default: the node that answers)");
  drain.add_flag("--end", options.end, "Put it back into service");
  drain.callback([&] { invocation.exit_code = run_drain(options, invocation); });

  auto& verify = add_verb(parents, invocation, "verify", "Compare the members' data");
  verify.callback([&] { invocation.exit_code = run_verify(invocation); });
}

void add_purge(CLI::App& root, Invocation& invocation, MemberOptions& options) {
  auto& purge = *root.add_subcommand("purge", "Erase removed and expired events from the disks of all members now");
  add_shared_options(purge, invocation);
  add_time_option(purge, "--wait", options.wait_s, "How long to wait for the members");
  purge.footer("Exits with 3 if a member could not be reached, and with 4 if one did not finish in time.");
  purge.callback([&] { invocation.exit_code = run_purge(options, invocation); });
}

void add_give_up(CLI::App& root, Invocation& invocation, MemberOptions& options, const ServerCommands& server) {
  auto& verb = *root.add_subcommand("give-up", "Give up a pack that neither a member nor the bucket has");
  verb.add_option("pack", options.pack, "Its number, as 'weir cluster status' shows it")
      ->required()
      ->transform(CLI::Validator(read_whole_number, ""));
  verb.add_flag("--yes", options.yes, "Do it; without this, only show what would be lost, and exit with 1");
  add_shared_options(verb, invocation);
  if (server.give_up_pack) {
    verb.add_option("--data", options.data, "For a single node whose own file is lost: its folder; stop it first")
        ->check(CLI::Validator(check_not_empty, ""))
        ->excludes("--server");
  }
  verb.footer("Each topic of the pack then begins behind it: its older events go too, and readers are told of a gap.");
  verb.callback([&] {
    const LocalPack local{.folder = options.data, .number = options.pack, .is_confirmed = options.yes};
    invocation.exit_code = local.folder.empty() ? run_give_up(options, invocation) : server.give_up_pack(local);
  });
}

}  // namespace weir::cli
