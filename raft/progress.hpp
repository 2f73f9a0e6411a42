// What a leader knows about one follower, and what it may send to it next.
// Runs on the replica strand, inside Raft.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "raft/message.hpp"
#include "raft/types.hpp"

namespace weir::raft {

/// How a leader sees one follower.
///  probe:     it is not known yet up to where the logs agree. One AppendEntries is sent. The next
///             one waits for its answer or for a heartbeat, which probes as well, without entries.
///  replicate: the logs agree up to match_index. next_index runs ahead of the answers, which are
///             expected to be good, within a window of messages and bytes. One rejection sends the
///             follower back to probe.
///  snapshot:  the follower's next entry is no longer in the leader's log. It gets a snapshot, one
///             piece at a time, and heartbeats. Afterwards it is back in replicate.
enum class ProgressState : std::uint8_t { probe = 1, replicate = 2, snapshot = 3 };

/// So many bytes of a snapshot have arrived.
struct SnapshotProgress {
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
};

/// A follower's progress, for people and metrics.
struct ProgressView {
  NodeId node;
  ProgressState state = ProgressState::probe;
  Index match_index;
  Index next_index;
  bool recently_active = false;
  bool is_learner = false;
  bool is_caught_up = false;  ///< a learner that may be promoted
  std::optional<SnapshotProgress> snapshot = {};
};

/// The limits for unanswered messages to one follower.
struct Window {
  std::size_t messages_max = 0;
  std::size_t bytes_max = 0;
};

class Progress {
 public:
  /// Figure 2: nextIndex starts at the leader's last index + 1, matchIndex at 0.
  Progress(NodeId node, Index next_index) : node_(node), next_index_(next_index), round_last_(next_index.prev()) {}

  [[nodiscard]] NodeId node() const { return node_; }
  [[nodiscard]] ProgressState state() const { return state_; }
  [[nodiscard]] Index match_index() const { return match_index_; }
  [[nodiscard]] Index next_index() const { return next_index_; }

  // --- sending
  /// Whether an AppendEntries with entries may leave now.
  [[nodiscard]] bool may_send(const Window& window) const;
  /// An AppendEntries with entries up to `last` was sent.
  void sent(Index last, std::size_t bytes);
  /// Whether everything that was sent has been answered.
  [[nodiscard]] bool idle() const { return inflight_.empty() && !probe_sent_; }

  // --- answers
  /// The follower has everything up to `match` on its disk.
  void matched(Index match);
  /// The follower's log does not match; try again from `next` on. Ignored if the rejection is outdated.
  void rejected(Index next);

  // --- reading what memory no longer holds: at most one request to the shell at a time
  [[nodiscard]] bool may_catch_up() const { return !catch_up_asked_ && !catch_up_paused_; }
  void catch_up_requested();
  /// The shell's answer, which starts at `first`, has arrived. False if it is outdated: next_index moved during the
  /// read, or the request is from an earlier leadership.
  [[nodiscard]] bool catch_up_answered(Index first);
  /// The read failed: it is not repeated before the next heartbeat.
  void pause_catch_up() { catch_up_paused_ = true; }

  // --- a snapshot, piece by piece
  void become_snapshot();
  /// Whether the next piece may be read: none is being read or sent, and no read has failed since the last heartbeat.
  [[nodiscard]] bool may_read_snapshot() const { return snapshot_step_ == SnapshotStep::idle && !catch_up_paused_; }
  [[nodiscard]] std::uint64_t snapshot_number() const { return snapshot_number_; }
  [[nodiscard]] std::uint64_t snapshot_offset() const { return snapshot_offset_; }
  void snapshot_requested() { snapshot_step_ = SnapshotStep::reading; }
  /// The shell's answer has arrived. False if it is outdated.
  [[nodiscard]] bool snapshot_answered();
  /// `round`: the first read round whose messages follow the piece.
  void snapshot_sent(const InstallSnapshot& piece, std::uint64_t round);
  /// The follower wants the content of this snapshot from `offset` on. Ignored if that piece is under way.
  void snapshot_wanted(std::uint64_t number, std::uint64_t offset);
  /// The follower has everything up to `index`, through a snapshot or otherwise.
  void snapshot_installed(Index index);
  /// The follower has answered a later message, but for `ticks` not the piece.
  [[nodiscard]] bool is_piece_unanswered(std::uint32_t ticks) const;
  /// Lets that piece be read and sent again.
  void repeat_piece() { snapshot_step_ = SnapshotStep::idle; }
  /// If that piece was the last one: its last byte, as a piece.
  [[nodiscard]] const std::optional<InstallSnapshot>& last_byte() const { return last_byte_; }
  [[nodiscard]] std::optional<SnapshotProgress> snapshot_progress() const;

