// The playground's process (playground.hpp), as `weir dev` starts and ends it. Main thread only.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <expected>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "clients/cli/base/discovery.hpp"
#include "clients/dev/dev.hpp"
#include "clients/dev/process.hpp"

namespace weir::cli {

class DevPlayground {
 public:
  /// Chooses the ports, and lets the nodes that are started from now on know where their pages find the playground.
  /// `file` and `options` outlive it.
  [[nodiscard]] static std::expected<DevPlayground, std::string> prepare(const DevFile& file,
                                                                         const DevOptions& options);
  /// Kills the process, after the nodes have ended.
  ~DevPlayground();
  DevPlayground(DevPlayground&& other) noexcept;
  DevPlayground& operator=(DevPlayground&&) = delete;

  /// Starts the process, or starts it again if it has ended. The nodes then connect again. Call it once the file of
  /// `weir dev` is written, and when a child has ended. Fails once, and gives up, if the process does not last.
  [[nodiscard]] std::expected<void, std::string> keep_running();
  /// True once its port takes the pages' connections.
  [[nodiscard]] bool is_listening() const;
  /// Sets all clocks right. The folder of the data exists.
  [[nodiscard]] std::expected<void, std::string> set_clocks() const;
  [[nodiscard]] std::filesystem::path log() const { return file_->folder / "playground.log"; }
  /// Where this node listens for the others. They call it at DevNode::raft, which leads through the playground.
  [[nodiscard]] const std::string& listening(std::size_t node) const { return listening_[node]; }
  /// Somebody has stopped this node, and has not started it again.
  [[nodiscard]] bool keeps_down(const std::string& node) const;
  /// Heals all links: nodes that stop need each other.
  void make_way() const;

 private:
  DevPlayground(const DevFile& file, const DevOptions& options, std::string address)
      : file_(&file), options_(&options), address_(std::move(address)) {}

  const DevFile* file_;
  const DevOptions* options_;
  std::string address_;  ///< of its port
  std::vector<std::string> listening_;
  pid_t pid_ = 0;  ///< 0 while it is down, and after a move
  Clock::time_point started_at_;
  bool has_failed_ = false;
};

}  // namespace weir::cli
