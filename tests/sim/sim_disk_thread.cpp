#include "tests/sim/sim_disk_thread.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "raft/check.hpp"
#include "tests/sim/sim_bucket.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kCalmBuildUs = 50'000;
/// As in broker::DiskThread.
constexpr std::uint64_t kRoomRetryUs = 250'000;

}  // namespace

SimDiskThread::SimDiskThread(SimLogStore& store, SimDisk& image, Timeline& timeline, Dice dice, Mistake mistake,
                             Hooks hooks)
    : store_(store),
      image_(image),
      timeline_(timeline),
      dice_(dice),
      mistake_(mistake),
      hooks_(std::move(hooks)),
      usual_flush_us_(dice_.chance(1, 5) ? dice_.between(3'000, 15'000) : dice_.between(80, 600)),
      usual_build_us_(dice_.chance(1, 4) ? dice_.between(300'000, 3'000'000) : dice_.between(500, 50'000)),
      self_(std::make_shared<SimDiskThread*>(this)) {}

void SimDiskThread::write(broker::DiskWrite write, WriteDone done) {
  hooks_.given(write);
  give({.what = std::move(write), .done = std::move(done)});
}

void SimDiskThread::create_cluster(std::string cluster_id, raft::Entry config, WriteDone done) {
  hooks_.given({.hard_state = raft::HardState{.current_term = raft::Term{1}, .voted_for = raft::kNobody},
                .install = std::nullopt,
                .truncate_from = std::nullopt,
                .entries = {config}});
  give({.what = Founding{.cluster_id = std::move(cluster_id), .config = std::move(config)}, .done = std::move(done)});
}

void SimDiskThread::receive(raft::SnapshotPiece piece, PieceDone done) {
  give({.what = Piece{.piece = std::move(piece), .done = std::move(done), .answer = storage::PieceAnswer::refused},
        .done = nullptr});
}

void SimDiskThread::drop_before(raft::Index index, WriteDone done) {
  give({.what = Drop{index}, .done = std::move(done)});
}

void SimDiskThread::roll(WriteDone done) {
  give({.what = Roll{}, .done = std::move(done)});
}

void SimDiskThread::erase_dropped(Done<bool> done) {
  give({.what = Erase{}, .done = [done = std::move(done)](const Result& result) mutable {
          result ? done(true) : done(std::unexpected(result.error()));
        }});
}

void SimDiskThread::give(Job job) {
  job.since_us = hooks_.steady_us();
  waiting_.push_back(std::move(job));
  begin();
}

bool SimDiskThread::is_of_snapshot(const Job& job) {
  const auto* write = std::get_if<broker::DiskWrite>(&job.what);
  return std::holds_alternative<Piece>(job.what) || (write != nullptr && write->install);
}

bool SimDiskThread::is_in_snapshot() const {
  return saving_ || std::ranges::any_of(flushing_, is_of_snapshot);
}

std::uint64_t SimDiskThread::flush_us() {
  if (dice_.chance(1, 200)) { return dice_.between(50'000, 400'000); }
  return usual_flush_us_ + dice_.between(0, usual_flush_us_);
}

void SimDiskThread::begin() {
  if (busy_ || waiting_.empty()) { return; }
  busy_ = true;
  // Only writes are combined in one call.
  const bool shared = is_write(waiting_.front());
  do {
    flushing_.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  } while (shared && !waiting_.empty() && is_write(waiting_.front()));
  flush_ends_us_ = std::max(timeline_.now_us() + flush_us(), stalled_until_us_);
  const std::uint64_t middle_us = (flush_ends_us_ - timeline_.now_us()) / 2;
  if (when_flushing_ && shared) { timeline_.after(middle_us, std::exchange(when_flushing_, nullptr)); }
  if (when_in_snapshot_ && is_in_snapshot()) { timeline_.after(middle_us, std::exchange(when_in_snapshot_, nullptr)); }
  if (mistake_ == Mistake::flush_lies && shared) {
    for (Job& job : flushing_) {
      hooks_.post([done = std::move(job.done)]() mutable { done({}); });
      job.done = nullptr;
    }
  }
  timeline_.after(flush_ends_us_ - timeline_.now_us(), [self = std::weak_ptr(self_)] {
    if (const auto alive = self.lock()) { (*alive)->end(); }
  });
}

