// Connects Raft with its disk and its peers. It carries out what raft::Output asks for, in the required order
// (docs/design/consensus.md).
// Runs on the core strand. The disk and the network outlive it; callbacks of a destroyed replica do nothing.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/consensus/commit_hold.hpp"
#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/slow_leader.hpp"
#include "broker/core/ports/node_config.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/loop.hpp"
#include "broker/core/tasks/task.hpp"
#include "raft/raft.hpp"
#include "wire/pack_entry.hpp"

namespace weir::broker {

class Replica : public Task {
 public:
  struct Hooks {
    /// Whether this message may leave. A request may only go to the incarnation that CONFIG names.
    std::function<bool(const raft::Message&)> may_send;
    /// Adds the node's own fields to a message that is about to leave.
    std::function<void(raft::Message&)> stamp;
    /// Runs the task as soon as no checkpoint is being saved or read, because an install must not coincide with either.
    std::function<void(std::move_only_function<void()>)> before_install;
    /// The snapshot is about to replace the log. Nothing is applied until the state is that of the snapshot.
    std::function<void(const raft::Snapshot&)> installing;
    /// The snapshot is durable, and the store's checkpoints are now those of the snapshot.
    std::function<void()> installed;
    /// Whether a subscriber or a request waits for what this node applies next. Without this hook, one always does.
    std::function<bool()> has_waiting_clients = {};
  };

  struct Limits {
    std::uint32_t heartbeat_ms = 0;
    std::uint32_t disk_stall_timeout_ms = 0;
    std::size_t snapshot_piece_bytes = 0;
  };

  Replica(Limits limits, Disk& disk, PeerNetwork& network, Clock& clock, LogTime& log_time, Life& life, Loop& loop,
          Hooks hooks);
  ~Replica() override;

  /// The node has a log and knows its members. Call once. Until then, only leads(), has_begun() and is_in_own_term()
  /// may be called.
  void begin(const raft::Config& config, raft::Recovered recovered);
  [[nodiscard]] bool has_begun() const { return raft_.has_value(); }

  // Inputs. Call next_output() after one or several of them.
  /// Requires that the CONFIG entries in the message are decoded (decode_configurations).
  void step(raft::Message message);
  /// A large message from this member is arriving.
  void receiving_from(raft::NodeId peer);
  void tick() override;
  /// Applies to all ticks from now on.
  void ticks_are(TickKind kind) { tick_kind_ = kind; }
  [[nodiscard]] std::expected<raft::Index, raft::ProposeError> propose(std::vector<raft::Proposal> proposals);
  /// Proposes one entry that the node itself created.
  [[nodiscard]] std::expected<raft::Index, raft::ProposeError> propose(raft::Command command, raft::Bytes data);
  /// The same for a PACK entry, which gets its log time here.
  [[nodiscard]] std::expected<raft::Index, raft::ProposeError> propose(wire::PackEntry entry);
  /// Proposes the leap of log time that the log lacks, if there is one. Each proposal begins with this.
  [[nodiscard]] std::expected<void, raft::ProposeError> propose_leap();
  void read_index(raft::ReadContext context) { raft_->read_index(context); }
  /// A client reads here, or writes through this node. It may be back soon, so commits must not reach this node late.
  void note_client();
  void applied(raft::Index index) { raft_->applied(index); }
  /// The store holds a checkpoint of `index` or later, so followers that need entries up to there get a snapshot. Does
  /// nothing while a snapshot is being installed here, or sent to a follower that would have to start over: a later
  /// call makes up for it.
  void compact(raft::Index index);
  void transfer_leadership(raft::NodeId to = raft::kNobody) { raft_->transfer_leadership(to); }
  [[nodiscard]] std::expected<raft::Index, raft::ChangeError> change_membership(raft::Proposal proposal);

  /// Sends and writes what Raft has put out, in the only safe order. The caller does the rest, in this order: events,
  /// commit_to (entries up to there may be applied), serve_followers(), read_states. Empty: nothing is left to do.
  /// Nobody needs to look at reads_refused: there may be no leader for a while, so ReadBarriers asks again after some
  /// time.
  [[nodiscard]] std::optional<raft::Output> next_output();
  /// Reads what followers lack, and stores the pieces of a snapshot that this node receives.
  void serve_followers(raft::Output& output);
  /// The node is unfit. From now on inputs have no effect, and nothing is sent.
  void halt();

