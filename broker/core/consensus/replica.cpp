#include "broker/core/consensus/replica.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "broker/core/state/entries/decoded_entry.hpp"
#include "raft/check.hpp"
#include "raft/log.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kRecentWrites = 512;
/// Beyond this, the leader is asked for more of a snapshot only when the disk has taken some.
constexpr std::size_t kPieceBytesMax = std::size_t{16} << 20U;
/// On top of its timeout, an fsync may take this many times as long as the recent writes.
constexpr std::uint64_t kUsualWritesAllowed = 3;
/// A client that polls, or that writes and then reads, still counts between its requests.
constexpr std::uint64_t kClientLingerUs = 1'000'000;

[[nodiscard]] std::string seconds_text(std::uint64_t us) {
  const std::uint64_t tenths = us / 100'000;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

void show_output(Observer& observer, const raft::Output& output) {
  for (const raft::Event& event : output.events) { observer.happened(event); }
  if (output.commit_to && observer.looks_closely()) { observer.committed(*output.commit_to); }
}

[[nodiscard]] std::size_t size_of_all(const std::vector<raft::Entry>& entries) {
  std::size_t bytes = 0;
  for (const raft::Entry& entry : entries) { bytes += raft::size_of(entry); }
  return bytes;
}

[[nodiscard]] std::vector<raft::Proposal> one_proposal(raft::Command command, raft::Bytes data) {
  raft::Proposal proposal{.command = command, .checksum = 0, .data = std::move(data)};
  proposal.checksum = wire::entry_checksum(proposal.command, proposal.data.view());
  std::vector<raft::Proposal> proposals;
  proposals.push_back(std::move(proposal));
  return proposals;
}

}  // namespace

Replica::Replica(Limits limits, Disk& disk, PeerNetwork& network, Clock& clock, LogTime& log_time, Life& life,
                 Loop& loop, Hooks hooks)
    : disk_(disk),
      network_(network),
      clock_(clock),
      log_time_(log_time),
      life_(life),
      loop_(loop),
      hooks_(std::move(hooks)),
      limits_(limits),
      disk_stall_timeout_us_(std::uint64_t{limits.disk_stall_timeout_ms} * 1000) {}

Replica::~Replica() = default;

void Replica::begin(const raft::Config& config, raft::Recovered recovered) {
  raft_.emplace(config, std::move(recovered));
}

void Replica::step(raft::Message message) {
  if (stopped_) { return; }
  log_time_.observe(message.from, message.wall_clock_ms, clock_.steady_us());
  if (const auto& observer = life_.observer()) { observer->receives(message); }
  raft_->step(std::move(message));
}

void Replica::receiving_from(raft::NodeId peer) {
  if (stopped_) { return; }
  raft_->receiving_from(peer);
  repeat_acknowledgement(peer);
}

void Replica::tick() {
  if (stopped_) { return; }
  watch_disk();
  const bool led = leads();
  // Time in which this node did not run says nothing about the leader. A leader owes the heartbeats of that time.
  if (!led && tick_kind_ == TickKind::made_up) { return; }
  if (waits_for_hard_state()) { raft_->wait_for_disk(); }
  raft_->tick();
  // Time alone ends a leadership only if no majority is heard.
  if (led && !leads() && life_.observer()) { life_.observer()->quorum_lost(raft_->current_term()); }
  if (leads()) { hand_over_if_slow(); }
}

std::expected<raft::Index, raft::ProposeError> Replica::propose(std::vector<raft::Proposal> proposals) {
  if (stopped_) { return std::unexpected(raft::ProposeError::not_leader); }
  if (const auto noted = propose_leap(); !noted) { return std::unexpected(noted.error()); }
  const auto index = raft_->propose(std::move(proposals));
  if (index) { log_time_.proposed(raft_->current_term(), clock_); }
  return index;
}