void SimDiskThread::end() {
  std::uint64_t room_at_us = is_write(flushing_.front()) ? full_until_us_ : 0;
  if (std::max(stalled_until_us_, room_at_us) <= timeline_.now_us() && !find_room()) {
    give_back_space();
    room_at_us = timeline_.now_us() + kRoomRetryUs;
  }
  if (std::max(stalled_until_us_, room_at_us) > timeline_.now_us()) {
    flush_ends_us_ = std::max(stalled_until_us_, room_at_us);
    timeline_.after(flush_ends_us_ - timeline_.now_us(), [self = std::weak_ptr(self_)] {
      if (const auto alive = self.lock()) { (*alive)->end(); }
    });
    return;
  }
  auto jobs = std::exchange(flushing_, {});
  // Only these operations fail this way: the image would keep the fault for a later one.
  const bool appends = is_write(jobs.front()) || std::holds_alternative<Founding>(jobs.front().what);
  if (appends && std::exchange(fail_next_, false)) { image_.fail_next(storage::Errc::io); }
  const Result result = carry_out(jobs);
  hooks_.durable();
  report(std::move(jobs), result);
  busy_ = false;
  begin();
}

bool SimDiskThread::find_room() {
  if (image_.has_room_for(0)) {
    spare_bytes_used_ = 0;
    return true;
  }
  std::uint64_t bytes = 0;
  for (const Job& job : flushing_) {
    const auto* const write = std::get_if<broker::DiskWrite>(&job.what);
    if (write == nullptr || write->install) { return true; }
    for (const raft::Entry& entry : write->entries) {
      bytes += entry.command == raft::Command::publish || entry.command == raft::Command::batch ? entry.data.size() : 0;
    }
  }
  if (bytes > 0 && spare_bytes_used_ + bytes > image_.size().spare_bytes) { return false; }
  spare_bytes_used_ += bytes;
  return true;
}

void SimDiskThread::give_back_space() {
  for (Job& job : std::exchange(waiting_, {})) {
    if (!std::holds_alternative<Drop>(job.what) && !std::holds_alternative<Roll>(job.what)) {
      waiting_.push_back(std::move(job));
      continue;
    }
    std::deque<Job> alone;
    alone.push_back(std::move(job));
    const Result result = carry_out(alone);
    hooks_.durable();
    report(std::move(alone), result);
  }
}

SimDiskThread::Result SimDiskThread::carry_out(std::deque<Job>& jobs) {
  if (failed_) { return std::unexpected(*failed_); }
  auto& first = jobs.front().what;
  if (auto* piece = std::get_if<Piece>(&first)) {
    receive(*piece);
    return {};
  }
  Result result;
  if (const auto* founding = std::get_if<Founding>(&first)) {
    result = store_.create_cluster(founding->cluster_id, founding->config);
  } else if (const auto* drop = std::get_if<Drop>(&first)) {
    result = store_.drop_before(drop->index);
  } else if (std::holds_alternative<Roll>(first)) {
    result = store_.roll();
    file_ends_.insert(image_.last_index().next());
  } else if (std::holds_alternative<Erase>(first)) {
    if (const auto erased = store_.erase_dropped(); !erased) { result = std::unexpected(erased.error()); }
  } else {
    result = append(jobs);
  }
  if (!result) { failed_ = result.error(); }
  return result;
}

SimDiskThread::Result SimDiskThread::append(const std::deque<Job>& jobs) {
  std::vector<storage::LogWrite> writes;
  for (const Job& job : jobs) {
    const auto& write = std::get<broker::DiskWrite>(job.what);
    writes.push_back({.hard_state = write.hard_state,
                      .truncate_from = write.truncate_from,
                      .entries = write.entries,
                      .install = write.install});
    if (mistake_ == Mistake::vote_not_kept && writes.back().hard_state) {
      writes.back().hard_state->voted_for = raft::kNobody;
    }
  }
  return store_.append(writes);
}

void SimDiskThread::receive(Piece& piece) {
  piece.answer = store_.receive(piece.piece);
  hooks_.received(piece.answer);
  if (piece.answer == storage::PieceAnswer::more && !calm_ && dice_.chance(1, 300)) { image_.flip_bit_of_received(); }
}

void SimDiskThread::report(std::deque<Job> jobs, const Result& result) {
  hooks_.post([this, jobs = std::move(jobs), result]() mutable {
    for (Job& job : jobs) {
      if (is_write(job) || is_of_snapshot(job)) { reported_us_ = hooks_.steady_us(); }
      if (is_write(job)) { last_write_us_ = reported_us_ - job.since_us; }
      if (auto* piece = std::get_if<Piece>(&job.what)) {
        piece->done(std::move(piece->answer));
      } else if (job.done) {
        job.done(result);
      }
    }
  });
}

