// The storage threads of a simulated node: broker::Disk over a LogStore, with the delays of a disk and the effect of a
// crash on the write under way. Like broker::DiskThread, writes that wait during a flush share the next one, and
// nothing is written after the first error. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/core/ports/ports.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/memory_bucket.hpp"
#include "tests/sim/settings.hpp"
#include "tests/sim/sim_log_store.hpp"
#include "tests/sim/timeline.hpp"

namespace weir::sim {

/// Where a piece of work comes from, which tells what the core had heard from the bucket when it decided on it.
struct Cause {
  /// Transfers are numbered from 1. Other work has the number of the one whose result has led to it, or 0.
  std::uint64_t transfer = 0;
  /// When that transfer was ordered, the core had the results of all with a lower number than this.
  std::uint64_t answered_before = 0;
};

class SimDiskThread final : public broker::Disk {
 public:
  struct Hooks {
    /// Runs a task on the node's core strand, if the process still runs then.
    std::function<void(Timeline::Task)> post;
    /// Called when Raft hands a write to the disk.
    std::function<void(const broker::DiskWrite&)> given;
    /// Called when the image has changed.
    std::function<void()> durable;
    /// Called when a checkpoint was saved or has failed.
    std::function<void(const std::expected<void, storage::Error>&)> saved;
    /// Called when a piece of a snapshot was stored or refused.
    std::function<void(const std::expected<storage::PieceAnswer, storage::Error>&)> received;
    /// Called when ids were moved to runs, or that failed.
    std::function<void(const std::expected<storage::IdRuns, storage::Error>&)> moved_ids;
    /// Called when ids were looked up in runs, with the number found.
    std::function<void(std::size_t found)> asked_runs;
    /// Called after each step of work on packs. `had_room` is false if it could not write a pack for that reason.
    std::function<void(broker::Lane, bool had_room)> worked;
    /// See PackDisk::on_put.
    std::function<void(const MemoryPackFile* before, const storage::PackFilePtr& file)> put;
    std::function<std::uint64_t()> steady_us;
  };

  SimDiskThread(SimLogStore& store, SimDisk& image, Timeline& timeline, Dice dice, Mistake mistake, Hooks hooks);

  void write(broker::DiskWrite write, WriteDone done) override;
  void read(raft::Index first, raft::Index last, std::size_t bytes_max, ReadDone done) override;
  void save(storage::Checkpoint checkpoint, WriteDone done) override;
  [[nodiscard]] std::vector<raft::Index> checkpoints() const override { return store_.checkpoints(); }
  void checkpoint(raft::Index index, CheckpointDone done) override;
  [[nodiscard]] storage::IdRuns id_runs() const override { return store_.id_runs(); }
  void move_ids(raft::Index up_to, storage::IdsOf ids_of, IdRunsDone done) override;
  void find_ids(storage::IdRuns runs, std::vector<storage::IdKey> keys, PlacesDone done) override;
  void read_snapshot(std::uint64_t number, std::uint64_t offset, std::size_t bytes_max, SnapshotDone done) override;
  void begin_snapshot(std::vector<std::uint64_t> packs, Done<raft::Snapshot> done) override;
  void receive(raft::SnapshotPiece piece, PieceDone done) override;
  void drop_before(raft::Index index, WriteDone done) override;
  /// Those of the store, and one more for each roll() behind them.
  [[nodiscard]] std::vector<storage::LogFile> log_files() const override;
  [[nodiscard]] std::uint64_t log_bytes() const override;
  [[nodiscard]] raft::Index hollow_to() const override { return store_.hollow_to(); }
  [[nodiscard]] std::shared_ptr<storage::PackStore> packs() const override { return store_.packs(); }
  [[nodiscard]] std::shared_ptr<storage::ObjectStore> bucket() const override { return bucket_; }
  void work(broker::Lane lane, Step step, std::move_only_function<void()> done) override;
  [[nodiscard]] raft::Index snapshot_index() const override { return store_.snapshot_index(); }
  [[nodiscard]] raft::Index first_index() const override { return store_.first_index(); }
  void roll(WriteDone done) override;
  void erase_dropped(Done<bool> done) override;
  [[nodiscard]] storage::DiskSpace space(std::uint64_t bytes) const override {
    return timeline_.now_us() < full_until_us_ ? storage::DiskSpace::nearly_full : store_.space(bytes);
  }
  void create_cluster(std::string cluster_id, raft::Entry config, WriteDone done);