std::expected<void, raft::ProposeError> Replica::propose_leap() {
  const auto entry = leads() ? log_time_.leap_entry(raft_->current_term(), clock_) : std::nullopt;
  if (!entry) { return {}; }
  const auto index = raft_->propose(one_proposal(raft::Command::retain, wire::encode(*entry)));
  if (!index) { return std::unexpected(index.error()); }
  log_time_.proposed(raft_->current_term(), clock_);
  return {};
}

std::expected<raft::Index, raft::ProposeError> Replica::propose(wire::PackEntry entry) {
  entry.time_ms = log_time_.next(clock_.wall_ms(), clock_.steady_us());
  return propose(raft::Command::pack, wire::encode(entry));
}

std::expected<raft::Index, raft::ProposeError> Replica::propose(raft::Command command, raft::Bytes data) {
  return propose(one_proposal(command, std::move(data)));
}

std::expected<raft::Index, raft::ChangeError> Replica::change_membership(raft::Proposal proposal) {
  if (stopped_) { return std::unexpected(raft::ChangeError::not_leader); }
  return raft_->change_membership(std::move(proposal));
}

std::optional<raft::Output> Replica::next_output() {
  if (stopped_) { return std::nullopt; }
  const std::uint64_t hold_us = hold_commit_notices();
  if (!raft_->has_output()) {
    if (hold_us > 0 && raft_->holds_commit_notice() && commit_hold_.take_timer()) { life_.settle_after(hold_us); }
    return std::nullopt;
  }
  raft::Output output = raft_->take_output();
  if (leads()) { slow_leader_.committed(raft_->commit_index(), clock_.steady_us()); }
  // Before the messages leave that follow from these events.
  if (const auto& observer = life_.observer()) { show_output(*observer, output); }
  send(std::move(output.messages));
  write(output);
  hold_or_send(std::move(output.messages_after_persist));
  return output;
}

/// Returns for how much longer they are held.
std::uint64_t Replica::hold_commit_notices() {
  if (!leads() || !life_.has_timer()) {
    commit_hold_ = CommitHold(raft_->commit_index());
    return 0;
  }
  const std::uint64_t now_us = clock_.steady_us();
  commit_hold_.observe(raft_->commit_index(), now_us);
  const std::uint64_t left_us = commit_hold_.left_us(now_us);
  raft_->set_commit_notices(left_us > 0 ? raft::CommitNotice::may_wait : raft::CommitNotice::at_once);
  return left_us;
}

void Replica::note_client() {
  has_client_until_us_ = clock_.steady_us() + kClientLingerUs;
}

raft::CommitNotice Replica::wanted_commit_notice() const {
  const bool has_clients =
      clock_.steady_us() < has_client_until_us_ || !hooks_.has_waiting_clients || hooks_.has_waiting_clients();
  return has_clients ? raft::CommitNotice::at_once : raft::CommitNotice::may_wait;
}

void Replica::serve_followers(raft::Output& output) {
  for (const auto& request : output.catch_up) { catch_up(request); }
  for (const auto& request : output.snapshot_requests) { read_snapshot(request); }
  for (auto& piece : output.snapshot_pieces) { receive(std::move(piece)); }
}

void Replica::write(raft::Output& output) {
  if (!output.hard_state && !output.install && !output.truncate_from && output.append.empty()) { return; }
  Writing writing{.turn = ++turn_,
                  .since_us = clock_.steady_us(),
                  .term = {},
                  .index = {},
                  .installs = output.install.has_value(),
                  .has_hard_state = output.hard_state.has_value(),
                  .flushes = disk_.flushes()};
  if (output.install) {
    writing.term = output.install->term;
    writing.index = output.install->index;
    hooks_.installing(*output.install);
  }
  if (!output.append.empty()) {
    writing.term = output.append.back().term;
    writing.index = output.append.back().index;
    commit_hold_.appended(writing.since_us);
    if (leads()) { slow_leader_.appended(writing.term, writing.index, size_of_all(output.append), writing.since_us); }
  }
  writing_.push_back(writing);
  disk_.write({.hard_state = output.hard_state,
               .install = std::move(output.install),
               .truncate_from = output.truncate_from,
               .entries = std::move(output.append)},
              completion([this](const std::expected<void, storage::Error>& result) { written(result); }));
}

