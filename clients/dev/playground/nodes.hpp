// The processes of the nodes, as `weir dev --playground` stops, freezes and starts them, and their clocks. Only
// children of that `weir dev` are ever signalled. One thread at a time.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cli/base/discovery.hpp"

namespace weir::cli {

enum class NodeState : std::uint8_t {
  running = 1,
  frozen = 2,   ///< by SIGSTOP: it does nothing, and keeps its connections
  stopped = 3,  ///< until somebody starts it again
  down = 4,     ///< `weir dev` is about to start it again
};
[[nodiscard]] std::string_view to_string(NodeState state);

/// The file in the data folder that names the nodes which `weir dev` is to leave down, one a line.
[[nodiscard]] std::filesystem::path stopped_file(const std::filesystem::path& folder);
[[nodiscard]] std::set<std::string> read_stopped(const std::filesystem::path& folder);

/// How `weir dev` tells a node where its clock_file() is.
inline constexpr auto kClockVariable = "WEIR_PLAYGROUND_CLOCK";

/// The file in the data folder that says how far the node's clock is ahead: milliseconds, as an std::int64_t of this
/// machine. The node has it mapped into its memory while it runs, so it is never made shorter.
[[nodiscard]] std::filesystem::path clock_file(const std::filesystem::path& folder, const std::string& node);
[[nodiscard]] std::expected<void, std::string> write_clock(const std::filesystem::path& file,
                                                           std::chrono::milliseconds ahead);

class PlaygroundNodes {
 public:
  /// Reads who the nodes are from the file of the running `weir dev`, each time, because their processes change.
  explicit PlaygroundNodes(Places places);

  [[nodiscard]] NodeState state(const std::string& node) const;

  /// SIGKILL. The node stays down until start().
  [[nodiscard]] std::expected<void, std::string> stop(const std::string& node);
  [[nodiscard]] std::expected<void, std::string> start(const std::string& node);
  /// True from stop() on, also while the process is still dying and its state() says that it runs.
  [[nodiscard]] bool is_kept_down(const std::string& node) const { return stopped_.contains(node); }
  [[nodiscard]] std::expected<void, std::string> freeze(const std::string& node) const;
  [[nodiscard]] std::expected<void, std::string> thaw(const std::string& node) const;

  /// How far the clock of the node is ahead; negative: behind. It stays so when the node is started again.
  [[nodiscard]] std::chrono::milliseconds skew(const std::string& node) const;
  [[nodiscard]] std::expected<void, std::string> set_skew(const std::string& node,
                                                          std::chrono::milliseconds ahead) const;

  /// Returns the node that holds the socket at `port`, which is connected to `called_port`, both of 127.0.0.1. Empty:
  /// none of them does.
  [[nodiscard]] std::string owner_of(std::uint16_t port, std::uint16_t called_port) const;

 private:
  [[nodiscard]] DevFile file() const;
  [[nodiscard]] std::expected<void, std::string> keep_down(const std::set<std::string>& nodes);
  [[nodiscard]] std::expected<void, std::string> signal(const std::string& node, int signal) const;

  Places places_;
  std::set<std::string> stopped_;
};

}  // namespace weir::cli
