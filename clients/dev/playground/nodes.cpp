#include "clients/dev/playground/nodes.hpp"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <sstream>
#include <system_error>
#include <utility>

#include "clients/cli/base/text_format.hpp"
#include "clients/dev/process.hpp"

namespace weir::cli {
namespace {

namespace fs = std::filesystem;

fs::path process_folder(pid_t pid) {
  return fs::path("/proc") / std::to_string(pid);
}

/// The letter that the kernel has for what a process does; 0 if there is no such process.
char activity_of(pid_t pid) {
  std::ifstream file(process_folder(pid) / "stat");
  const std::string text{std::istreambuf_iterator<char>(file), {}};
  const std::size_t name_end = text.rfind(") ");  // the name of the program may hold anything
  return name_end == std::string::npos || name_end + 2 >= text.size() ? '\0' : text[name_end + 2];
}

/// A port as the kernel's table of connections shows it, with what stands around it.
std::string in_table(std::uint16_t port) {
  std::array<char, 8> text{};
  static_cast<void>(std::snprintf(text.data(), text.size(), ":%04X ", static_cast<unsigned>(port)));
  return text.data();
}

/// The number of the socket at `port` that is connected to `called_port`; empty if there is none.
std::string socket_number(std::uint16_t port, std::uint16_t called_port) {
  constexpr std::size_t kAddressLength = 8;
  constexpr std::size_t kWordsBefore = 9;
  const std::string own = in_table(port);
  const std::string other = in_table(called_port);
  std::ifstream table("/proc/self/net/tcp");
  for (std::string line; std::getline(table, line);) {
    // "  12: 0100007F:A1B2 0100007F:1CE9 01 …": the first match may be that of the other side.
    const std::size_t at = line.find(own);
    if (at == std::string::npos || line.compare(at + own.size() + kAddressLength, other.size(), other) != 0) {
      continue;
    }
    std::istringstream words(line);
    std::string word;
    for (std::size_t n = 0; n <= kWordsBefore; ++n) { words >> word; }
    return word;
  }
  return {};
}

bool holds_socket(pid_t pid, const std::string& name) {
  std::error_code error;  // the process may end meanwhile
  for (fs::directory_iterator open(process_folder(pid) / "fd", error), end; !error && open != end;
       open.increment(error)) {
    std::error_code closed;
    if (fs::read_symlink(open->path(), closed) == name) { return true; }
  }
  return false;
}

}  // namespace

std::string_view to_string(NodeState state) {
  switch (state) {
    case NodeState::running:
      return "running";
    case NodeState::frozen:
      return "frozen";
    case NodeState::stopped:
      return "stopped";
    case NodeState::down:
      break;
  }
  return "down";
}

fs::path stopped_file(const fs::path& folder) {
  return folder / "stopped";
}

std::set<std::string> read_stopped(const fs::path& folder) {
  std::ifstream file(stopped_file(folder));
  std::set<std::string> nodes;
  for (std::string node; file >> node;) { nodes.insert(node); }
  return nodes;
}

fs::path clock_file(const fs::path& folder, const std::string& node) {
  return folder / (node + ".clock");
}

std::expected<void, std::string> write_clock(const fs::path& file, std::chrono::milliseconds ahead) {
  const std::int64_t ms = ahead.count();
  const int descriptor = ::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  const bool is_written = descriptor >= 0 && ::pwrite(descriptor, &ms, sizeof ms, 0) == sizeof ms;
  const int code = errno;
  if (descriptor >= 0) { ::close(descriptor); }
  if (!is_written) { return std::unexpected(file.string() + ": " + system_text(code)); }
  return {};
}

PlaygroundNodes::PlaygroundNodes(Places places) : places_(std::move(places)), stopped_(read_stopped(file().folder)) {}

DevFile PlaygroundNodes::file() const {
  const auto read = read_dev_file(places_);
  return read && *read ? **read : DevFile{};
}

NodeState PlaygroundNodes::state(const std::string& node) const {
  const DevFile dev = file();
  const auto found = std::ranges::find(dev.nodes, node, &DevNode::node);
  const char activity = found == dev.nodes.end() || found->pid <= 1 ? '\0' : activity_of(found->pid);
  if (activity == 'T') { return NodeState::frozen; }
  if (activity != '\0' && activity != 'Z') { return NodeState::running; }
  return stopped_.contains(node) ? NodeState::stopped : NodeState::down;
}

std::expected<void, std::string> PlaygroundNodes::signal(const std::string& node, int signal) const {
  const DevFile dev = file();
  const auto found = std::ranges::find(dev.nodes, node, &DevNode::node);
  // The process may have ended, and its number may have been given to another one.
  const bool runs = found != dev.nodes.end() && found->pid > 1 && parent_of(found->pid) == dev.pid;
  if (!runs || ::kill(found->pid, signal) != 0) { return std::unexpected(node + " is not running"); }
  return {};
}

std::expected<void, std::string> PlaygroundNodes::keep_down(const std::set<std::string>& nodes) {
  const DevFile dev = file();
  if (dev.pid <= 1) { return std::unexpected("'weir dev' has ended"); }
  std::string text;
  for (const std::string& node : nodes) { text += node + "\n"; }
  auto written = write_private_file(stopped_file(dev.folder), text);
  if (written) { stopped_ = nodes; }
  return written;
}

std::expected<void, std::string> PlaygroundNodes::stop(const std::string& node) {
  std::set<std::string> nodes = stopped_;
  if (!nodes.insert(node).second) { return std::unexpected(node + " is stopped already"); }
  // First the file: `weir dev` reads it when it hears of the death.
  auto kept = keep_down(nodes);
  if (!kept) { return kept; }
  [[maybe_unused]] const auto killed = signal(node, SIGKILL);  // one that is down already stays so
  return {};
}

std::expected<void, std::string> PlaygroundNodes::start(const std::string& node) {
  std::set<std::string> nodes = stopped_;
  if (nodes.erase(node) == 0) { return std::unexpected(node + " is not stopped"); }
  auto kept = keep_down(nodes);
  // `weir dev` looks at its nodes whenever a child may have changed.
  if (const pid_t dev = file().pid; kept && dev > 1) { ::kill(dev, SIGCHLD); }
  return kept;
}

std::expected<void, std::string> PlaygroundNodes::freeze(const std::string& node) const {
  return signal(node, SIGSTOP);
}

std::expected<void, std::string> PlaygroundNodes::thaw(const std::string& node) const {
  return signal(node, SIGCONT);
}

std::chrono::milliseconds PlaygroundNodes::skew(const std::string& node) const {
  std::ifstream clock(clock_file(file().folder, node), std::ios::binary);
  std::array<char, sizeof(std::int64_t)> bytes{};
  clock.read(bytes.data(), bytes.size());
  return std::chrono::milliseconds(clock ? std::bit_cast<std::int64_t>(bytes) : 0);
}

std::expected<void, std::string> PlaygroundNodes::set_skew(const std::string& node,
                                                           std::chrono::milliseconds ahead) const {
  const DevFile dev = file();
  if (dev.pid <= 1) { return std::unexpected("'weir dev' has ended"); }
  return write_clock(clock_file(dev.folder, node), ahead);
}

std::string PlaygroundNodes::owner_of(std::uint16_t port, std::uint16_t called_port) const {
  const std::string number = socket_number(port, called_port);
  if (number.empty() || number == "0") { return {}; }
  const std::string name = "socket:[" + number + "]";
  const DevFile dev = file();
  const auto owner =
      std::ranges::find_if(dev.nodes, [&](const DevNode& one) { return one.pid > 1 && holds_socket(one.pid, name); });
  return owner == dev.nodes.end() ? std::string() : owner->node;
}

}  // namespace weir::cli