void Replica::written(const std::expected<void, storage::Error>& result) {
  if (stopped_) { return; }
  if (!result) {
    fail(result.error());
    return;
  }
  WEIR_CHECK(!writing_.empty());
  const Writing done = writing_.front();
  writing_.pop_front();
  ++writes_.count;
  disk_done_us_ = clock_.steady_us();
  const std::uint64_t took_us = disk_done_us_ - done.since_us;
  writes_.total_us += took_us;
  writes_.recent_us.push_back(took_us);
  if (writes_.recent_us.size() > kRecentWrites) { writes_.recent_us.pop_front(); }
  if (Observer* observer = life_.close_observer()) { observer->written(done.index, took_us); }
  watch_disk();
  release_held();
  if (done.index != raft::Index{}) {
    snapshot_failures_.clear();
    raft_->persisted(done.term, done.index);
    slow_leader_.written(done.term, done.index, disk_done_us_);
  }
  if (done.installs) { hooks_.installed(); }
  loop_.request_settle();
}

/// Raft appends nothing while a transfer is in progress.
void Replica::hand_over_if_slow() {
  if (slow_leader_.has_suspicion()) {
    if (const auto why = slow_leader_.decide(raft_->progress(), clock_.steady_us())) { life_.notice(*why); }
  }
  if (!slow_leader_.wants_transfer() || !raft_->would_append(0)) { return; }
  slow_leader_.transfer_begins();
  raft_->transfer_leadership();
}

std::size_t Replica::appends_in_flight() const {
  const auto has_entries = [](const Writing& writing) { return writing.index != raft::Index{}; };
  return static_cast<std::size_t>(std::ranges::count_if(writing_, has_entries));
}

bool Replica::waits_for_hard_state() const {
  return std::ranges::any_of(writing_, &Writing::has_hard_state);
}

bool Replica::waits_for_pieces() const {
  return piece_bytes_ > kPieceBytesMax;
}

void Replica::hold_or_send(std::vector<raft::Message> messages) {
  if (messages.empty()) { return; }
  // FAULTS 121: even a turn without writes waits for the writes of all earlier turns.
  if (writing_.empty() && !waits_for_pieces()) {
    send(std::move(messages));
    return;
  }
  for (const raft::Message& message : messages) {
    const bool is_reply = std::holds_alternative<raft::AppendEntriesReply>(message.body);
    if (is_reply && (write_under_way_us() >= repeat_after_us() || waits_for_pieces())) {
      repeat_acknowledgement(message.to);
    }
  }
  held_.push_back({.turn = turn_, .messages = std::move(messages)});
}

/// Shows the leader that this node hears it, while the real reply waits for an fsync or for the rest of a message.
/// Otherwise check-quorum would end the leadership. To Raft this is a duplicate, such as any network may deliver.
void Replica::repeat_acknowledgement(raft::NodeId to) {
  if (stalled_ || leads() || to != raft_->leader()) { return; }
  const raft::Term term = raft_->current_term();
  if (acknowledgement_ && acknowledgement_->message.to == to && acknowledgement_->message.term == term) {
    if (clock_.steady_us() - acknowledgement_->sent_us >= repeat_after_us()) { send({acknowledgement_->message}); }
  } else if (!waits_for_hard_state() && raft_->is_term_written()) {
    // Nothing is acknowledged in this term yet, but all logs agree at index 0.
    raft::AppendEntriesReply reply;
    reply.answer = raft::AppendAnswer::matched;
    send({{.from = raft_->id(), .to = to, .term = term, .body = reply}});
  }
}

void Replica::release_held() {
  if (waits_for_pieces()) { return; }
  while (!held_.empty() && (writing_.empty() || held_.front().turn < writing_.front().turn)) {
    send(std::move(held_.front().messages));
    held_.pop_front();
  }
}

