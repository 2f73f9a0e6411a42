#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "clients/cli/base/discovery.hpp"
#include "clients/cpp/error.hpp"
#include "clients/cpp/trust.hpp"

namespace weir::cli {

/// With what the nodes of a `weir dev` are asked.
struct DevAccess {
  std::string token;  ///< empty: none is shown
  client::Trust trust;
};

/// What `dev` was started with. `token_flag`, the value of --token-file, names another token if it is not empty.
[[nodiscard]] client::Result<DevAccess> access_to(const DevFile& dev, const std::string& token_flag);

struct Leadership {
  std::string node;  ///< empty: no node claims to lead
  std::uint64_t term = 0;
  std::size_t answering = 0;  ///< nodes that answered at all
  std::size_t late = 0;       ///< nodes that did not answer in time
  std::uint64_t applied = 0;  ///< log entries, of all nodes together
  bool needs_token = false;   ///< a node knows no such token as was shown
  std::string answers;        ///< for people: what each node answered, or why it did not; one line each

  [[nodiscard]] bool known() const { return !node.empty(); }
};

/// Finds out who leads. It waits briefly at first, so that a frozen node does not hide the others, and twice as long
/// after each round in which a node was late, so that a busy machine does not hide them all.
class LeaderProbe {
 public:
  /// `access` outlives it.
  explicit LeaderProbe(const DevAccess& access) : access_(access) {}

  /// Asks all nodes at once, on threads that have ended when it returns. The leader is the node that claims to lead; if
  /// several do, the one with the highest term.
  [[nodiscard]] Leadership look(const std::vector<DevNode>& nodes);
  /// Looks until there is a leader, no node is late, or waiting longer is of no use.
  [[nodiscard]] Leadership look_patiently(const std::vector<DevNode>& nodes);

 private:
  /// On an idle machine, a node answers in well under a millisecond.
  static constexpr std::chrono::milliseconds kPatienceMin{250};
  /// Ctrl-C is noticed between two rounds.
  static constexpr std::chrono::milliseconds kPatienceMax{4'000};

  const DevAccess& access_;
  std::chrono::milliseconds patience_ = kPatienceMin;
};

}  // namespace weir::cli
