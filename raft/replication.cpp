// §5.3 and §5.4.2: how the leader replicates its log to the followers, and when entries are committed.
#include <algorithm>
#include <utility>

#include "raft/check.hpp"
#include "raft/quorum.hpp"
#include "raft/raft.hpp"

namespace weir::raft {

// --- the leader's own log

/// Why the leader cannot append `count` more entries of `bytes` in total; nothing if it can.
std::optional<ProposeError> Raft::defect_of_append(std::size_t count, std::size_t bytes) const {
  // During a hand-over the log must not grow, so that the successor can catch up. The caller does what it would do
  // without a leader: it waits for the next one.
  if (role_ != Role::leader || leadership_->transfer) { return ProposeError::not_leader; }
  if (log_.last_index().value + count >= kNumberLimit) { return ProposeError::number_limit; }
  // A single request larger than the limit may pass when nothing else is uncommitted, or it would never pass.
  if (leadership_->uncommitted_bytes > 0 && leadership_->uncommitted_bytes + bytes > config_.uncommitted_bytes_max) {
    return ProposeError::overloaded;
  }
  return std::nullopt;
}

void Raft::append(Proposal proposal) {
  Entry entry{.index = log_.last_index().next(),
              .term = current_term_,
              .command = proposal.command,
              .checksum = proposal.checksum,
              .data = std::move(proposal.data),
              .configuration = std::move(proposal.configuration)};
  leadership_->uncommitted_bytes += size_of(entry);
  adopt(entry);
  log_.append(std::move(entry));
}

/// Figure 2, "leaders": the highest index that a majority has on disk is committed, if it is of this term. The leader
/// counts only what its own disk has, like any other voter.
void Raft::advance_commit() {
  const Index index{reached_by_voters(log_.durable_index().value,
                                      [](const Progress& follower) { return follower.match_index().value; })};
  // §5.4.2, Figure 8: an entry of an earlier term may still be replaced, even if a majority has it. It is committed
  // only together with a later entry of this term.
  if (index <= commit_index_ || log_.term_at(index) != current_term_) { return; }
  const Index first_own = std::max(commit_index_.next(), leadership_->term_start);
  leadership_->uncommitted_bytes -= log_.bytes_of(first_own, index);
  commit(index);
  start_held_reads();
  leave_unless_voter();
}

void Raft::commit(Index index) {
  WEIR_CHECK(index >= commit_index_ && index <= log_.last_index(), index, commit_index_, log_.last_index());
  commit_index_ = index;
  if (log_.term_at(index) == current_term_) { settled_term_ = current_term_; }
  configurations_.settle(index);
}

// --- from the leader to the followers

void Raft::replicate() {
  for (Progress& follower : leadership_->followers) {
    for (Sending sending = due(follower); sending != Sending::nothing; sending = due(follower)) {
      if (sending == Sending::snapshot) {
        if (follower.state() != ProgressState::snapshot) {
          follower.become_snapshot();
          continue;
        }
        follower.snapshot_requested();
        output_.snapshot_requests.push_back({.to = follower.node(),
                                             .number = follower.snapshot_number(),
                                             .offset = follower.snapshot_offset(),
                                             .bytes_max = config_.append_bytes_max});
        continue;
      }
      if (sending == Sending::catch_up) {
        follower.catch_up_requested();
        output_.catch_up.push_back(
            {.to = follower.node(), .first = follower.next_index(), .bytes_max = config_.append_bytes_max});
        continue;
      }
      std::vector<Entry> entries;
      if (sending == Sending::entries) {
        entries = log_.entries(follower.next_index(), log_.last_index(), config_.append_bytes_max);
      }
      send_entries(follower, std::move(entries));
    }
  }
  leadership_->read_round_open = false;
}

Raft::Sending Raft::due(const Progress& follower) const {
  const Window window{.messages_max = config_.inflight_messages_max, .bytes_max = config_.inflight_bytes_max};
  const Index next = follower.next_index();
  const bool needs_snapshot = follower.state() == ProgressState::snapshot || !is_checkable(next.prev());
  if (needs_snapshot) {
    const bool starts = follower.state() != ProgressState::snapshot;
    const bool active = follower.silent_ticks() < config_.election_ticks_max;
    if (starts || (active && follower.may_read_snapshot())) { return Sending::snapshot; }
    return follower.heartbeat_due() ? Sending::heartbeat : Sending::nothing;
  }
  if (next <= log_.last_index() && follower.may_send(window)) {
    if (next >= log_.tail_first()) { return Sending::entries; }
    if (follower.state() == ProgressState::probe) {
      return Sending::heartbeat;  // the disk is not read for a follower that may have to step back further
    }
    if (follower.may_catch_up()) { return Sending::catch_up; }
  }
  // A new commit index travels with the next entries. If none are on their way, it is sent alone, so that subscribers
  // on an idle cluster need not wait for a heartbeat. It waits only if both sides allow that.
  const bool may_wait =
      leadership_->commit_notices == CommitNotice::may_wait && follower.commit_notice() == CommitNotice::may_wait;
  const bool news = follower.lacks_commit(commit_index_) && !may_wait;
  return follower.heartbeat_due() || news ? Sending::heartbeat : Sending::nothing;
}

void Raft::set_commit_notices(CommitNotice notices) {
  if (leadership_) { leadership_->commit_notices = notices; }
}

bool Raft::holds_commit_notice() const {
  const auto lacks_commit = [this](const Progress& follower) { return follower.lacks_commit(commit_index_); };
  return leadership_ && std::ranges::any_of(leadership_->followers, lacks_commit);
}

/// Whether the term at `prev_log_index` is known and the log still has everything after it.
bool Raft::is_checkable(Index prev_log_index) const {
  return prev_log_index.next() >= log_.first_index() &&
         (prev_log_index == Index{} || log_.term_at(prev_log_index) != Term{});
}

/// Sends one AppendEntries from next_index on. Without entries it is a heartbeat, which checks the logs at the same
/// place: if earlier messages were lost, the follower rejects it. The receiver bounds leader_commit.
void Raft::send_entries(Progress& follower, std::vector<Entry> entries) {
  // A follower that needs entries older than this log still gets heartbeats, or it would start elections.
  const Index prev = is_checkable(follower.next_index().prev()) ? follower.next_index().prev() : Index{};
  if (!entries.empty()) {
    std::size_t bytes = 0;
    for (const Entry& entry : entries) { bytes += size_of(entry); }
    follower.sent(entries.back().index, bytes);
  } else if (follower.state() == ProgressState::probe) {
    follower.sent(prev, 0);
  }
  follower.told(commit_index_);
  send_at_once(follower.node(), AppendEntries{.prev_log_index = prev,
                                              .prev_log_term = log_.term_at(prev),
                                              .leader_commit = commit_index_,
                                              .entries = std::move(entries),
                                              .read_context = read_round_context()});
}

void Raft::catch_up(CatchUp read) {
  Progress* follower = role_ == Role::leader ? find_follower(read.to) : nullptr;
  if (follower == nullptr || !follower->catch_up_answered(read.first)) { return; }
  // Entries that are no longer in the log were read for an earlier leadership of this member.
  if (read.entries.empty() || !continues_log(read.entries, read.first)) { return follower->pause_catch_up(); }
  send_entries(*follower, std::move(read.entries));
}

bool Raft::continues_log(const std::vector<Entry>& entries, Index first) const {
  Index expected = first;
  for (const Entry& entry : entries) {
    if (entry.index != expected || entry.term == Term{} || log_.term_at(entry.index) != entry.term) { return false; }
    expected = expected.next();
  }
  return true;
}

// --- the follower

bool Raft::follow_leader(const Message& message) {
  if (message.term == current_term_ && leader_ != kNobody && leader_ != message.from) {
    refuse(message.from, "a second leader of the term");
    return false;
  }
  // §5.2: a candidate that hears from its term's leader becomes a follower again.
  if (message.term > current_term_ || role_ != Role::follower || leader_ == kNobody) {
    become_follower(message.term, message.from);
  }
  election_elapsed_ = disk_ticks_ = 0;
  withheld_vote_ = false;
  return true;
}

void Raft::on(const Message& message, AppendEntries& request) {
  if (message.term < current_term_) {
    // This says nothing about the log. It only tells a former leader that its term is over (FAULTS 13).
    return send_after_persist(message.from, current_term_, conflict_at(log_.last_index().next()));
  }
  if (!follow_leader(message)) { return; }
  AppendEntriesReply reply;
  if (log_.fits(request.prev_log_index, request.prev_log_term)) {
    // The last index at which this message proves that the logs agree. Later entries may be left from another leader,
    // so leader_commit says nothing about them (FAULTS 18).
    const Index verified = request.prev_log_index + request.entries.size();
    store(request.entries);
    commit(std::max(commit_index_, std::min(request.leader_commit, verified)));
    // The entries are durable when the reply leaves: it waits for this turn's and all earlier writes (FAULTS 121).
    reply.answer = AppendAnswer::matched;
    reply.match_index = verified;
  } else {
    reply = conflict_at(request.prev_log_index);
  }
  reply.read_context = request.read_context;
  send_after_persist(message.from, current_term_, reply);
}

/// Figure 2, AppendEntries, receiver rules 3 and 4: an entry that is already here stays. Only an entry of another term
/// is removed, with all that follow it. A late or repeated message therefore truncates nothing (FAULTS 6).
void Raft::store(std::vector<Entry>& entries) {
  for (Entry& entry : entries) {
    const bool present = entry.index <= log_.last_index();
    if (entry.index < log_.first_index() || (present && log_.term_at(entry.index) == entry.term)) { continue; }
    if (present) {
      WEIR_CHECK(entry.index > commit_index_ && entry.index > applied_index_, entry.index, commit_index_,
                 applied_index_);
      log_.truncate_from(entry.index);
      output_.events.emplace_back(LogTruncated{.from = entry.index});
      roll_back_configuration(entry.index);
    }
    adopt(entry);
    log_.append(std::move(entry));
  }
}

/// §5.3's hint: the conflicting term and its first index, or the end of this log.
AppendEntriesReply Raft::conflict_at(Index prev_log_index) const {
  AppendEntriesReply reply;
  reply.answer = AppendAnswer::conflict;
  reply.conflict_term = log_.term_at(prev_log_index);
  reply.conflict_index = reply.conflict_term == Term{} ? log_.last_index().next() : log_.run_first(prev_log_index);
  return reply;
}

// --- the answers

void Raft::on(const Message& message, const AppendEntriesReply& reply) {
  if (!is_of_current_term(message) || role_ != Role::leader) { return; }
  if (reply.answer == AppendAnswer::matched && reply.match_index > log_.last_index()) {
    return refuse(message.from, "AppendEntriesReply matches beyond the log");
  }
  Progress* follower = find_follower(message.from);
  if (follower == nullptr) {
    return;  // it was a member when it was asked
  }
  follower->heard();
  follower->asks_for(reply.commit_notice);
  confirm_reads(*follower, reply.read_context);
  if (reply.answer == AppendAnswer::matched) {
    follower->matched(reply.match_index);
    if (follower->state() == ProgressState::snapshot && is_checkable(follower->match_index())) {
      follower->snapshot_installed(follower->match_index());
    }
    follower->end_round(log_.last_index());
    continue_transfer(*follower);
    advance_commit();  // may end this leadership
  } else {
    follower->rejected(index_to_try(reply, *follower));
  }
}

/// The follower has entries of conflict_term from conflict_index up to at least the place that was checked. If this log
/// has entries of that term too, both logs agree up to the last of them (Log Matching), unless it lies beyond that
/// place. If not, none of the follower's can stay. This takes one round trip per term.
Index Raft::index_to_try(const AppendEntriesReply& reply, const Progress& follower) const {
  if (reply.conflict_term == Term{}) { return reply.conflict_index; }
  const Index shared = log_.last_index_of(reply.conflict_term);
  const bool overlaps = shared >= reply.conflict_index && shared.next() < follower.next_index();
  return overlaps ? shared.next() : reply.conflict_index;
}

}  // namespace weir::raft
