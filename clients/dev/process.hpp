#pragma once

#include <sys/types.h>

#include <chrono>
#include <expected>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

/// Plain POSIX process control for `weir dev`. Main thread only, and no other thread may exist: children are forked.
namespace weir::cli {

using Clock = std::chrono::steady_clock;

/// Delivers signals as values. While this object exists, they are blocked and read from a descriptor, so neither
/// handler nor global is needed. SIGPIPE is blocked too: a closed stdout must not take the nodes down.
class SignalQueue {
 public:
  [[nodiscard]] static std::expected<SignalQueue, std::string> open();
  ~SignalQueue();
  SignalQueue(SignalQueue&& other) noexcept;
  SignalQueue& operator=(SignalQueue&&) = delete;

  enum class Kind { stop, child };

  /// Returns the next signal, or nothing if none comes by `deadline`.
  [[nodiscard]] std::optional<Kind> wait(Clock::time_point deadline) const;

 private:
  explicit SignalQueue(int descriptor) : descriptor_(descriptor) {}
  int descriptor_;  // a signalfd; -1 after a move
};

struct ProcessPlan {
  std::vector<std::string> arguments;  ///< for this same binary, without its name
  std::filesystem::path log;           ///< stdout and stderr are appended here; empty: both go to our stderr
};

/// Starts this binary again as a child process. The child dies with this process, whatever ends it, and is not reached
/// by a Ctrl-C in the terminal.
[[nodiscard]] std::expected<pid_t, std::string> start_process(const ProcessPlan& plan);

struct Ending {
  bool by_signal = false;
  std::string how;  ///< "code 2", "signal 9"
};

/// Returns how the child ended, or nothing while it runs. Requires child > 0.
[[nodiscard]] std::optional<Ending> ended(pid_t child);

/// Returns the parent of a process, or 0 if there is no such process. Checked before a signal is sent.
[[nodiscard]] pid_t parent_of(pid_t process);

}  // namespace weir::cli