void Replica::send(std::vector<raft::Message> messages) {
  if (messages.empty()) { return; }
  const auto cluster_ms = leads() ? log_time_.cluster_ms(clock_) : std::nullopt;
  const std::uint64_t wall_clock_ms = cluster_ms ? *cluster_ms : log_time_.own_clock_ms(clock_);
  for (auto& message : messages) {
    if (hooks_.may_send(message)) {
      auto* const reply = std::get_if<raft::AppendEntriesReply>(&message.body);
      if (reply != nullptr) { reply->commit_notice = wanted_commit_notice(); }
      if (reply != nullptr && reply->answer == raft::AppendAnswer::matched) {
        acknowledgement_ = Acknowledgement{.message = message, .sent_us = clock_.steady_us()};
      }
      message.wall_clock_ms = wall_clock_ms;
      hooks_.stamp(message);
      if (const auto& observer = life_.observer()) { observer->sends(message); }
      const raft::NodeId to = message.to;
      // A dropped message is like a lost one: Raft sends it again.
      static_cast<void>(network_.send(to, std::move(message)));
    }
  }
}

void Replica::catch_up(const raft::CatchUpRequest& request) {
  disk_.read(request.first, raft_->durable_index(), request.bytes_max,
             completion([this, request](std::expected<std::vector<raft::Entry>, storage::Error> entries) {
               if (stopped_) { return; }
               if ((!entries && entries.error().code == storage::Errc::gone) || (entries && any_hollow(*entries))) {
                 entries.emplace();  // dropped or rewritten in the meantime: the follower gets a snapshot
               }
               if (!entries) {
                 fail(entries.error());
                 return;
               }
               raft_->catch_up({.to = request.to, .first = request.first, .entries = std::move(*entries)});
               loop_.request_settle();
             }));
}

// --- snapshots

void Replica::read_snapshot(const raft::SnapshotRequest& request) {
  disk_.read_snapshot(
      request.number, request.offset, std::min(request.bytes_max, limits_.snapshot_piece_bytes),
      completion([this, to = request.to](std::expected<storage::SnapshotData, storage::Error> read) {
        if (stopped_) { return; }
        if (!read && read.error().code == storage::Errc::gone) { read.emplace(); }
        if (!read) {
          fail(read.error());
          return;
        }
        raft_->snapshot_read(
            {.to = to, .snapshot = std::move(read->snapshot), .offset = read->offset, .data = std::move(read->data)});
        loop_.request_settle();
      }));
}

void Replica::receive(raft::SnapshotPiece piece) {
  raft::Snapshot snapshot = piece.snapshot;
  const std::size_t bytes = piece.data.size();
  piece_bytes_ += bytes;
  auto stored = [this, bytes,
                 snapshot = std::move(snapshot)](const std::expected<storage::PieceAnswer, storage::Error>& answer) {
    if (stopped_) { return; }
    piece_bytes_ -= bytes;
    disk_done_us_ = clock_.steady_us();
    release_held();
    received(snapshot, answer);
  };
  disk_.receive(std::move(piece), completion(std::move(stored)));
}

void Replica::received(const raft::Snapshot& snapshot,
                       const std::expected<storage::PieceAnswer, storage::Error>& answer) {
  if (answer && *answer == storage::PieceAnswer::more) { return; }
  if (!answer || *answer == storage::PieceAnswer::refused) {
    // The pieces that were under way at a failure are refused as well.
    const bool is_consequence = answer && !snapshot_failures_.empty();
    if (!is_consequence && snapshot_failures_.insert(answer ? storage::Errc::damaged : answer.error().code).second) {
      life_.notice("the snapshot of entry " + std::to_string(snapshot.index.value) +
                   " is requested again: " + (answer ? std::string("it failed verification") : answer.error().text));
    }
    raft_->snapshot_refused(snapshot);
    loop_.request_settle();
    return;
  }
  hooks_.before_install(completion([this, snapshot] {
    // Pieces that came during the wait replace the verified copy. The last of them leads here again.
    if (stopped_ || piece_bytes_ > 0) { return; }
    raft_->snapshot_received(snapshot);
    loop_.request_settle();
  }));
}

