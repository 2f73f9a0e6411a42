// Tells the Kafka port where the log stood when a connection or a request arrived
// (docs/design/kafka.md#late-requests). The core strand changes it, and any thread reads it.
#pragma once

#include <atomic>
#include <cstdint>

#include "wire/kafka.hpp"

namespace weir::broker {

class StampClock {
 public:
  struct Reading {
    wire::Stamp applied = 0;  ///< what arrives now was sent after this change, unless the network has held it
    wire::Stamp elected = 0;  ///< the last stamp from before this node led; 0 = it does not lead
  };

  [[nodiscard]] Reading read() const { return {.applied = applied_.load(), .elected = elected_.load()}; }

  /// Call it with each applied entry, before any response, and with each tick. After a pause, a follower must not
  /// vouch for what has waited in its sockets, so its clock stands still until those are read. Nothing is committed
  /// while a leader pauses.
  void advance(raft::Index applied, std::uint64_t now_us) {
    if (running_us_ != 0 && now_us > running_us_ + kPauseUs) { stands_until_us_ = now_us + kReadAllUs; }
    running_us_ = now_us;
    if (elected_ != 0 || now_us >= stands_until_us_) { applied_.store(end_of(applied), std::memory_order_release); }
  }
  /// `last` is the last entry of the log at the election.
  void leads(raft::Index last) { elected_ = end_of(last); }
  void follows() { elected_ = 0; }

 private:
  static constexpr std::uint64_t kPauseUs = 100'000;
  static constexpr std::uint64_t kReadAllUs = 1'000'000;

  [[nodiscard]] static wire::Stamp end_of(raft::Index index) { return wire::stamp_of(index.next()) - 1; }

  std::atomic<wire::Stamp> applied_ = 0;
  std::atomic<wire::Stamp> elected_ = 0;
  std::uint64_t running_us_ = 0;
  std::uint64_t stands_until_us_ = 0;
};

}  // namespace weir::broker
