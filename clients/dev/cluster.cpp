#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <system_error>

#include "clients/cli/base/discovery.hpp"
#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/base/token_file.hpp"
#include "clients/dev/credentials.hpp"
#include "clients/dev/dev.hpp"
#include "clients/dev/leader.hpp"
#include "clients/dev/origins.hpp"
#include "clients/dev/playground/launch.hpp"
#include "clients/dev/playground/nodes.hpp"
#include "clients/dev/playground/playground.hpp"
#include "clients/dev/ports.hpp"
#include "clients/dev/process.hpp"
#include "values/file_system.hpp"
#include "values/source.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

namespace fs = std::filesystem;
using std::chrono::milliseconds;
using std::chrono::seconds;

/// The start is given up after this long without progress.
constexpr seconds kLeaderTimeout{15};
constexpr milliseconds kAskEvery{50};
/// Enough for a node to hand leadership over and flush. After this it gets SIGKILL, which loses nothing acknowledged.
constexpr seconds kStopTimeout{10};
/// A killed node exits within this time, unless it is stuck in the kernel.
constexpr seconds kKillTimeout{5};
constexpr std::size_t kLogLinesShown = 10;
constexpr auto kTemporaryPrefix = "weir-dev-";
/// Where Kafka's clients look unless they are given a port.
constexpr std::uint16_t kKafkaPort = 9092;

/// Removes what `weir dev` has left in the file system: the dev file always, the data folder only if it is
/// temporary.
class Traces {
 public:
  Traces(const Places& places, DevFile& file) : places_(places), file_(file) {}
  ~Traces() {
    std::error_code ignored;  // the process is ending, and the next run tries again
    fs::remove(places_.dev_file(), ignored);
    if (file_.temporary) { fs::remove_all(file_.folder, ignored); }
    fs::remove(places_.dev_folder(), ignored);  // only when it is empty
  }
  Traces(const Traces&) = delete;
  Traces& operator=(const Traces&) = delete;

 private:
  const Places& places_;
  const DevFile& file_;
};

/// Removes the temporary data of a `weir dev` that was killed. Its nodes died with it.
void remove_leftovers(const Places& places) {
  const auto left = read_dev_file(places);
  if (!left || !*left || !(*left)->temporary) { return; }
  const auto& folder = (*left)->folder;
  const bool ours = folder.parent_path() == places.temp && folder.filename().string().starts_with(kTemporaryPrefix) &&
                    check_private(folder, places.user);
  std::error_code ignored;
  if (ours) { fs::remove_all(folder, ignored); }
}

std::expected<fs::path, std::string> temporary_folder(const Places& places) {
  std::string name = (places.temp / (std::string(kTemporaryPrefix) + "XXXXXX")).string();
  if (::mkdtemp(name.data()) == nullptr) { return std::unexpected(name + ": " + system_text(errno)); }
  return fs::path(name);
}

std::string last_lines(const fs::path& log) {
  std::ifstream in(log);
  std::deque<std::string> lines;
  for (std::string line; std::getline(in, line);) {
    lines.push_back(escape(line));
    if (lines.size() > kLogLinesShown) { lines.pop_front(); }
  }
  std::string text;
  for (const auto& line : lines) { text += "\n  " + line; }
  return text;
}

constexpr std::string_view kHttps = "https://";

/// HOST:PORT, as the node is told to listen on.
std::string address_of(const DevNode& node) {
  return node.http.starts_with(kHttps) ? node.http.substr(kHttps.size()) : node.http;
}

/// Allowed origins: the consoles of all nodes, so that each can use the others, and those that the user allows.
std::string page_origins(const DevFile& file) {
  const char* allowed = std::getenv("WEIR_HTTP_ORIGINS");  // NOLINT(concurrency-mt-unsafe): no other thread exists
  std::string origins = allowed == nullptr ? "" : allowed;
  for (const std::string& origin : console_origins(file.nodes)) { origins += (origins.empty() ? "" : ",") + origin; }
  return origins;
}

std::expected<std::vector<NodePorts>, std::string> ports_for(const DevOptions& options) {
  const bool picks = options.port == 0;
  const auto raft = options.raft_port.value_or(static_cast<std::uint16_t>(picks ? 0 : options.port + 1));
  const auto kafka = options.kafka_port.value_or(picks ? std::uint16_t{0} : kKafkaPort);
  return choose_ports(options.nodes, options.port, raft, options.kafka ? std::optional(kafka) : std::nullopt);
}

