// Decides for how long a leader may leave a new commit index to its next entry, which saves a message to each follower
// and its reply (docs/design/consensus.md#replication). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <utility>

#include "raft/types.hpp"

namespace weir::broker {

/// It holds only while entries follow each other closely, so a lone write reaches all members at once.
class CommitHold {
 public:
  /// Long enough for a nearby client to receive a response and send its next write.
  static constexpr std::uint64_t kHoldUs = 1'000;

  explicit CommitHold(raft::Index commit_index) : commit_index_(commit_index) {}

  /// The log has new entries. Their messages carry the commit index.
  void appended(std::uint64_t now_us) { is_streaming_ = now_us < std::exchange(until_us_, 0); }

  /// The first commit after an append starts the hold. Later ones do not extend it.
  void observe(raft::Index commit_index, std::uint64_t now_us) {
    if (std::exchange(commit_index_, commit_index) != commit_index && until_us_ == 0) {
      until_us_ = now_us + kHoldUs;
      has_timer_ = false;
    }
  }

  /// 0 = nothing may be held.
  [[nodiscard]] std::uint64_t left_us(std::uint64_t now_us) const {
    return is_streaming_ && now_us < until_us_ ? until_us_ - now_us : 0;
  }

  /// True once for each hold: the caller then starts the timer that ends it.
  [[nodiscard]] bool take_timer() { return !std::exchange(has_timer_, true); }

 private:
  raft::Index commit_index_;
  std::uint64_t until_us_ = 0;  ///< 0 = nothing was committed since the last append
  bool is_streaming_ = false;   ///< the last append came within kHoldUs of a commit
  bool has_timer_ = false;
};

}  // namespace weir::broker
