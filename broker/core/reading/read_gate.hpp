// Holds reads back until this member has applied the writes that it has acknowledged, and refuses them while it is
// stale (docs/design/reading.md#current-reads). Runs on the core strand, except for currency().
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>

#include "broker/core/ports/currency.hpp"
#include "broker/core/ports/status.hpp"
#include "raft/types.hpp"

namespace weir::broker {

class ReadGate {
 public:
  using Done = std::move_only_function<void(Currency)>;

  /// Any thread, so that a read at a current member takes no extra turn of the core strand.
  [[nodiscard]] Currency currency() const { return currency_.load(); }
  /// Waits for the writes that were acknowledged before this call, and for no later ones.
  void pass(std::uint64_t deadline_us, Done done);

  /// Call this before a client gets a response that the leader gave when it had applied `index`.
  void acknowledged(raft::Index index);
  void applied(raft::Index index);
  /// True: the member has just turned stale.
  bool set_staleness(Staleness staleness);
  /// Ends the waits whose deadline is not after `now_us`.
  void expire(std::uint64_t now_us);

 private:
  struct Wait {
    raft::Index index;
    std::uint64_t deadline_us = 0;
    Done done;
  };

  void publish();
  [[nodiscard]] Currency unless_stale(Currency currency) const { return is_stale_ ? Currency::stale : currency; }

  raft::Index acknowledged_;
  raft::Index applied_;
  bool is_stale_ = false;
  std::deque<Wait> waits_;  ///< by index; at most one for each connection
  std::atomic<Currency> currency_ = Currency::current;
};

}  // namespace weir::broker