/// Runs the nodes as processes. Main thread only; every wait is bounded and reacts to signals.
class DevCluster {
 public:
  /// `playground`: null without one.
  DevCluster(const DevOptions& options, std::vector<NodePorts> ports, DevCredentials credentials, DevAccess access,
             const Places& places, DevFile& file, const SignalQueue& signals, DevPlayground* playground)
      : options_(options),
        ports_(std::move(ports)),
        credentials_(std::move(credentials)),
        access_(std::move(access)),
        places_(places),
        file_(file),
        signals_(signals),
        playground_(playground),
        restart_at_(file.nodes.size()) {}

  ExitCode run() {
    if (auto started = start_playground(); !started) { return fail(started.error()); }
    for (std::size_t n = 0; n < file_.nodes.size(); ++n) {
      if (auto started = start(n); !started) { return fail(started.error()); }
    }
    if (auto led = wait_for_leader(); !led) { return led.error().empty() ? finish(ExitCode::ok) : fail(led.error()); }
    supervise();
    return finish(ExitCode::ok);
  }

 private:
  [[nodiscard]] fs::path log_of(std::size_t n) const { return file_.folder / (file_.nodes[n].node + ".log"); }

  [[nodiscard]] std::string kafka_address(std::size_t n) const {
    return "127.0.0.1:" + std::to_string(ports_[n].kafka);
  }

  /// What a Kafka client needs to connect; nothing without --kafka.
  [[nodiscard]] std::string kafka_settings() const {
    if (!options_.kafka) { return {}; }
    std::string text = "kafka bootstrap.servers=";
    for (std::size_t n = 0; n < ports_.size(); ++n) { text += (n == 0 ? "" : ",") + kafka_address(n); }
    const bool needs_token = !access_.token.empty();
    if (options_.tls) { text += needs_token ? " security.protocol=SASL_SSL" : " security.protocol=SSL"; }
    if (needs_token && !options_.tls) { text += " security.protocol=SASL_PLAINTEXT"; }
    if (needs_token) { text += " sasl.mechanism=PLAIN (any user name; the token is the password)"; }
    return text + "\n";
  }

  /// It finds the nodes in the file, and they find it where they call each other.
  std::expected<void, std::string> start_playground() {
    if (playground_ == nullptr) { return {}; }
    std::error_code error;
    fs::create_directories(file_.folder, error);
    if (error) { return std::unexpected(file_.folder.string() + ": " + error.message()); }
    auto written = write_dev_file(places_.dev_file(), file_);
    if (written) { written = playground_->set_clocks(); }
    return written ? keep_playground() : written;
  }

  std::expected<void, std::string> keep_playground() {
    if (playground_ == nullptr) { return {}; }
    const auto kept = playground_->keep_running();
    if (!kept) { return std::unexpected(kept.error() + last_lines(playground_->log())); }
    return {};
  }

  std::expected<void, std::string> start(std::size_t n) {
    auto& node = file_.nodes[n];
    const auto data = file_.folder / node.node;
    std::error_code error;
    fs::create_directories(data, error);
    if (error) { return std::unexpected(data.string() + ": " + error.message()); }
    ProcessPlan plan{.arguments = {"serve", "--data", data.string(), "--node", node.node, "--http", address_of(node),
                                   "--raft", playground_ == nullptr ? node.raft : playground_->listening(n)},
                     .log = options_.verbose ? fs::path{} : log_of(n)};
    const std::vector<std::string> flags = credentials_.serve_flags(node.node);
    plan.arguments.insert(plan.arguments.end(), flags.begin(), flags.end());
    if (options_.kafka) { plan.arguments.insert(plan.arguments.end(), {"--kafka", kafka_address(n)}); }
    if (file_.nodes.size() > 1) {
      std::string peers;
      for (const auto& peer : file_.nodes) { peers += (peers.empty() ? "" : ",") + peer.node + "=" + peer.raft; }
      plan.arguments.insert(plan.arguments.end(), {"--peers", peers, "--http-origins", page_origins(file_)});
    }
    // Only in a playground can a clock be wrong. The empty value hides one that this process was given.
    const fs::path clock = playground_ == nullptr ? fs::path() : clock_file(file_.folder, node.node);
    ::setenv(kClockVariable, clock.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): no other thread exists
    // With either this or a playground, the console opens on Raft.
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread exists
    if (playground_ == nullptr) { ::setenv(kPlaygroundVariable, "off", 1); }
    const auto child = start_process(plan);
    if (!child) { return std::unexpected(node.node + ": " + child.error()); }
    node.pid = *child;
    restart_at_[n].reset();
    return write_dev_file(places_.dev_file(), file_);
  }

