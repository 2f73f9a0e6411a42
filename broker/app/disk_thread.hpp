// The storage threads behind the core's Disk (core/ports.hpp). One writes, and one reads in parallel. The third
// has the work that may take long, so that the others need not wait for it: checkpoints, and the snapshots that are
// sent. Two more read packs and write them, and a pool drafts them; ids in packs are looked up by the one that reads
// the log. With a bucket, two pools of threads wait for it.
// Everything is called on the core strand. The store outlives this object, which outlives the core's last use of it.
#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <expected>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "broker/app/lane_pool.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/runtime/histogram.hpp"
#include "storage/log_store.hpp"

namespace weir::broker {

/// Jobs from the core to one storage thread. It has a mutex, although weir has nearly none. Only two threads use the
/// mutex, for a push or a swap, and the storage thread takes it once per batch. Its condition variable lets an idle
/// storage thread sleep.
template <class Job>
class JobQueue {
 public:
  void push(Job job) {
    {
      const std::scoped_lock lock(mutex_);
      jobs_.push_back(std::move(job));
    }
    filled_.notify_one();
  }
  void close() {
    {
      const std::scoped_lock lock(mutex_);
      closed_ = true;
    }
    filled_.notify_one();
  }
  /// Waits for this time, or until the queue is closed. True: it was closed.
  [[nodiscard]] bool closes_within(std::chrono::milliseconds time) {
    std::unique_lock lock(mutex_);
    return filled_.wait_for(lock, time, [this] { return closed_; });
  }
  [[nodiscard]] bool is_closed() {
    const std::scoped_lock lock(mutex_);
    return closed_;
  }

  /// Takes all jobs that there are, without waiting.
  [[nodiscard]] std::vector<Job> take_at_once() {
    const std::scoped_lock lock(mutex_);
    return std::exchange(jobs_, {});
  }
  /// Waits for a job or for the end, but no longer than this. True: neither has come.
  [[nodiscard]] bool stays_empty_for(std::chrono::milliseconds time) {
    std::unique_lock lock(mutex_);
    return !filled_.wait_for(lock, time, [this] { return closed_ || !jobs_.empty(); });
  }
  /// Waits for jobs and takes all of them; empty = closed and nothing left.
  [[nodiscard]] std::vector<Job> take_all() {
    std::unique_lock lock(mutex_);
    filled_.wait(lock, [this] { return closed_ || !jobs_.empty(); });
    return std::exchange(jobs_, {});
  }

 private:
  std::mutex mutex_;
  std::condition_variable filled_;
  std::vector<Job> jobs_;
  bool closed_ = false;
};

class DiskThread final : public Disk {
 public:
  /// Every `done` runs on `core`. `bucket` may be null.
  DiskThread(storage::LogStore& store, boost::asio::any_io_executor core,
             std::shared_ptr<storage::ObjectStore> bucket = nullptr, std::size_t drafting_threads = 1);
  /// Does what stop() does, and waits for the threads.
  ~DiskThread() override;
  DiskThread(const DiskThread&) = delete;
  DiskThread& operator=(const DiskThread&) = delete;

  /// All writes that wait when the disk becomes free share one LogStore::append: group commit without a timer. After
  /// the first error nothing is written any more, and every later write gets that error (FAULTS 41). If there is no
  /// room (FAULTS 42), nothing was written: the write is tried again until there is room or until stop(). Jobs that
  /// free space do not wait behind it.
  void write(DiskWrite write, WriteDone done) override;
  [[nodiscard]] std::uint64_t flushes() const override { return flushes_.load(std::memory_order_relaxed); }
  void read(raft::Index first, raft::Index last, std::size_t bytes_max, ReadDone done) override;
  void save(storage::Checkpoint checkpoint, WriteDone done) override;
  [[nodiscard]] std::vector<raft::Index> checkpoints() const override { return store_.checkpoints(); }
  void checkpoint(raft::Index index, CheckpointDone done) override;
  [[nodiscard]] storage::IdRuns id_runs() const override { return store_.id_runs(); }
  void move_ids(raft::Index up_to, storage::IdsOf ids_of, IdRunsDone done) override;
  void find_ids(storage::IdRuns runs, std::vector<storage::IdKey> keys, PlacesDone done) override;
  void read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max, SnapshotDone done) override;
  void begin_snapshot(std::vector<std::uint64_t> packs, Done<raft::Snapshot> done) override;
  void end_snapshot() override;
  void receive(raft::SnapshotPiece piece, PieceDone done) override;
  void drop_before(raft::Index index, WriteDone done) override;
  [[nodiscard]] std::vector<storage::LogFile> log_files() const override { return store_.log_files(); }
  [[nodiscard]] std::uint64_t log_bytes() const override { return store_.log_bytes(); }
  [[nodiscard]] raft::Index hollow_to() const override { return store_.hollow_to(); }
  [[nodiscard]] std::shared_ptr<storage::PackStore> packs() const override { return store_.packs(); }
  [[nodiscard]] std::shared_ptr<storage::ObjectStore> bucket() const override { return bucket_; }
  void work(Lane lane, Step step, std::move_only_function<void()> done) override;
  [[nodiscard]] raft::Index snapshot_index() const override { return store_.snapshot_index(); }
  [[nodiscard]] raft::Index first_index() const override { return store_.first_index(); }
  void roll(WriteDone done) override;
  void erase_dropped(Done<bool> done) override;
  [[nodiscard]] storage::DiskSpace space(std::uint64_t bytes) const override {
    return waits_for_room_.load(std::memory_order_relaxed) ? storage::DiskSpace::nearly_full : store_.space(bytes);
  }
  [[nodiscard]] Scrubbed scrubbed() const override { return scrubbed_ ? scrubbed_() : Scrubbed{}; }
  /// `scrubbed` says how much was scrubbed.
  void count_scrubbed(std::function<Scrubbed()> scrubbed) { scrubbed_ = std::move(scrubbed); }
  /// How long writes took, without those that failed or found no room. Any thread.
  [[nodiscard]] const FineHistogram& flush_times() const { return flush_times_; }
  /// Runs `work` on the writing thread, in order with the writes.
  void between_writes(std::move_only_function<void()> work) { writer_jobs_.push(std::move(work)); }
  /// `failed` runs on the core strand if work that nobody waits for has ended writing, such as the commit of the
  /// journal in a pause.
  void on_idle_failure(std::function<void(const std::string& why)> failed) {
    between_writes([this, failed = std::move(failed)]() mutable { idle_failure_ = std::move(failed); });
  }
  /// Implements Node::Founding: storage::LogStore::create_cluster, in order with the writes.
  void create_cluster(std::string cluster_id, raft::Entry config, WriteDone done);

