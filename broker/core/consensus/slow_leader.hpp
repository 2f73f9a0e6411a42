// Notices that a leader's own disk or its own link holds back commits (docs/design/consensus.md#slow-disks-and-links).
// For each append it compares two durations: until the leader's disk has it, and until it is committed.
// Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>

#include "broker/core/tasks/backoff.hpp"
#include "raft/progress.hpp"
#include "raft/types.hpp"

namespace weir::broker {

class SlowLeader {
 public:
  /// How often each cause has led to a hand-over.
  struct Counts {
    std::uint64_t disk = 0;
    std::uint64_t link = 0;
  };

  SlowLeader();

  /// As the leader of `term`, this node has begun to write and to send `bytes` of entries, which end at `last`.
  void appended(raft::Term term, raft::Index last, std::size_t bytes, std::uint64_t now_us);
  /// Its disk has the append that ends with this entry.
  void written(raft::Term term, raft::Index last, std::uint64_t now_us);
  void committed(raft::Index commit_index, std::uint64_t now_us);

  /// While this is false, decide() has no effect.
  [[nodiscard]] bool has_suspicion() const { return disk_.count > 0 || link_.count > 0; }
  /// Call on each tick of a leader. Returns why it is to hand over now, as a line for the log.
  [[nodiscard]] std::optional<std::string> decide(std::span<const raft::ProgressView> followers, std::uint64_t now_us);
  /// Raft gives a transfer up after about an election timeout, but a thin link may need far longer for what the
  /// successor lacks. So transfers follow each other, which keeps the log from growing, until one begins without a
  /// backlog.
  [[nodiscard]] bool wants_transfer() const { return wants_transfer_; }
  void transfer_begins() { wants_transfer_ = backlog_bytes_ > 0; }
  [[nodiscard]] Counts hand_overs() const { return {.disk = disk_.pause.failures(), .link = link_.pause.failures()}; }

 private:
  struct Append {
    raft::Index last;
    std::size_t bytes = 0;
    std::size_t backlog_bytes = 0;  ///< uncommitted when it began, with its own
    std::uint64_t began_us = 0;
    std::uint64_t write_us = 0;   ///< how long the leader's disk took
    std::uint64_t commit_us = 0;  ///< how long a majority took
  };

  /// The appends that one cause has held back, since it was last ruled out.
  struct Streak {
    Backoff pause;  ///< between hand-overs, as leadership may come back
    std::uint64_t count = 0;
    std::uint64_t since_us = 0;
    std::uint64_t latest_us = 0;
    raft::Index first = {};
    std::optional<Append> proof = {};  ///< the latest one, if the streak is long enough and no pause is running

    void extend(const Append& append, std::uint64_t now_us);
    void end() { *this = Streak{.pause = pause}; }
  };

  void evaluate_finished(std::uint64_t now_us);
  void evaluate_link(const Append& append, std::uint64_t now_us);

  raft::Term term_;
  std::deque<Append> appends_;  ///< not written or not committed yet; Raft bounds both
  std::size_t written_count_ = 0;
  std::size_t committed_count_ = 0;
  std::size_t backlog_bytes_ = 0;
  std::uint64_t fastest_commit_us_ = UINT64_MAX;  ///< of this term, whose first entry is empty
  Streak disk_;
  Streak link_;
  bool wants_transfer_ = false;
};

}  // namespace weir::broker