template <class Value, class Work>
void SimDiskThread::answer_later(Work work, Done<Value> done) {
  const std::uint64_t usual_us = dice_.chance(1, 20) ? dice_.between(1'000, 20'000) : dice_.between(20, 300);
  timeline_.after(std::max(usual_us, read_us_), [self = std::weak_ptr(self_), work = std::move(work),
                                                 done = std::move(done)]() mutable {
    const auto alive = self.lock();
    if (!alive) { return; }
    auto result = work((*alive)->store_);
    (*alive)->hooks_.post([done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); });
  });
}

void SimDiskThread::read(raft::Index first, raft::Index last, std::size_t bytes_max, ReadDone done) {
  answer_later<std::vector<raft::Entry>>(
      [first, last, bytes_max](SimLogStore& store) { return store.read(first, last, bytes_max); }, std::move(done));
}

void SimDiskThread::checkpoint(raft::Index index, CheckpointDone done) {
  answer_later<storage::Checkpoint>([index](SimLogStore& store) { return store.checkpoint(index); }, std::move(done));
}

void SimDiskThread::move_ids(raft::Index up_to, storage::IdsOf ids_of, IdRunsDone done) {
  const bool fails = !calm_ && dice_.chance(1, 25);
  answer_later<storage::IdRuns>(
      [up_to, fails, ids_of = std::move(ids_of),
       moved = hooks_.moved_ids](SimLogStore& store) -> std::expected<storage::IdRuns, storage::Error> {
        auto runs = fails ? std::unexpected(storage::Error{storage::Errc::disk_full, "no room"})
                          : store.move_ids(up_to, ids_of);
        moved(runs);
        return runs;
      },
      std::move(done));
}

void SimDiskThread::find_ids(storage::IdRuns runs, std::vector<storage::IdKey> keys, PlacesDone done) {
  answer_later<std::vector<storage::KeyedPlace>>(
      [runs = std::move(runs), keys = std::move(keys), asked = hooks_.asked_runs](SimLogStore&) {
        auto found = storage::find_ids(runs, keys);
        asked(found ? found->size() : 0);
        return found;
      },
      std::move(done));
}

void SimDiskThread::read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max,
                                  SnapshotDone done) {
  answer_later<storage::SnapshotData>(
      [number, offset, bytes_max](SimLogStore& store) { return store.read_snapshot(number, offset, bytes_max); },
      std::move(done));
}

void SimDiskThread::begin_snapshot(std::vector<std::uint64_t> packs, Done<raft::Snapshot> done) {
  answer_later<raft::Snapshot>([packs = std::move(packs)](SimLogStore& store) { return store.begin_snapshot(packs); },
                               std::move(done));
}