  /// Accepts no new jobs. `stopped` runs on the core once all earlier jobs are done. Call once.
  void stop(std::move_only_function<void()> stopped);

 private:
  struct WriteJob {
    DiskWrite write;
    WriteDone done;
  };
  struct FoundJob {
    std::string cluster_id;
    raft::Entry config;
    WriteDone done;
  };
  struct DropJob {
    raft::Index index;
    WriteDone done;
  };
  struct RollJob {
    WriteDone done;
  };
  struct EraseJob {
    Done<bool> done;
  };
  struct PieceJob {
    raft::SnapshotPiece piece;
    PieceDone done;
  };
  struct ReadJob {
    raft::Index first;
    raft::Index last;
    std::size_t bytes_max;
    ReadDone done;
  };
  struct FindJob {
    storage::IdRuns runs;
    std::vector<storage::IdKey> keys;
    PlacesDone done;
  };
  struct WorkJob {
    Step step;
    std::move_only_function<void()> done;
  };
  using ReaderJob = std::variant<ReadJob, FindJob, WorkJob>;
  using WriterJob =
      std::variant<WriteJob, FoundJob, DropJob, RollJob, EraseJob, PieceJob, std::move_only_function<void()>>;
  using Result = std::expected<void, storage::Error>;
  /// The answer to a job. It runs on the core strand.
  using Answer = std::move_only_function<void()>;
  /// A job for the third thread. What it returns is posted to the core.
  using BackgroundJob = std::move_only_function<Answer()>;

  void close_pools();
  void run_writer();
  void run_reader();
  void run_background();
  /// Gives each job a step in turn. Once the queue is closed, they all end at once.
  void run_lane(JobQueue<WorkJob>& queue);
  void carry_out(std::vector<WriteJob>& batch, std::vector<Answer>& answers);
  [[nodiscard]] Answer carry_out(WriterJob job);
  [[nodiscard]] Answer carry_out(FoundJob job);
  [[nodiscard]] static Answer carry_out(FindJob job);
  [[nodiscard]] Answer carry_out(WorkJob job);
  [[nodiscard]] Answer carry_out(DropJob job);
  [[nodiscard]] Answer carry_out(RollJob job);
  [[nodiscard]] Answer carry_out(EraseJob job);
  [[nodiscard]] Answer carry_out(PieceJob job);
  [[nodiscard]] Result append(std::vector<WriteJob>& batch);
  [[nodiscard]] Result append_with_room(std::span<const storage::LogWrite> writes);
  /// A write found no room. Carries out those jobs behind it that may free some.
  void give_back_space();

  storage::LogStore& store_;
  boost::asio::any_io_executor core_;
  JobQueue<WriterJob> writer_jobs_;
  JobQueue<ReaderJob> reader_jobs_;
  JobQueue<BackgroundJob> background_jobs_;
  JobQueue<WorkJob> pack_read_jobs_;
  JobQueue<WorkJob> building_jobs_;
  /// Used by the writer only: jobs that it has taken and not begun yet.
  std::deque<WriterJob> in_hand_;
  /// Used by the writer only: the first error, which all later writes get.
  std::optional<storage::Error> failed_;
  std::function<void(const std::string&)> idle_failure_;  ///< used by the writer only
  std::atomic<bool> waits_for_room_ = false;
  std::atomic<std::uint64_t> flushes_ = 0;  ///< of the writer
  FineHistogram flush_times_;
  std::function<Scrubbed()> scrubbed_;
  std::shared_ptr<storage::ObjectStore> bucket_;
  LanePool drafts_;
  std::optional<LanePool> fetches_;
  std::optional<LanePool> transfers_;
  std::jthread writer_;
  std::jthread reader_;
  std::jthread background_;
  std::jthread pack_reader_;
  std::jthread builder_;
};

}  // namespace weir::broker
