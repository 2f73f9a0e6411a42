#include "broker/app/disk_thread.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <iterator>
#include <memory>
#include <type_traits>
#include <utility>

#include "broker/process/process_memory.hpp"
#include "storage/flush_watch.hpp"
#include "storage/thread_start.hpp"

namespace weir::broker {
namespace {

/// Results of reads are posted in batches of this size. Compared with that, waking the core is cheap.
constexpr std::size_t kReadBatchBytes = std::size_t{1} << 20U;

/// The pause before a write that found no room is tried again.
constexpr std::chrono::milliseconds kRoomRetry{250};
/// After this long without a write, the store may do what it has put off.
constexpr std::chrono::milliseconds kPauseToTidyUp{500};
/// An idle store lets go of snapshots that nobody reads any more, and with them of dropped files.
constexpr std::chrono::milliseconds kTidyUpAgain{30'000};

/// With 50 ms for a request of 2 MiB, these fetch up to 640 MiB/s.
constexpr std::size_t kFetchThreads = 16;
/// About one for each job that the core can have there at a time, so that the log never waits behind packs.
constexpr std::size_t kTransferThreads = 14;

[[nodiscard]] std::size_t data_bytes(const std::vector<raft::Entry>& entries) {
  std::size_t bytes = 0;
  for (const raft::Entry& entry : entries) { bytes += entry.data.size(); }
  return bytes;
}

}  // namespace

DiskThread::DiskThread(storage::LogStore& store, boost::asio::any_io_executor core,
                       std::shared_ptr<storage::ObjectStore> bucket, std::size_t drafting_threads)
    : store_(store),
      core_(std::move(core)),
      bucket_(std::move(bucket)),
      drafts_("weir-pack", drafting_threads, LanePool::Priority::low, store_, core_) {
  if (bucket_ != nullptr) {
    fetches_.emplace("weir-fetch", kFetchThreads, LanePool::Priority::normal, store_, core_);
    transfers_.emplace("weir-bucket", kTransferThreads, LanePool::Priority::normal, store_, core_);
  }
  writer_ = std::jthread([this] { run_writer(); });
  reader_ = std::jthread([this] { run_reader(); });
  background_ = std::jthread([this] { run_background(); });
  pack_reader_ = std::jthread([this] {
    storage::begin_thread("weir-unpack");
    run_lane(pack_read_jobs_);
  });
  builder_ = std::jthread([this] {
    storage::begin_background_thread("weir-shelve");
    keep_freed_memory_of_thread();
    run_lane(building_jobs_);
  });
}

DiskThread::~DiskThread() {
  close_pools();
  writer_jobs_.close();
  reader_jobs_.close();
  background_jobs_.close();
  pack_read_jobs_.close();
  building_jobs_.close();
}

void DiskThread::close_pools() {
  drafts_.close();
  if (bucket_ == nullptr) { return; }
  fetches_->close();
  transfers_->close();
  bucket_->close();
}

void DiskThread::write(DiskWrite write, WriteDone done) {
  writer_jobs_.push(WriteJob{std::move(write), std::move(done)});
}

void DiskThread::create_cluster(std::string cluster_id, raft::Entry config, WriteDone done) {
  writer_jobs_.push(FoundJob{std::move(cluster_id), std::move(config), std::move(done)});
}

void DiskThread::read(raft::Index first, raft::Index last, std::size_t bytes_max, ReadDone done) {
  reader_jobs_.push(ReadJob{first, last, bytes_max, std::move(done)});
}

void DiskThread::receive(raft::SnapshotPiece piece, PieceDone done) {
  writer_jobs_.push(PieceJob{std::move(piece), std::move(done)});
}

void DiskThread::drop_before(raft::Index index, WriteDone done) {
  writer_jobs_.push(DropJob{index, std::move(done)});
}

void DiskThread::roll(WriteDone done) {
  writer_jobs_.push(RollJob{std::move(done)});
}

void DiskThread::erase_dropped(Done<bool> done) {
  writer_jobs_.push(EraseJob{std::move(done)});
}

void DiskThread::work(Lane lane, Step step, std::move_only_function<void()> done) {
  WorkJob job{.step = std::move(step), .done = std::move(done)};
  if (building_jobs_.is_closed()) {
    boost::asio::post(core_, std::move(job.done));
  } else if (lane == Lane::fetches || lane == Lane::transfers) {
    (lane == Lane::fetches ? fetches_ : transfers_)->work(std::move(job.step), std::move(job.done));
  } else if (lane == Lane::drafting) {
    drafts_.work(std::move(job.step), std::move(job.done));
  } else if (lane == Lane::lookups) {
    reader_jobs_.push(std::move(job));
  } else {
    (lane == Lane::reads ? pack_read_jobs_ : building_jobs_).push(std::move(job));
  }
}

void DiskThread::save(storage::Checkpoint checkpoint, WriteDone done) {
  background_jobs_.push([this, checkpoint = std::move(checkpoint), done = std::move(done)]() mutable -> Answer {
    return [result = store_.save(checkpoint), done = std::move(done)]() mutable { done(std::move(result)); };
  });
}

void DiskThread::checkpoint(raft::Index index, CheckpointDone done) {
  background_jobs_.push([this, index, done = std::move(done)]() mutable -> Answer {
    return [result = store_.checkpoint(index), done = std::move(done)]() mutable { done(std::move(result)); };
  });
}

void DiskThread::move_ids(raft::Index up_to, storage::IdsOf ids_of, IdRunsDone done) {
  background_jobs_.push([this, up_to, ids_of = std::move(ids_of), done = std::move(done)]() mutable -> Answer {
    return [result = store_.move_ids(up_to, ids_of), done = std::move(done)]() mutable { done(std::move(result)); };
  });
}

void DiskThread::find_ids(storage::IdRuns runs, std::vector<storage::IdKey> keys, PlacesDone done) {
  reader_jobs_.push(FindJob{std::move(runs), std::move(keys), std::move(done)});
}

void DiskThread::read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max, SnapshotDone done) {
  background_jobs_.push([this, number, offset, bytes_max, done = std::move(done)]() mutable -> Answer {
    return [result = store_.read_snapshot(number, offset, bytes_max), done = std::move(done)]() mutable {
      done(std::move(result));
    };
  });
}

void DiskThread::begin_snapshot(std::vector<std::uint64_t> packs, Done<raft::Snapshot> done) {
  background_jobs_.push([this, packs = std::move(packs), done = std::move(done)]() mutable -> Answer {
    return [result = store_.begin_snapshot(packs), done = std::move(done)]() mutable { done(std::move(result)); };
  });
}

void DiskThread::end_snapshot() {
  background_jobs_.push([this]() -> Answer {
    store_.end_snapshot();
    return [] {};
  });
}

void DiskThread::stop(std::move_only_function<void()> stopped) {
  close_pools();
  // The last job in each queue reports that the queue is done. The last thread to finish calls `stopped`.
  struct All {
    std::move_only_function<void()> stopped;
    int left = 5;  // used only on the core strand
  };
  auto all = std::make_shared<All>(std::move(stopped));
  const auto one_done = [all] {
    if (--all->left == 0) { all->stopped(); }
  };
  reader_jobs_.push(ReadJob{raft::Index{}, raft::Index{}, 0, [one_done](const auto&) { one_done(); }});
  writer_jobs_.push(WriteJob{{}, [one_done](const auto&) { one_done(); }});
  background_jobs_.push([one_done]() -> Answer { return one_done; });
  for (JobQueue<WorkJob>* const lane : {&pack_read_jobs_, &building_jobs_}) {
    lane->push({.step = [](const storage::LogStore&) { return false; }, .done = one_done});
    lane->close();
  }
  writer_jobs_.close();
  reader_jobs_.close();
  background_jobs_.close();
}

void DiskThread::run_writer() {
  storage::begin_urgent_thread("weir-disk");
  // The retries of a write that finds no room may fsync, and get nowhere.
  storage::after_own_flush() = [this] {
    if (!waits_for_room_.load(std::memory_order_relaxed)) { flushes_.fetch_add(1, std::memory_order_relaxed); }
  };
  const auto next_pause = [this] {
    return store_.space(0) == storage::DiskSpace::enough ? kTidyUpAgain : kPauseToTidyUp;
  };
  for (;;) {
    for (auto pause = kPauseToTidyUp; writer_jobs_.stays_empty_for(pause) && !failed_; pause = next_pause()) {
      if (const auto tidied = store_.tidy_up(); !tidied) { failed_ = tidied.error(); }
      if (failed_ && idle_failure_) {
        boost::asio::post(core_, [failed = idle_failure_, why = failed_->text] { failed(why); });
      }
    }
    std::vector<WriterJob> jobs = writer_jobs_.take_all();
    if (jobs.empty()) { return; }
    std::vector<Answer> answers;
    answers.reserve(jobs.size());
    in_hand_.assign(std::make_move_iterator(jobs.begin()), std::make_move_iterator(jobs.end()));
    while (!in_hand_.empty()) {
      std::vector<WriteJob> batch;
      for (; !in_hand_.empty() && std::holds_alternative<WriteJob>(in_hand_.front()); in_hand_.pop_front()) {
        batch.push_back(std::move(std::get<WriteJob>(in_hand_.front())));
      }
      if (!batch.empty()) {
        carry_out(batch, answers);
        continue;
      }
      WriterJob job = std::move(in_hand_.front());
      in_hand_.pop_front();
      answers.push_back(carry_out(std::move(job)));
    }
    boost::asio::post(core_, [answers = std::move(answers)]() mutable {
      for (Answer& answer : answers) { answer(); }
    });
  }
}

DiskThread::Answer DiskThread::carry_out(WriterJob job) {
  return std::visit(
      [this](auto each) -> Answer {
        if constexpr (std::is_same_v<decltype(each), std::move_only_function<void()>>) {
          each();
          return [] {};
        } else if constexpr (std::is_same_v<decltype(each), WriteJob>) {
          return [done = std::move(each.done)]() mutable { done({}); };  // never: writes are carried out together
        } else {
          return this->carry_out(std::move(each));
        }
      },
      std::move(job));
}

void DiskThread::carry_out(std::vector<WriteJob>& batch, std::vector<Answer>& answers) {
  const Result result = append(batch);
  for (WriteJob& job : batch) {
    answers.emplace_back([done = std::move(job.done), result]() mutable { done(std::move(result)); });
  }
}

DiskThread::Answer DiskThread::carry_out(FoundJob job) {
  Result result = failed_ ? std::unexpected(*failed_) : store_.create_cluster(job.cluster_id, job.config);
  if (!result) { failed_ = result.error(); }
  return [done = std::move(job.done), result = std::move(result)]() mutable { done(std::move(result)); };
}

DiskThread::Answer DiskThread::carry_out(DropJob job) {
  Result result = failed_ ? std::unexpected(*failed_) : store_.drop_before(job.index);
  if (!result) { failed_ = result.error(); }
  return [done = std::move(job.done), result = std::move(result)]() mutable { done(std::move(result)); };
}

/// If there is no room for a new file, the old one stays in use, and the caller asks again later.
DiskThread::Answer DiskThread::carry_out(RollJob job) {
  Result result = failed_ ? std::unexpected(*failed_) : store_.roll();
  if (!result && result.error().code != storage::Errc::disk_full) { failed_ = result.error(); }
  return [done = std::move(job.done), result = std::move(result)]() mutable { done(std::move(result)); };
}

DiskThread::Answer DiskThread::carry_out(EraseJob job) {
  std::expected<bool, storage::Error> result = failed_ ? std::unexpected(*failed_) : store_.erase_dropped();
  if (!result && result.error().code != storage::Errc::disk_full) { failed_ = result.error(); }
  return [done = std::move(job.done), result = std::move(result)]() mutable { done(std::move(result)); };
}

/// An error here says nothing about the log.
DiskThread::Answer DiskThread::carry_out(PieceJob job) {
  auto result = store_.receive(job.piece);
  return [done = std::move(job.done), result = std::move(result)]() mutable { done(std::move(result)); };
}

DiskThread::Result DiskThread::append(std::vector<WriteJob>& batch) {
  if (failed_) { return std::unexpected(*failed_); }
  std::vector<storage::LogWrite> writes;
  writes.reserve(batch.size());
  for (const WriteJob& job : batch) {
    const DiskWrite& write = job.write;
    if (!write.hard_state && !write.install && !write.truncate_from && write.entries.empty()) { continue; }
    writes.push_back({.hard_state = write.hard_state,
                      .truncate_from = write.truncate_from,
                      .entries = write.entries,
                      .install = write.install});
  }
  if (writes.empty()) { return {}; }
  Result result = append_with_room(writes);
  if (!result) { failed_ = result.error(); }
  return result;
}

DiskThread::Result DiskThread::append_with_room(std::span<const storage::LogWrite> writes) {
  while (true) {
    const auto began = std::chrono::steady_clock::now();
    Result result = store_.append(writes);
    if (result) { flush_times_.add(std::chrono::steady_clock::now() - began); }
    const bool no_room = !result && result.error().code == storage::Errc::disk_full;
    waits_for_room_.store(no_room, std::memory_order_relaxed);
    if (!no_room) { return result; }
    give_back_space();
    if (writer_jobs_.closes_within(kRoomRetry)) { return result; }
  }
}

/// None of these jobs concerns entries that are not durable yet, so they may overtake the waiting write.
void DiskThread::give_back_space() {
  for (WriterJob& job : writer_jobs_.take_at_once()) { in_hand_.push_back(std::move(job)); }
  std::deque<WriterJob> later;
  for (WriterJob& job : in_hand_) {
    const bool gives_back = std::holds_alternative<DropJob>(job) || std::holds_alternative<RollJob>(job);
    if (gives_back) {
      boost::asio::post(core_, carry_out(std::move(job)));
    } else {
      later.push_back(std::move(job));
    }
  }
  in_hand_ = std::move(later);
}

void DiskThread::run_background() {
  storage::begin_background_thread("weir-save");
  for (;;) {
    std::vector<BackgroundJob> jobs = background_jobs_.take_all();
    if (jobs.empty()) { return; }
    for (BackgroundJob& job : jobs) { boost::asio::post(core_, job()); }
  }
}

void DiskThread::run_lane(JobQueue<WorkJob>& queue) {
  std::deque<WorkJob> jobs;
  for (;;) {
    std::ranges::move(jobs.empty() ? queue.take_all() : queue.take_at_once(), std::back_inserter(jobs));
    if (jobs.empty()) { return; }
    if (queue.is_closed()) {
      for (WorkJob& job : std::exchange(jobs, {})) { boost::asio::post(core_, std::move(job.done)); }
      continue;
    }
    WorkJob job = std::move(jobs.front());
    jobs.pop_front();
    if (job.step(store_)) {
      boost::asio::post(core_, std::move(job.done));
    } else {
      jobs.push_back(std::move(job));
    }
  }
}

DiskThread::Answer DiskThread::carry_out(FindJob job) {
  return
      [done = std::move(job.done), found = storage::find_ids(job.runs, job.keys)]() mutable { done(std::move(found)); };
}

DiskThread::Answer DiskThread::carry_out(WorkJob job) {
  while (!job.step(store_)) {}
  return std::move(job.done);
}

void DiskThread::run_reader() {
  storage::begin_thread("weir-read");
  struct Read {
    ReadDone done;
    std::expected<std::vector<raft::Entry>, storage::Error> entries;
  };
  for (;;) {
    std::vector<ReaderJob> jobs = reader_jobs_.take_all();
    if (jobs.empty()) { return; }
    std::vector<Read> answers;
    std::size_t bytes = 0;
    const auto hand_over = [&] {
      boost::asio::post(core_, [batch = std::exchange(answers, {})]() mutable {
        for (Read& answer : batch) { answer.done(std::move(answer.entries)); }
      });
      bytes = 0;
    };
    for (ReaderJob& each : jobs) {
      if (!std::holds_alternative<ReadJob>(each)) {
        auto* const find = std::get_if<FindJob>(&each);
        boost::asio::post(
            core_, find != nullptr ? carry_out(std::move(*find)) : carry_out(std::move(std::get<WorkJob>(each))));
        if (&each == &jobs.back() && !answers.empty()) { hand_over(); }
        continue;
      }
      ReadJob& job = std::get<ReadJob>(each);
      const bool is_last_job = job.first.value == 0;
      answers.push_back({std::move(job.done), {}});
      if (!is_last_job) { answers.back().entries = store_.read(job.first, job.last, job.bytes_max); }
      if (answers.back().entries) { bytes += data_bytes(*answers.back().entries); }
      if (bytes >= kReadBatchBytes || &each == &jobs.back()) { hand_over(); }
    }
  }
}

}  // namespace weir::broker
