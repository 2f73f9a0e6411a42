// Decides when a node goes back to the copy of its data that it has set aside (docs/design/log.md#damage).
//
// That is safe until the node has joined the cluster anew. An empty node neither votes nor acknowledges, so the copy
// still has every promise that the node has made, and its return is that of a member that was down.
//
// Runs on the core strand. Pure: it decides what to do, and does nothing itself.
#pragma once

#include <cstdint>

#include "broker/core/ports/status.hpp"

namespace weir::broker {

class Quarantine {
 public:
  /// Several elections. A cluster that has not readmitted the node by then needs the copy. Also the pause between two
  /// attempts to read it.
  static constexpr std::uint64_t kPatienceUs = 5'000'000;

  enum class Copy : std::uint8_t {
    set_aside = 1,   ///< and verifying its files can refute the reason
    taken_back = 2,  ///< the node runs with it
  };
  enum class Step : std::uint8_t {
    none = 1,
    verify = 2,     ///< and report the result to verified()
    take_back = 3,  ///< stop the node, and start it with the copy
    set_aside = 4,  ///< stop it, and start it empty: a leader has begun to replace the copy
  };
  enum class Finding : std::uint8_t { whole = 1, damaged = 2, unreadable = 3 };

  Quarantine(Copy copy, std::uint64_t now_us);

  [[nodiscard]] Step next(const NodeStatus& status, std::uint64_t now_us);
  void verified(Finding finding, std::uint64_t now_us);
  /// No step will follow.
  [[nodiscard]] bool is_settled() const { return state_ == State::settled; }

 private:
  enum class State : std::uint8_t { waiting = 1, verifying = 2, whole = 3, returning = 4, settled = 5 };

  [[nodiscard]] Step next_while_returning(const NodeStatus& status, std::uint64_t now_us);

  State state_;
  std::uint64_t since_us_;  ///< waiting: the start or the last attempt; returning: when nobody refused the node last
};

}  // namespace weir::broker