  /// Call before the node starts. Some processes then write packs with other bytes than the rest.
  void use_bucket(std::shared_ptr<MemoryBucket> bucket);
  /// The step that is being taken is one of a lane that may do so.
  [[nodiscard]] bool may_wait_for_bucket() const { return is_in_transfer_; }
  [[nodiscard]] bool has_transfers() const { return !transfers_.empty(); }
  /// The number of the latest transfer that was ordered.
  [[nodiscard]] std::uint64_t last_transfer() const { return last_transfer_; }
  /// Of the step that is being taken.
  [[nodiscard]] const Cause& cause() const { return stepping_; }
  /// Makes the disk so full for this time that packs are evicted early.
  void fill_mostly(std::uint64_t us) { filling_until_us_ = timeline_.now_us() + us; }

  /// Delays the end of the flush under way, or else of the next one, until `us` have passed.
  void stall(std::uint64_t us);
  /// Makes the disk full for this time: writes wait (FAULTS 42).
  void fill(std::uint64_t us) { full_until_us_ = std::max(full_until_us_, timeline_.now_us() + us); }
  /// Sets the usual duration of a flush.
  void slow_down(std::uint32_t flush_us) { usual_flush_us_ = flush_us; }
  /// Sets the minimum duration of reads.
  void slow_down_reads(std::uint64_t us) { read_us_ = us; }
  /// See SimDisk::fail_reads.
  void fail_reads() { image_.fail_reads(); }
  void heal_reads() { image_.heal_reads(); }
  /// Makes the next flush fail.
  void fail_next() { fail_next_ = true; }
  /// Runs `task` in the middle of the next flush.
  void when_flushing(Timeline::Task task) { when_flushing_ = std::move(task); }
  /// Runs `task` in the middle of the next of these: saving a checkpoint, receiving a piece of a snapshot, or
  /// installing one.
  void when_in_snapshot(Timeline::Task task) { when_in_snapshot_ = std::move(task); }
  /// One of these is under way.
  [[nodiscard]] bool is_in_snapshot() const;
  /// Runs `task` in the middle of the next step of building a pack, or of indexing packs.
  void when_building(Timeline::Task task) { when_building_ = std::move(task); }
  [[nodiscard]] bool is_building() { return !queue_of(broker::Lane::building).empty(); }
  /// Cancels all faults that have not happened yet.
  void calm_down();
  /// Returns how long the oldest write that is not durable has been waiting since the last result, by the node's clock.
  [[nodiscard]] std::uint64_t hangs_for_us() const;
  /// From the order of the last write to its result.
  [[nodiscard]] std::uint64_t last_write_us() const { return last_write_us_; }
  /// Ends the process: a prefix of the current flush becomes durable. Returns true if that was neither all nor nothing.
  bool crash();

 private:
  using Result = std::expected<void, storage::Error>;

  struct Founding {
    std::string cluster_id;
    raft::Entry config;
  };
  struct Piece {
    raft::SnapshotPiece piece;
    PieceDone done;
    std::expected<storage::PieceAnswer, storage::Error> answer;
  };
  struct Drop {
    raft::Index index;
  };
  struct Roll {};
  struct Erase {};
  struct LaneWork {
    Step step;
    std::move_only_function<void()> done;
    Cause cause = {};
  };
  struct Saving {
    storage::Checkpoint checkpoint;
    WriteDone done;
  };
  struct Job {
    std::variant<broker::DiskWrite, Founding, Drop, Roll, Erase, Piece> what;
    WriteDone done;
    std::uint64_t since_us = 0;
  };