void Replica::compact(raft::Index index) {
  const auto views = raft_->progress();
  const bool sends = std::ranges::any_of(views, [](const raft::ProgressView& view) {
    return view.state == raft::ProgressState::snapshot && view.recently_active;
  });
  if (!stopped_ && !sends && index >= raft_->first_index() && index <= raft_->durable_index()) {
    raft_->compact(index);
  }
}

/// A leader whose flush hangs must not stay leader by heartbeats alone.
void Replica::watch_disk() {
  const std::uint64_t flushes = disk_.flushes();
  if (!writing_.empty() && std::exchange(writing_.front().flushes, flushes) != flushes) {
    disk_done_us_ = clock_.steady_us();
  }
  const bool stalled = hangs();
  if (stalled != stalled_) {
    stalled_ = stalled;
    const auto health = stalled ? raft::DiskHealth::stalled : raft::DiskHealth::flowing;
    if (const auto& observer = life_.observer()) { observer->disk_is(health); }
    raft_->disk_health(health);
    report_stall();
  }
}

/// A disk that is slow all the time does not hang, nor does one whose write needs many fsyncs, as at a roll.
bool Replica::hangs() const {
  if (writing_.empty()) { return false; }
  constexpr std::size_t kWritesLookedAt = 3;
  std::uint64_t usual_us = writes_.recent_us.empty() ? 0 : disk_stall_timeout_us_;
  for (const std::uint64_t took_us : writes_.recent_us | std::views::reverse | std::views::take(kWritesLookedAt)) {
    usual_us = std::min(usual_us, took_us);
  }
  const std::uint64_t began_us = std::max(writing_.front().since_us, disk_done_us_);
  return clock_.steady_us() - began_us >= disk_stall_timeout_us_ + (kUsualWritesAllowed * usual_us);
}

/// FAULTS 120. A write that waits for room on a full disk is not reported here: Node::tend_space does that.
void Replica::report_stall() {
  if (stalled_ && disk_.space(0) == storage::DiskSpace::enough) {
    stalled_since_us_ = writing_.front().since_us;
    life_.notice("the disk hangs: " + write_under_way_text() +
                 "; until it completes, this node does not lead and acknowledges nothing");
  } else if (!stalled_ && stalled_since_us_ != 0) {
    const std::uint64_t took_us = clock_.steady_us() - std::exchange(stalled_since_us_, 0);
    life_.notice("the disk responds again, after " + seconds_text(took_us));
  }
}

bool Replica::lacks_room_to_follow() const {
  return snapshot_failures_.contains(storage::Errc::disk_full) ||
         (stalled_ && disk_.space(0) != storage::DiskSpace::enough);
}

std::uint64_t Replica::write_under_way_us() const {
  return writing_.empty() ? 0 : clock_.steady_us() - writing_.front().since_us;
}

std::string Replica::write_under_way_text() const {
  return "a write has been under way for " + seconds_text(write_under_way_us());
}

void Replica::halt() {
  stopped_ = true;
  held_.clear();
  // A leader that sends nothing any more is not a leader, and must not report itself as one.
  raft_->disk_health(raft::DiskHealth::stalled);
}

void Replica::fail(const storage::Error& error) {
  halt();
  life_.fail(error);
}

std::uint64_t Replica::disk_write_us_p99() const {
  if (writes_.recent_us.empty()) { return write_under_way_us(); }
  std::vector<std::uint64_t> sorted(writes_.recent_us.begin(), writes_.recent_us.end());
  const auto place = sorted.begin() + static_cast<std::ptrdiff_t>((sorted.size() - 1) * 99 / 100);
  std::ranges::nth_element(sorted, place);
  return std::max(*place, write_under_way_us());
}

}  // namespace weir::broker
