// The RPCs of Figure 2 as values. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "raft/entry.hpp"
#include "raft/types.hpp"

namespace weir::raft {

/// Identifies a linear read (docs/design/consensus.md#linear-reads): the asking node, its boot nonce and a number.
struct ReadContext {
  NodeId node = kNobody;
  std::uint64_t boot_nonce = 0;
  std::uint64_t sequence = 0;  ///< 0 = no read is being confirmed

  friend auto operator<=>(const ReadContext&, const ReadContext&) = default;
};

/// The kind of vote. A pre-vote (Ongaro's thesis §9.6) asks "would you?" without raising a term or recording a vote.
enum class VoteKind : std::uint8_t {
  pre_vote = 1,
  vote = 2,
  transfer_vote = 3,  ///< follows the leader's own request (TimeoutNow), so leader stickiness does not apply
};

enum class VoteAnswer : std::uint8_t { granted = 1, refused = 2 };
enum class AppendAnswer : std::uint8_t { matched = 1, conflict = 2 };
/// When a follower learns of a new commit index if there are no entries to send with it.
enum class CommitNotice : std::uint8_t { at_once = 1, may_wait = 2 };

/// §5.2, §5.4.1. In a pre-vote Message::term is the term the candidate would start.
struct RequestVote {
  VoteKind kind = VoteKind::vote;
  Index last_log_index;
  Term last_log_term;

  friend bool operator==(const RequestVote&, const RequestVote&) = default;
};

struct RequestVoteReply {
  VoteKind kind = VoteKind::vote;
  VoteAnswer answer = VoteAnswer::refused;

  friend bool operator==(const RequestVoteReply&, const RequestVoteReply&) = default;
};

/// §5.3. A heartbeat is the same message without entries.
struct AppendEntries {
  Index prev_log_index;
  Term prev_log_term;
  Index leader_commit;
  std::vector<Entry> entries;
  /// The latest read round that an answer to this message confirms; sequence 0 = none.
  ReadContext read_context;

  friend bool operator==(const AppendEntries&, const AppendEntries&) = default;
};

struct AppendEntriesReply {
  AppendAnswer answer = AppendAnswer::conflict;
  /// matched: the last entry known to agree with the leader's log *and* to be durable here.
  Index match_index;
  /// conflict: §5.3's hint. The term of the entry at prev_log_index (0 if the log is shorter) and the first index the
  /// follower holds of that term (or last index + 1): the leader backs off by a term, not by an entry.
  Term conflict_term;
  Index conflict_index;
  ReadContext read_context;  ///< as in the request
  /// The shell sets this, as it knows whether a client waits at this follower.
  CommitNotice commit_notice = CommitNotice::at_once;

  friend bool operator==(const AppendEntriesReply&, const AppendEntriesReply&) = default;
};

/// A follower asks the leader for an index that a linear read must wait for.
struct ReadIndexRequest {
  ReadContext context;
  friend bool operator==(const ReadIndexRequest&, const ReadIndexRequest&) = default;
};
struct ReadIndexReply {
  ReadContext context;
  Index index;
  friend bool operator==(const ReadIndexReply&, const ReadIndexReply&) = default;
};

/// Thesis §3.10: the leader asks this follower to start an election at once.
struct TimeoutNow {
  friend bool operator==(const TimeoutNow&, const TimeoutNow&) = default;
};

/// Figure 13: everything a log holds up to and including one entry. Only the shell knows the format of the content.
struct Snapshot {
  Index index;               ///< lastIncludedIndex; 0 = no snapshot
  Term term;                 ///< lastIncludedTerm
  std::uint64_t number = 0;  ///< set by the member that made it; tells snapshots of the same index apart
  std::uint64_t size = 0;    ///< bytes of content
  Entry config;              ///< the CONFIG entry in force at `index`

  friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

/// Figure 13: a piece of the leader's snapshot. A follower gets the snapshot when its next entry is no longer in the
/// leader's log.
struct InstallSnapshot {
  Snapshot snapshot;
  std::uint64_t offset = 0;  ///< where in the content `data` begins
  Bytes data;

  friend bool operator==(const InstallSnapshot&, const InstallSnapshot&) = default;
};

enum class InstallAnswer : std::uint8_t {
  more = 1,       ///< the follower wants the content from `offset` on
  installed = 2,  ///< everything up to the snapshot's index is here, durable and agrees with the leader's log
};

struct InstallSnapshotReply {
  InstallAnswer answer = InstallAnswer::more;
  Index index;  ///< of the snapshot
  std::uint64_t number = 0;
  std::uint64_t offset = 0;

  friend bool operator==(const InstallSnapshotReply&, const InstallSnapshotReply&) = default;
};

/// The digest of a member's state after applying `index` (docs/design/state.md#digests). Raft carries it unread.
struct StateReport {
  Index index;
  std::uint64_t digest = 0;

  friend bool operator==(const StateReport&, const StateReport&) = default;
};

struct Message {
  NodeId from;
  NodeId to;
  Term term;
  /// The sender's wall clock when the message was sent, in ms since 1970; 0 = not stated. The shell sets and reads it
  /// for log time (docs/design/state.md#log-time); raft/ ignores it.
  std::uint64_t wall_clock_ms = 0;
  std::variant<RequestVote, RequestVoteReply, AppendEntries, AppendEntriesReply, ReadIndexRequest, ReadIndexReply,
               TimeoutNow, InstallSnapshot, InstallSnapshotReply>
      body;
  /// These two are for the shell as well. A reply reports the digest that its sender holds. In a leader's request,
  /// `report_wanted` is the index whose digest it wants; 0 = any.
  std::optional<StateReport> report = std::nullopt;
  Index report_wanted = {};

  friend bool operator==(const Message&, const Message&) = default;
};

}  // namespace weir::raft