  void give(Job job);
  void begin();
  void end();
  /// Whether the disk's size lets the flush end. Takes its events from the spare bytes if need be.
  [[nodiscard]] bool find_room();
  /// Drops and rolls overtake a write that waits for room.
  void give_back_space();
  void end_save();
  void order_transfer(broker::Lane lane, Step step, std::move_only_function<void()> done);
  [[nodiscard]] std::deque<LaneWork>& queue_of(broker::Lane lane) { return lanes_[std::to_underlying(lane) - 1U]; }
  [[nodiscard]] std::uint64_t step_us(broker::Lane lane);
  void begin_step(broker::Lane lane);
  void end_step(broker::Lane lane);
  [[nodiscard]] bool take_step(broker::Lane lane);
  void go_on_drafting(LaneWork work);
  void end_draft_step(std::list<LaneWork>::iterator draft);
  using Transfer = std::list<LaneWork>::iterator;
  [[nodiscard]] std::uint64_t transfer_us(broker::Lane lane);
  void begin_transfer(broker::Lane lane, Transfer transfer);
  void end_transfer(broker::Lane lane, Transfer transfer);
  [[nodiscard]] bool take_step(LaneWork& transfer);
  void post_after(std::uint64_t us, std::move_only_function<void()> done);
  template <class Value, class Work>
  void answer_later(Work work, Done<Value> done);
  [[nodiscard]] static bool is_write(const Job& job) { return std::holds_alternative<broker::DiskWrite>(job.what); }
  [[nodiscard]] static bool is_of_snapshot(const Job& job);
  [[nodiscard]] Result append(const std::deque<Job>& jobs);
  void receive(Piece& piece);
  [[nodiscard]] Result carry_out(std::deque<Job>& jobs);
  [[nodiscard]] std::uint64_t flush_us();
  [[nodiscard]] std::uint64_t bytes_of(raft::Index first, raft::Index end) const;
  [[nodiscard]] std::size_t step_count() const;
  void report(std::deque<Job> jobs, const Result& result);

  SimLogStore& store_;
  SimDisk& image_;
  Timeline& timeline_;
  Dice dice_;
  Mistake mistake_;
  Hooks hooks_;
  std::uint32_t usual_flush_us_;
  std::uint32_t usual_build_us_;
  std::array<std::deque<LaneWork>, 3> lanes_;  ///< the first of each is taking a step
  std::list<LaneWork> transfers_;              ///< of the lanes that may wait for the bucket; each is taking a step
  std::list<LaneWork> drafts_;                 ///< each is taking a step
  std::shared_ptr<MemoryBucket> bucket_;
  std::uint64_t last_transfer_ = 0;
  std::set<std::uint64_t> unanswered_;  ///< transfers whose result the core has yet to get
  Cause answering_;                     ///< of the transfer whose result the core is handling
  Cause stepping_;
  std::uint64_t spare_bytes_used_ = 0;
  bool is_in_transfer_ = false;
  bool compresses_otherwise_ = false;
  std::uint64_t filling_until_us_ = 0;
  std::set<raft::Index> file_ends_;  ///< the first entry after each roll()
  std::deque<Job> waiting_;
  std::deque<Job> flushing_;  ///< taken from waiting_, not durable yet
  std::uint64_t flush_ends_us_ = 0;
  std::uint64_t stalled_until_us_ = 0;
  std::uint64_t full_until_us_ = 0;
  std::uint64_t read_us_ = 0;
  std::uint64_t reported_us_ = 0;  ///< when the core last got the result of a write or a piece
  std::uint64_t last_write_us_ = 0;
  bool busy_ = false;
  bool fail_next_ = false;
  bool calm_ = false;  ///< no faults happen by themselves
  Timeline::Task when_flushing_;
  Timeline::Task when_in_snapshot_;
  Timeline::Task when_building_;
  std::optional<Saving> saving_;
  std::optional<storage::Error> failed_;
  std::shared_ptr<SimDiskThread*> self_;  ///< tasks on the timeline hold it weakly
};

}  // namespace weir::sim
