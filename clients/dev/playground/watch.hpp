// Follows what the nodes do for consensus (docs/watching.md), each node for itself, so that no fault of one hides what
// the others do. Each has a thread, which lasts as long as the process and works only while somebody looks.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "clients/cli/base/discovery.hpp"
#include "clients/dev/leader.hpp"

namespace weir::cli {

class PlaygroundWatch {
 public:
  /// Takes whole lines. Called on the threads.
  using Take = std::function<void(std::string lines)>;

  /// Lives until the process ends, because its threads do.
  PlaygroundWatch(const std::vector<DevNode>& nodes, DevAccess access, Take take);
  PlaygroundWatch(const PlaygroundWatch&) = delete;
  PlaygroundWatch& operator=(const PlaygroundWatch&) = delete;

  /// Begins, or begins again, so that whoever came last hears how each node stands. Any thread.
  void begin();
  void end();

 private:
  [[noreturn]] void follow(const std::string& http);

  const DevAccess access_;
  const Take take_;
  std::atomic<bool> is_wanted_ = false;
  std::atomic<std::uint64_t> begun_ = 0;  ///< how often
};

}  // namespace weir::cli