  /// An empty error means that a signal asked to stop.
  std::expected<void, std::string> wait_for_leader() {
    LeaderProbe probe(access_);
    Leadership leader;
    std::uint64_t progress = 0;
    auto deadline = Clock::now() + kLeaderTimeout;
    while (Clock::now() < deadline) {
      if (signals_.wait(Clock::now() + kAskEvery) == SignalQueue::Kind::stop) { return std::unexpected(std::string{}); }
      for (std::size_t n = 0; n < file_.nodes.size(); ++n) {
        const auto ending = take_ending(n);
        if (!ending) { continue; }
        // A node that exited by itself would do so again, so give up. A killed node has lost nothing, so restart it.
        if (!ending->by_signal) { return std::unexpected(ended_text(n, *ending) + last_lines(log_of(n))); }
        restart_later(n, *ending);
      }
      restart_due();
      if (auto kept = keep_playground(); !kept) { return kept; }
      leader = probe.look(file_.nodes);
      if (const std::uint64_t now = leader.answering + leader.applied + (leader.known() ? 1 : 0); now > progress) {
        progress = now;
        deadline = Clock::now() + kLeaderTimeout;
      }
      if (leader.needs_token && access_.token.empty()) {
        return std::unexpected("the data has tokens; " + std::string(kNameAToken));
      }
      if (leader.known() && leader.answering == file_.nodes.size() &&
          (playground_ == nullptr || playground_->is_listening())) {
        announce(leader);
        return {};
      }
    }
    if (playground_ != nullptr && !playground_->is_listening()) {
      return std::unexpected("the playground did not listen within 15 s" + last_lines(playground_->log()));
    }
    return std::unexpected(std::string(leader.known() ? "not all nodes respond" : "no leader") +
                           " after 15 s without progress:" + leader.answers +
                           "\nthe last log lines of n1:" + last_lines(log_of(0)));
  }

  void announce(const Leadership& leader) const {
    const std::string url = url_of(file_.nodes.front());
    std::string text = "console " + url + "/ui/\n";
    text += "weir dev: " + std::to_string(file_.nodes.size()) + (file_.nodes.size() == 1 ? " node" : " nodes") +
            ", leader " + escape(leader.node) + " of term " + std::to_string(leader.term) + "\n";
    for (const auto& node : file_.nodes) { text += node.node + " http " + node.http + " raft " + node.raft + "\n"; }
    print_data(text + kafka_settings() + credentials_.commands(url));
    static_cast<void>(flush_data(ExitCode::ok));
    if (values::is_in_memory(file_.folder.string())) {
      say("the data is in memory (tmpfs), so no write is durable; --dir names a directory on a disk");
    }
    if (!values::trim(values::process_environment("WEIR_SERVER").value_or("")).empty()) {
      say("WEIR_SERVER is set, so commands go there; for this cluster: unset WEIR_SERVER");
    }
    say("data in " + file_.folder.string() + (file_.temporary ? ", removed at the end" : "") + "; Ctrl-C stops");
  }

  void supervise() {
    while (true) {
      auto next = Clock::now() + std::chrono::hours(1);
      for (std::size_t n = 0; n < file_.nodes.size(); ++n) { next = std::min(next, restart_time(n).value_or(next)); }
      const auto signal = signals_.wait(next);
      if (signal == SignalQueue::Kind::stop) { return; }
      notice_deaths();
      restart_due();
    }
  }

  [[nodiscard]] bool is_kept_down(std::size_t n) const {
    return playground_ != nullptr && playground_->keeps_down(file_.nodes[n].node);
  }

  /// When node `n` is to be started again, if it is.
  [[nodiscard]] std::optional<Clock::time_point> restart_time(std::size_t n) const {
    return restart_at_[n] && !is_kept_down(n) ? restart_at_[n] : std::nullopt;
  }

  void notice_deaths() {
    tell(keep_playground());
    for (std::size_t n = 0; n < file_.nodes.size(); ++n) {
      if (const auto ending = take_ending(n)) { restart_later(n, *ending); }
    }
  }

  /// Returns how node `n` ended, once for each time.
  std::optional<Ending> take_ending(std::size_t n) {
    auto& pid = file_.nodes[n].pid;
    auto ending = pid == 0 ? std::nullopt : ended(pid);
    if (ending) { pid = 0; }
    return ending;
  }

  [[nodiscard]] std::string ended_text(std::size_t n, const Ending& ending) const {
    return file_.nodes[n].node + " ended with " + ending.how;
  }

  void restart_later(std::size_t n, const Ending& ending) {
    if (is_kept_down(n)) {
      restart_at_[n] = Clock::now();  // as soon as somebody wants it back
      say(file_.nodes[n].node + " was stopped in the playground");
      return tell(write_dev_file(places_.dev_file(), file_));
    }
    restart_at_[n] = Clock::now() + milliseconds(static_cast<std::int64_t>(options_.restart_after_s * 1000));
    say(ended_text(n, ending) + "; it restarts " + restart_text());
    tell(write_dev_file(places_.dev_file(), file_));
  }