  // --- time
  /// One tick has passed; the follower counts as silent until heard().
  void tick() {
    ++silent_ticks_;
    ++round_ticks_;
    ++snapshot_ticks_;
  }
  void heard() { silent_ticks_ = 0; }
  [[nodiscard]] std::uint32_t silent_ticks() const { return silent_ticks_; }
  /// Thesis §4.2.1: replication to a new member runs in rounds. Each brings all entries that the log had when it began.
  /// The member has caught up if its last round took less than `ticks`, and the current one has so far. Behind a slow
  /// disk or link, it is enough that rounds no longer get shorter, and take less than half of `patience_ticks`.
  [[nodiscard]] bool is_caught_up(std::uint32_t ticks, std::uint32_t patience_ticks) const;
  [[nodiscard]] std::optional<std::uint32_t> last_round_ticks() const { return last_round_ticks_; }
  /// Ends the round if the follower has all of its entries. The next round brings everything up to `last_index`.
  void end_round(Index last_index);
  /// A message must leave this turn even if there are no entries to send.
  void require_heartbeat() { heartbeat_due_ = true; }
  void resume_catch_up() { catch_up_paused_ = false; }

  [[nodiscard]] bool heartbeat_due() const { return heartbeat_due_; }
  /// An AppendEntries with `leader_commit` was sent. Any AppendEntries serves as a heartbeat.
  void told(Index leader_commit);
  /// Whether it lacks this commit index, and no reply is expected that would lead to another message.
  [[nodiscard]] bool lacks_commit(Index commit_index) const {
    return state_ == ProgressState::replicate && idle() && told_commit_ < commit_index;
  }
  /// As in its latest reply.
  void asks_for(CommitNotice notice) { commit_notice_ = notice; }
  [[nodiscard]] CommitNotice commit_notice() const { return commit_notice_; }

  // --- linear reads
  /// The follower answered a message of this read round.
  void confirmed(std::uint64_t round);
  [[nodiscard]] std::uint64_t confirmed_round() const { return confirmed_round_; }

 private:
  struct Sent {
    Index last;
    std::size_t bytes;
  };

  enum class SnapshotStep : std::uint8_t { idle = 1, reading = 2, sent = 3 };

  void become_probe(Index next);
  void forget_inflight();

  NodeId node_;
  ProgressState state_ = ProgressState::probe;
  Index match_index_;                    ///< never falls: a durable entry does not go away while this leader leads
  Index next_index_;                     ///< > match_index_
  bool probe_sent_ = false;              ///< probe only: one message awaits its answer
  std::deque<Sent> inflight_;            ///< replicate only: sent and not answered, ascending, all below next_index_
  std::size_t inflight_bytes_ = 0;       ///< total size of inflight_
  bool catch_up_asked_ = false;          ///< the shell is reading
  std::optional<Index> catch_up_first_;  ///< first entry of that read, while it is next_index_
  bool catch_up_paused_ = false;         ///< the last read failed, and no heartbeat was due since
  SnapshotStep snapshot_step_ = SnapshotStep::idle;
  std::uint64_t snapshot_number_ = 0;  ///< of the snapshot that is being sent; 0 = the newest
  std::uint64_t snapshot_offset_ = 0;  ///< of the next piece, or the one under way
  std::uint64_t snapshot_size_ = 0;
  std::uint64_t snapshot_round_ = 0;  ///< follows the piece under way
  std::optional<InstallSnapshot> last_byte_;
  std::uint32_t snapshot_ticks_ = 0;  ///< since the last piece was sent
  std::uint32_t silent_ticks_ = 0;
  Index round_last_;  ///< the last entry of the current round
  std::uint32_t round_ticks_ = 0;
  std::optional<std::uint32_t> last_round_ticks_;  ///< of the last round that ended
  bool rounds_are_even_ = false;                   ///< it took about as long as the one before
  bool heartbeat_due_ = false;
  CommitNotice commit_notice_ = CommitNotice::at_once;
  Index told_commit_;                  ///< the highest leader_commit that was sent
  std::uint64_t confirmed_round_ = 0;  ///< never falls
};

}  // namespace weir::raft
