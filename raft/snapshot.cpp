// §7 and Figure 13: a follower whose next entry is no longer in the leader's log gets the leader's snapshot, one piece
// at a time. The leader's log keeps growing meanwhile.
//
// The follower names the offset that it wants next. Lost and repeated pieces are thereby noticed, and an interrupted
// transfer continues where it stopped if the leader still has the same snapshot. The log stays untouched until the
// whole snapshot is stored and verified. One write then replaces the log. It is queued with all other writes, so that
// entries which arrive before and after it meet the log that they were checked against (FAULTS 29).
#include <algorithm>
#include <utility>

#include "raft/check.hpp"
#include "raft/raft.hpp"

namespace weir::raft {

// --- the leader

void Raft::snapshot_read(SnapshotRead piece) {
  Progress* follower = role_ == Role::leader ? find_follower(piece.to) : nullptr;
  if (follower == nullptr || !follower->snapshot_answered()) { return; }
  // A snapshot that does not connect to the log would leave a hole (FAULTS 27).
  const bool meets = piece.snapshot.index != Index{} && piece.snapshot.index <= commit_index_ &&
                     is_checkable(piece.snapshot.index) && log_.term_at(piece.snapshot.index) == piece.snapshot.term;
  if (!meets) {
    // The store may still offer a snapshot that the log was compacted beyond while the follower was away. Only the
    // newest one helps then.
    if (piece.snapshot.index != Index{}) { follower->become_snapshot(); }
    return follower->pause_catch_up();
  }
  send_piece(*follower, {.snapshot = std::move(piece.snapshot), .offset = piece.offset, .data = std::move(piece.data)});
}

/// The heartbeats behind the piece carry a new round. A reply to one of them shows that the piece is no longer on its
/// way, however slow the link is.
void Raft::send_piece(Progress& follower, InstallSnapshot piece) {
  follower.snapshot_sent(piece, ++leadership_->read_round);
  send_at_once(follower.node(), std::move(piece));
}

void Raft::repeat_lost_piece(Progress& follower) {
  if (!follower.is_piece_unanswered(config_.election_ticks_max)) { return; }
  // The last piece is answered only after the install. Its last byte asks whether it has arrived.
  if (const auto& last_byte = follower.last_byte()) {
    send_piece(follower, *last_byte);
  } else {
    follower.repeat_piece();
  }
}

void Raft::on(const Message& message, const InstallSnapshotReply& reply) {
  if (!is_of_current_term(message) || role_ != Role::leader) { return; }
  if (reply.index > log_.last_index()) { return refuse(message.from, "InstallSnapshotReply beyond the log"); }
  Progress* follower = find_follower(message.from);
  if (follower == nullptr) { return; }
  follower->heard();
  if (reply.answer == InstallAnswer::more) { return follower->snapshot_wanted(reply.number, reply.offset); }
  // The log may have been compacted beyond that snapshot meanwhile. The follower then needs another one.
  if (is_checkable(reply.index)) {
    follower->snapshot_installed(reply.index);
  } else if (follower->state() == ProgressState::snapshot) {
    follower->become_snapshot();
  }
  advance_commit();
}

// --- the follower

/// Whether the snapshot brings anything new: it ends above commit_index, and the log does not have its last entry.
bool Raft::is_wanted(const Snapshot& snapshot) const {
  return snapshot.index > commit_index_ && log_.term_at(snapshot.index) != snapshot.term;
}

void Raft::answer_snapshot(NodeId to, const Snapshot& snapshot, InstallAnswer answer, std::uint64_t offset) {
  const InstallSnapshotReply reply{
      .answer = answer, .index = snapshot.index, .number = snapshot.number, .offset = offset};
  send_after_persist(to, current_term_, reply);
}

void Raft::on(const Message& message, InstallSnapshot& request) {
  if (message.term < current_term_) { return answer_snapshot(message.from, request.snapshot, InstallAnswer::more, 0); }
  if (!follow_leader(message)) { return; }
  const Snapshot& snapshot = request.snapshot;
  if (!is_wanted(snapshot)) {
    // Figure 13, rule 6: the log already has what the snapshot covers, and keeps what follows. A snapshot holds only
    // committed entries, so commit_index may rise.
    commit(std::max(commit_index_, snapshot.index));
    return answer_snapshot(message.from, snapshot, InstallAnswer::installed, 0);
  }
  if (!receiving_ || receiving_->snapshot != snapshot) {
    if (receiving_ && receiving_->term == message.term && snapshot.index < receiving_->snapshot.index) {
      return;  // a late piece: this leader already sends a newer snapshot
    }
    receiving_ = Receiving{.snapshot = snapshot, .term = message.term, .offset = 0};
  }
  receiving_->term = message.term;
  if (receiving_->offset == snapshot.size && snapshot.size > 0) {
    return;  // all of it is here; the answer follows when it is installed
  }
  if (request.offset == receiving_->offset) {
    receiving_->offset += request.data.size();
    output_.snapshot_pieces.push_back(
        {.snapshot = snapshot, .offset = request.offset, .data = std::move(request.data)});
  }
  if (receiving_->offset < snapshot.size) {
    answer_snapshot(message.from, snapshot, InstallAnswer::more, receiving_->offset);
  }
}

void Raft::snapshot_received(const Snapshot& snapshot) {
  if (!receiving_ || receiving_->snapshot != snapshot) { return; }
  // Another snapshot may have come between, and this one begun again: then the copy that was verified is overwritten.
  if (receiving_->offset < snapshot.size || !output_.snapshot_pieces.empty()) { return; }
  receiving_.reset();
  // Entries may have arrived meanwhile, from this leader or another one.
  if (role_ == Role::follower && is_wanted(snapshot)) {
    install(snapshot);
    if (leader_ != kNobody) { answer_snapshot(leader_, snapshot, InstallAnswer::installed, 0); }
  }
}

void Raft::snapshot_refused(const Snapshot& snapshot) {
  if (receiving_ && receiving_->snapshot == snapshot) { receiving_.reset(); }
}

/// Figure 13, rules 7 and 8. The member keeps its own term and vote.
void Raft::install(const Snapshot& snapshot) {
  log_.reset(snapshot.index, snapshot.term);
  configurations_.reset(snapshot.config.index, snapshot.config.configuration);
  commit_index_ = commit_reported_ = applied_index_ = snapshot.index;
  output_.install = snapshot;
  output_.events.emplace_back(SnapshotInstalled{.index = snapshot.index, .term = snapshot.term});
  output_.events.emplace_back(ConfigurationAdopted{.index = configuration_index(), .configuration = configuration()});
}

std::optional<SnapshotProgress> Raft::snapshot_progress() const {
  if (!receiving_ || !is_wanted(receiving_->snapshot)) { return std::nullopt; }
  return SnapshotProgress{.offset = receiving_->offset, .size = receiving_->snapshot.size};
}

// --- all members

void Raft::compact(Index index) {
  WEIR_CHECK(index <= applied_index_, index, applied_index_);
  log_.compact(index);
}

}  // namespace weir::raft