  [[nodiscard]] std::string restart_text() const {
    const auto after = milliseconds(static_cast<std::int64_t>(options_.restart_after_s * 1000));
    return after < seconds(1) ? "at once"
                              : "after " + std::to_string(std::chrono::round<seconds>(after).count()) + " s";
  }

  void restart_due() {
    for (std::size_t n = 0; n < file_.nodes.size(); ++n) {
      const auto at = restart_time(n);
      if (!at || Clock::now() < *at) { continue; }
      if (auto started = start(n); !started) {
        restart_at_[n] = Clock::now() + seconds(3);
        tell(started);
      } else {
        say(file_.nodes[n].node + " is back");
      }
    }
  }

  static void tell(const std::expected<void, std::string>& result) {
    if (!result) { say("weir: " + escape(result.error())); }
  }

  ExitCode fail(const std::string& why) {
    say("weir: " + why);
    return finish(ExitCode::refused);
  }

  ExitCode finish(ExitCode code) {
    if (playground_ != nullptr) { playground_->make_way(); }
    signal_all(SIGTERM);
    signal_all(SIGCONT);  // a frozen node hears nothing else
    if (!wait_for_ends(kStopTimeout)) {
      signal_all(SIGKILL);
      if (!wait_for_ends(kKillTimeout)) { say("weir: a node still runs after SIGKILL"); }
    }
    return code;
  }

  void signal_all(int signal) const {
    for (const auto& node : file_.nodes) {
      if (node.pid > 0) { ::kill(node.pid, signal); }
    }
  }

  /// Waits until all nodes have exited. A second Ctrl-C ends the wait.
  bool wait_for_ends(seconds patience) {
    const auto deadline = Clock::now() + patience;
    while (true) {
      for (auto& node : file_.nodes) {
        if (node.pid > 0 && ended(node.pid)) { node.pid = 0; }
      }
      if (std::ranges::all_of(file_.nodes, [](const DevNode& node) { return node.pid == 0; })) { return true; }
      const auto signal = signals_.wait(deadline);
      if (!signal || signal == SignalQueue::Kind::stop) { return false; }
    }
  }

  const DevOptions& options_;
  const std::vector<NodePorts> ports_;
  const DevCredentials credentials_;
  const DevAccess access_;
  const Places& places_;
  DevFile& file_;
  const SignalQueue& signals_;
  DevPlayground* const playground_;
  std::vector<std::optional<Clock::time_point>> restart_at_;  // per node; set while it is down
};

}  // namespace

ExitCode run_dev(const DevOptions& options) {
  const auto places = Places::from_environment();
  const auto lock = DevLock::take(places);
  if (!lock) { return refuse(lock.error()); }
  remove_leftovers(places);
  const auto signals = SignalQueue::open();
  if (!signals) { return refuse(signals.error()); }
  DevFile file{.pid = ::getpid(), .folder = {}, .temporary = false, .nodes = {}};
  const Traces traces(places, file);
  const auto ports = ports_for(options);
  if (!ports) { return refuse(ports.error()); }
  const auto folder = options.dir.empty() ? temporary_folder(places) : fs::absolute(options.dir);
  if (!folder) { return refuse(folder.error()); }
  file.folder = *folder;
  file.temporary = options.dir.empty();
  for (unsigned n = 0; n < options.nodes; ++n) {
    file.nodes.push_back(
        DevNode{.node = "n" + std::to_string(n + 1),
                .pid = 0,
                .http = std::string(options.tls ? kHttps : "") + "127.0.0.1:" + std::to_string((*ports)[n].http),
                .raft = "127.0.0.1:" + std::to_string((*ports)[n].raft)});
  }
  auto credentials = prepare_credentials(file, options);
  if (!credentials) { return refuse(credentials.error()); }
  file.ca_file = credentials->ca_file;
  file.token_file = credentials->token_file;
  auto access = access_to(file, options.token_file);
  if (!access) { return report(access.error()); }
  std::optional<DevPlayground> playground;
  if (options.playground) {
    auto prepared = DevPlayground::prepare(file, options);
    if (!prepared) { return refuse(prepared.error()); }
    playground.emplace(*std::move(prepared));
  }
  return DevCluster(options, *ports, *std::move(credentials), *std::move(access), places, file, *signals,
                    playground ? &*playground : nullptr)
      .run();
}

}  // namespace weir::cli
