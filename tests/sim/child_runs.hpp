// Runs simulations in child processes: several at a time, and so that a broken invariant of the core, which aborts,
// ends only its own run. One thread, in a process without other children.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>

#include "tests/sim/simulation.hpp"

namespace weir::sim {

class ChildRuns {
 public:
  struct Ending {
    std::size_t tag = 0;
    /// The process did not finish. The result then has only the seed, and its first line on stderr as the violation.
    bool has_aborted = false;
    Result result;
    double processor_seconds = 0;
  };

  /// `prepare` runs in the child, before the simulation.
  void start(const Settings& settings, std::size_t tag = 0, const std::function<void()>& prepare = nullptr);
  [[nodiscard]] std::size_t running() const { return children_.size(); }
  /// Waits until one of the runs has ended. Requires that there is one.
  [[nodiscard]] Ending wait();

 private:
  struct Closer {
    void operator()(std::FILE* file) const { static_cast<void>(std::fclose(file)); }
  };
  using File = std::unique_ptr<std::FILE, Closer>;
  struct Child {
    std::size_t tag = 0;
    std::uint64_t seed = 0;
    File result;
    File errors;
  };

  std::map<pid_t, Child> children_;
};

}  // namespace weir::sim
