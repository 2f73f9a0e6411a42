#include "clients/dev/playground/launch.hpp"

#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>

#include <system_error>
#include <utility>

#include "clients/cpp/http.hpp"
#include "clients/dev/playground/nodes.hpp"
#include "clients/dev/playground/playground.hpp"
#include "clients/dev/ports.hpp"
#include "clients/dev/process.hpp"
#include "values/secret.hpp"

namespace weir::cli {
namespace {

constexpr auto kHere = "127.0.0.1:";
/// A process that ends sooner would do so again.
constexpr std::chrono::seconds kLastsAtLeast{2};
constexpr std::chrono::milliseconds kConnectsWithin{250};

}  // namespace

std::expected<DevPlayground, std::string> DevPlayground::prepare(const DevFile& file, const DevOptions& options) {
  auto ports = choose_ports(static_cast<unsigned>(file.nodes.size()), 0, 0);
  if (!ports) { return std::unexpected(std::move(ports.error())); }
  const auto secret = values::random_secret();
  if (!secret) { return std::unexpected(secret.error()); }
  const std::string address = "http://" + std::string(kHere) + std::to_string(ports->front().http);
  const std::string told = address + " " + *secret;
  // Only children of this process see it, and other users do not. The list of processes shows no environment.
  ::setenv(kPlaygroundVariable, told.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): no other thread exists
  std::error_code ignored;                         // there is one only if an earlier `weir dev` was killed
  std::filesystem::remove(stopped_file(file.folder), ignored);
  DevPlayground playground(file, options, address);
  for (const NodePorts& pair : *ports) { playground.listening_.push_back(kHere + std::to_string(pair.raft)); }
  return playground;
}

DevPlayground::DevPlayground(DevPlayground&& other) noexcept
    : file_(other.file_),
      options_(other.options_),
      address_(std::move(other.address_)),
      listening_(std::move(other.listening_)),
      pid_(std::exchange(other.pid_, 0)),
      started_at_(other.started_at_),
      has_failed_(other.has_failed_) {}

DevPlayground::~DevPlayground() {
  if (pid_ <= 0) { return; }
  ::kill(pid_, SIGKILL);
  ::waitpid(pid_, nullptr, 0);
  std::error_code ignored;  // the next run removes them
  std::filesystem::remove(stopped_file(file_->folder), ignored);
  for (const DevNode& node : file_->nodes) { std::filesystem::remove(clock_file(file_->folder, node.node), ignored); }
}

std::expected<void, std::string> DevPlayground::set_clocks() const {
  std::expected<void, std::string> done;
  for (const DevNode& node : file_->nodes) {
    if (done) { done = write_clock(clock_file(file_->folder, node.node), std::chrono::milliseconds(0)); }
  }
  return done;
}

std::expected<void, std::string> DevPlayground::keep_running() {
  const auto ending = pid_ > 0 ? ended(pid_) : std::nullopt;
  if (has_failed_ || (pid_ > 0 && !ending)) { return {}; }
  pid_ = 0;
  if (ending && Clock::now() < started_at_ + kLastsAtLeast) {
    has_failed_ = true;
    return std::unexpected("the playground ended with " + ending->how + ", and the nodes reach each other through it");
  }
  ProcessPlan plan{.arguments = {"dev", "playground"}, .log = options_->verbose ? std::filesystem::path{} : log()};
  for (std::size_t n = 0; n < listening_.size(); ++n) {
    plan.arguments.push_back(file_->nodes[n].node + "=" + listening_[n].substr(listening_[n].rfind(':') + 1));
  }
  if (!options_->token_file.empty()) {
    plan.arguments.insert(plan.arguments.end(), {"--token-file", options_->token_file});
  }
  const auto child = start_process(plan);
  if (!child) { return std::unexpected("the playground: " + child.error()); }
  pid_ = *child;
  started_at_ = Clock::now();
  return {};
}

bool DevPlayground::is_listening() const {
  const auto endpoint = client::parse_endpoint(address_);
  return endpoint && client::HttpConnection(*endpoint).open(client::Clock::now() + kConnectsWithin);
}

bool DevPlayground::keeps_down(const std::string& node) const {
  return read_stopped(file_->folder).contains(node);
}

void DevPlayground::make_way() const {
  if (pid_ > 0) { ::kill(pid_, SIGTERM); }
}

}  // namespace weir::cli