  [[nodiscard]] const raft::Raft& raft() const { return *raft_; }
  [[nodiscard]] bool leads() const { return !stopped_ && raft_ && raft_->role() == raft::Role::leader; }
  /// Whether the state, applied up to `applied`, has everything that earlier leaders have committed. A leader
  /// must also have applied the level at which it serves, so its tasks and writes wait for that.
  [[nodiscard]] bool is_in_own_term(raft::Index applied) const {
    return raft_ && raft_->term_at(applied) == raft_->current_term() && !(leads() && life_.only_replays());
  }
  /// How many writes of entries the disk has not finished. Requires that next_output() has nothing left.
  [[nodiscard]] std::size_t appends_in_flight() const;
  [[nodiscard]] std::uint64_t disk_writes() const { return writes_.count; }
  [[nodiscard]] std::uint64_t disk_write_us() const { return writes_.total_us; }
  /// The 99th percentile of the latest writes, or the duration of the current one if that is longer.
  [[nodiscard]] std::uint64_t disk_write_us_p99() const;
  [[nodiscard]] SlowLeader::Counts slow_hand_overs() const { return slow_leader_.hand_overs(); }
  /// The write under way has made no progress for Limits::disk_stall_timeout_ms longer than the last ones suggest.
  [[nodiscard]] bool disk_is_stalled() const { return stalled_; }
  /// The disk has no room for the write under way, or had none for the last snapshot.
  [[nodiscard]] bool lacks_room_to_follow() const;
  /// "a write has been under way for 1.2 s"
  [[nodiscard]] std::string write_under_way_text() const;

 private:
  /// Messages that wait until the writes of turns up to `turn` are durable.
  struct Held {
    std::uint64_t turn = 0;
    std::vector<raft::Message> messages;
  };
  struct Writing {
    std::uint64_t turn = 0;
    std::uint64_t since_us = 0;
    raft::Term term;    ///< of the last entry written
    raft::Index index;  ///< 0 if no entry was written
    bool installs = false;
    bool has_hard_state = false;
    std::uint64_t flushes = 0;  ///< Disk::flushes() at the last look
  };

  /// Of the writes that the disk has finished.
  struct WriteTimes {
    std::uint64_t count = 0;
    std::uint64_t total_us = 0;
    std::deque<std::uint64_t> recent_us;  ///< the last kRecentWrites
  };

  /// The latest reply that has told a leader how much of its log is durable here.
  struct Acknowledgement {
    raft::Message message;
    std::uint64_t sent_us = 0;
  };

  /// Makes a callback of the disk an input of the loop.
  template <class Callback>
  [[nodiscard]] auto completion(Callback callback) {
    return scope().guard(loop_.handler(std::move(callback)));
  }
  void write(raft::Output& output);
  void written(const std::expected<void, storage::Error>& result);
  [[nodiscard]] std::uint64_t hold_commit_notices();
  [[nodiscard]] raft::CommitNotice wanted_commit_notice() const;
  void hand_over_if_slow();
  [[nodiscard]] bool waits_for_hard_state() const;
  [[nodiscard]] bool waits_for_pieces() const;
  void hold_or_send(std::vector<raft::Message> messages);
  void release_held();
  /// Half a heartbeat, so that each heartbeat gets a reply.
  [[nodiscard]] std::uint64_t repeat_after_us() const { return std::uint64_t{limits_.heartbeat_ms} * 1000 / 2; }
  void repeat_acknowledgement(raft::NodeId to);
  void send(std::vector<raft::Message> messages);
  void catch_up(const raft::CatchUpRequest& request);
  void read_snapshot(const raft::SnapshotRequest& request);
  void receive(raft::SnapshotPiece piece);
  void received(const raft::Snapshot& snapshot, const std::expected<storage::PieceAnswer, storage::Error>& answer);
  void watch_disk();
  [[nodiscard]] bool hangs() const;
  void report_stall();
  [[nodiscard]] std::uint64_t write_under_way_us() const;
  void fail(const storage::Error& error);

  std::optional<raft::Raft> raft_;  ///< since begin()
  Disk& disk_;
  PeerNetwork& network_;
  Clock& clock_;
  LogTime& log_time_;
  Life& life_;  ///< fails if a write or a flush fails; inputs have no effect after that
  Loop& loop_;
  Hooks hooks_;
  Limits limits_;
  std::uint64_t disk_stall_timeout_us_;
  /// Turns that wrote, oldest first; the disk finishes them in this order.
  std::deque<Writing> writing_;
  std::deque<Held> held_;           ///< ascending turns
  std::uint64_t turn_ = 0;          ///< the latest turn that wrote
  std::size_t piece_bytes_ = 0;     ///< of a snapshot: received, and not stored yet
  std::uint64_t disk_done_us_ = 0;  ///< when the disk last finished a write, a piece or an fsync
  std::optional<Acknowledgement> acknowledgement_;
  SlowLeader slow_leader_;
  CommitHold commit_hold_{raft::Index{}};
  std::uint64_t has_client_until_us_ = 0;
  TickKind tick_kind_ = TickKind::timely;
  bool stalled_ = false;
  std::set<storage::Errc> snapshot_failures_;  ///< since the log last moved on; each has been reported once
  std::uint64_t stalled_since_us_ = 0;         ///< 0 = no stall has been reported that still lasts
  bool stopped_ = false;
  WriteTimes writes_;
};

}  // namespace weir::broker