void SimDiskThread::save(storage::Checkpoint checkpoint, WriteDone done) {
  WEIR_CHECK(!saving_);
  saving_ = Saving{.checkpoint = std::move(checkpoint), .done = std::move(done)};
  const std::uint64_t took_us = dice_.chance(1, 4) ? dice_.between(20'000, 300'000) : dice_.between(300, 20'000);
  if (when_in_snapshot_) { timeline_.after(took_us / 2, std::exchange(when_in_snapshot_, nullptr)); }
  timeline_.after(took_us, [self = std::weak_ptr(self_)] {
    if (const auto alive = self.lock()) { (*alive)->end_save(); }
  });
}

void SimDiskThread::end_save() {
  Saving saving = *std::exchange(saving_, std::nullopt);
  if (!calm_ && dice_.chance(1, 25)) { image_.fail_next_save(storage::Errc::io); }
  const Result result = store_.save(saving.checkpoint);
  hooks_.saved(result);
  hooks_.post([done = std::move(saving.done), result]() mutable { done(result); });
}

void SimDiskThread::work(broker::Lane lane, Step step, std::move_only_function<void()> done) {
  if (lane == broker::Lane::fetches || lane == broker::Lane::transfers) {
    return order_transfer(lane, std::move(step), std::move(done));
  }
  if (lane == broker::Lane::drafting) { return go_on_drafting({.step = std::move(step), .done = std::move(done)}); }
  queue_of(lane).push_back({.step = std::move(step), .done = std::move(done), .cause = answering_});
  if (queue_of(lane).size() == 1) { begin_step(lane); }
}

void SimDiskThread::order_transfer(broker::Lane lane, Step step, std::move_only_function<void()> done) {
  unanswered_.insert(++last_transfer_);
  const Cause cause{.transfer = last_transfer_, .answered_before = *unanswered_.begin()};
  auto answer = [this, cause, done = std::move(done)]() mutable {
    answering_ = cause;
    done();
    answering_ = {};
    unanswered_.erase(cause.transfer);
  };
  transfers_.push_back({.step = std::move(step), .done = std::move(answer), .cause = cause});
  begin_transfer(lane, std::prev(transfers_.end()));
}

/// Some processes build so slowly that several cuts, merges and drops are applied meanwhile.
std::uint64_t SimDiskThread::step_us(broker::Lane lane) {
  if (lane == broker::Lane::building) {
    const std::uint32_t usual_us = calm_ ? std::min(usual_build_us_, kCalmBuildUs) : usual_build_us_;
    return dice_.between(usual_us / 4, usual_us);
  }
  if (lane == broker::Lane::reads && !calm_ && dice_.chance(1, 100)) { return dice_.between(50'000, 500'000); }
  return std::max<std::uint64_t>(dice_.chance(1, 20) ? dice_.between(1'000, 20'000) : dice_.between(20, 300), read_us_);
}

void SimDiskThread::begin_step(broker::Lane lane) {
  const std::uint64_t took_us = step_us(lane);
  if (when_building_ && lane == broker::Lane::building) {
    timeline_.after(took_us / 2, std::exchange(when_building_, nullptr));
  }
  timeline_.after(took_us, [self = std::weak_ptr(self_), lane] {
    if (const auto alive = self.lock()) { (*alive)->end_step(lane); }
  });
}

void SimDiskThread::end_step(broker::Lane lane) {
  const bool is_finished = take_step(lane);
  std::deque<LaneWork>& queue = queue_of(lane);
  LaneWork work = std::move(queue.front());
  queue.pop_front();
  if (is_finished) {
    // The files and the state may change again before the core strand learns the result.
    post_after(dice_.chance(1, 4) ? step_us(lane) / 2 : 0, std::move(work.done));
  } else {
    queue.push_back(std::move(work));
  }
  if (!queue.empty()) { begin_step(lane); }
}

/// Drafts end in any order. They change nothing, so a crash simply forgets them.
void SimDiskThread::go_on_drafting(LaneWork work) {
  const auto draft = drafts_.insert(drafts_.end(), std::move(work));
  timeline_.after(step_us(broker::Lane::building) / 2, [self = std::weak_ptr(self_), draft] {
    if (const auto alive = self.lock()) { (*alive)->end_draft_step(draft); }
  });
}

void SimDiskThread::end_draft_step(std::list<LaneWork>::iterator draft) {
  LaneWork work = std::move(*draft);
  drafts_.erase(draft);
  const bool is_finished = work.step(store_);
  hooks_.worked(broker::Lane::drafting, true);
  if (!is_finished) { return go_on_drafting(std::move(work)); }
  post_after(dice_.chance(1, 4) ? step_us(broker::Lane::building) / 4 : 0, std::move(work.done));
}

void SimDiskThread::post_after(std::uint64_t us, std::move_only_function<void()> done) {
  timeline_.after(us, [self = std::weak_ptr(self_), done = std::move(done)]() mutable {
    if (const auto alive = self.lock()) { (*alive)->hooks_.post(std::move(done)); }
  });
}

/// Now and then, the disk has no room for a pack or for its keys.
bool SimDiskThread::take_step(broker::Lane lane) {
  PackDisk& packs = image_.packs();
  if (lane == broker::Lane::building && !calm_) {
    if (dice_.chance(1, 25) || timeline_.now_us() < full_until_us_) { packs.fail_next_put = storage::Errc::disk_full; }
    if (dice_.chance(1, 25)) { packs.fail_next_index = storage::Errc::disk_full; }
  }
  packs.repack = compresses_otherwise_ ? compress_anew : nullptr;
  packs.on_put = hooks_.put;
  stepping_ = queue_of(lane).front().cause;
  const bool has_fault = packs.fail_next_put.has_value();
  const bool is_finished = queue_of(lane).front().step(store_);
  hooks_.worked(lane, has_fault == packs.fail_next_put.has_value());
  packs.on_put = nullptr;
  packs.fail_next_put.reset();
  packs.fail_next_index.reset();
  return is_finished;
}

void SimDiskThread::use_bucket(std::shared_ptr<MemoryBucket> bucket) {
  bucket_ = std::move(bucket);
  compresses_otherwise_ = dice_.chance(1, 5);
}

std::uint64_t SimDiskThread::transfer_us(broker::Lane lane) {
  if (calm_ || !dice_.chance(1, 60)) { return dice_.between(200, 10'000); }
  return dice_.between(20'000, lane == broker::Lane::fetches ? 400'000 : 3'000'000);
}

void SimDiskThread::begin_transfer(broker::Lane lane, Transfer transfer) {
  timeline_.after(transfer_us(lane), [self = std::weak_ptr(self_), lane, transfer] {
    if (const auto alive = self.lock()) { (*alive)->end_transfer(lane, transfer); }
  });
}

/// Other members may act on what a step has done long before this one learns the result.
void SimDiskThread::end_transfer(broker::Lane lane, Transfer transfer) {
  const bool is_finished = take_step(*transfer);
  hooks_.worked(lane, true);
  if (!is_finished) { return begin_transfer(lane, transfer); }
  post_after(transfer_us(lane), std::move(transfer->done));
  transfers_.erase(transfer);
}

bool SimDiskThread::take_step(LaneWork& transfer) {
  image_.set_used_percent(timeline_.now_us() < std::max(filling_until_us_, full_until_us_) ? 90 : 10);
  stepping_ = transfer.cause;
  is_in_transfer_ = true;
  const bool is_finished = transfer.step(store_);
  is_in_transfer_ = false;
  return is_finished;
}

std::vector<storage::LogFile> SimDiskThread::log_files() const {
  std::vector<storage::LogFile> files = store_.log_files();
  for (const raft::Index end : file_ends_) {
    const raft::Index first = files.empty() ? image_.first_index() : files.back().end;
    if (end <= first || end > image_.last_index().next()) { continue; }
    files.push_back({.first = first, .end = end, .bytes = bytes_of(first, end)});
  }
  return files;
}

std::uint64_t SimDiskThread::log_bytes() const {
  return bytes_of(image_.first_index(), image_.last_index().next());
}

std::uint64_t SimDiskThread::bytes_of(raft::Index first, raft::Index end) const {
  std::uint64_t bytes = 0;
  for (const raft::Entry& entry : std::span(image_.entries()).subspan(first - image_.first_index(), end - first)) {
    bytes += entry.data.size();
  }
  return bytes;
}

void SimDiskThread::stall(std::uint64_t us) {
  stalled_until_us_ = std::max(stalled_until_us_, timeline_.now_us() + us);
}

std::uint64_t SimDiskThread::hangs_for_us() const {
  for (const auto* jobs : {&flushing_, &waiting_}) {
    if (const auto oldest = std::ranges::find_if(*jobs, is_write); oldest != jobs->end()) {
      return failed_ ? 0 : hooks_.steady_us() - std::max(oldest->since_us, reported_us_);
    }
  }
  return 0;
}

void SimDiskThread::calm_down() {
  calm_ = true;
  fail_next_ = false;
  when_flushing_ = nullptr;
  when_in_snapshot_ = nullptr;
  when_building_ = nullptr;
  stalled_until_us_ = 0;
  full_until_us_ = 0;
  filling_until_us_ = 0;
}

std::size_t SimDiskThread::step_count() const {
  std::size_t steps = 0;
  for (const Job& job : flushing_) {
    if (const auto* write = std::get_if<broker::DiskWrite>(&job.what)) {
      steps += write->entries.size() + (write->hard_state ? 1 : 0) + (write->install ? 1 : 0);
    } else if (std::holds_alternative<Founding>(job.what)) {
      steps += 2;
    } else {
      steps += 1;
    }
  }
  return steps;
}

bool SimDiskThread::crash() {
  self_.reset();
  waiting_.clear();
  for (LaneWork& transfer : transfers_) {
    bucket_->die_after(dice_.below(4));
    static_cast<void>(take_step(transfer));
  }
  if (saving_ && !failed_ && dice_.chance(1, 2)) { static_cast<void>(store_.save(saving_->checkpoint)); }
  if (is_building() && !failed_ && dice_.chance(1, 2)) {
    // The pack may be durable without its keys.
    if (dice_.chance(1, 2)) { image_.packs().fail_next_index = storage::Errc::io; }
    static_cast<void>(take_step(broker::Lane::building));
  }
  if (flushing_.empty() || failed_ || mistake_ == Mistake::flush_lies) { return false; }
  const std::size_t count = step_count();
  // Any crash can leave all or nothing; a result in between needs several steps.
  const bool between = count > 1 && dice_.chance(2, 3);
  const std::size_t steps = between ? 1 + dice_.below(count - 1) : dice_.below(count + 1);
  auto jobs = std::exchange(flushing_, {});
  image_.tear_next(steps);
  static_cast<void>(carry_out(jobs));
  hooks_.durable();
  return steps > 0 && steps < count;
}

}  // namespace weir::sim
