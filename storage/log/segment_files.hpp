// Prepares the next segment's file, keeps a reserve of disk space for operations that free space, and removes files
// that are no longer needed. It does so on a thread of its own: lack of space is found before it matters, a large
// file is freed in small steps, and no append waits for either.
//
// Thread rule: the store's writing thread calls prepare() and take(); everything else may be called from any thread.
// Uses a mutex, of which weir has few: docs/design/log.md#locks.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "storage/error.hpp"
#include "storage/ids/id_run.hpp"
#include "storage/log_store.hpp"

namespace weir::storage {

enum class Taken : std::uint8_t { prepared = 1, none_ready = 2 };

class SegmentFiles {
 public:
  struct Options {
    std::string folder;
    std::uint64_t segment_bytes = 0;  ///< the disk still has room for a segment of this size once a file is ready
    /// How long to wait before trying again after a failure, and how often the disk's free space is looked at.
    std::chrono::milliseconds retry{1000};
    /// For how long events wait for an operation that uses the reserve and does not go on. Its longest step, which
    /// reads a pack back, takes less.
    std::chrono::milliseconds reserve_wait{30'000};
  };
  static constexpr const char* kNextName = "next.mdb";
  /// Builds that do not know the reserve remove a file with such a name when they open the folder.
  static constexpr const char* kReserveName = "reserve.seal.new";

  explicit SegmentFiles(Options options);
  SegmentFiles(const SegmentFiles&) = delete;
  SegmentFiles& operator=(const SegmentFiles&) = delete;
  /// Stops at once. The next start cleans up what is unfinished.
  ~SegmentFiles() = default;

  /// Asks for the next file, unless it exists or has been asked for.
  void prepare();
  /// Moves the prepared file to `path`, if it is ready. Durable with the folder's next sync.
  [[nodiscard]] std::expected<Taken, Error> take(const std::string& path);
  /// Removes files, and folders with everything in them.
  void remove(std::vector<std::string> paths);
  /// A file is dropped, but somebody still holds it. remove_announced() follows when they let go (SharedFile).
  void announce_removal();
  void remove_announced(const std::string& path);
  /// The same runs, but it is this thread that lets go of them in the end. A run keeps its file open, and whoever
  /// closes a removed file waits until the file system has freed it.
  [[nodiscard]] static IdRuns closed_by(const std::weak_ptr<SegmentFiles>& files, IdRuns runs);
  /// Whether a removal is announced, waiting or in flight. Those that have failed are tried again.
  [[nodiscard]] bool has_removals();

  /// While one of these lives, the reserve and the next file are free space for an operation that found no other.
  /// Nothing is prepared meanwhile, as that would take the space: the constructor waits for a preparation that is under
  /// way. Afterwards both are made again as soon as there is room.
  class ReserveUse {
   public:
    explicit ReserveUse(std::shared_ptr<SegmentFiles> files);
    ReserveUse(const ReserveUse&) = delete;
    ReserveUse& operator=(const ReserveUse&) = delete;
    ~ReserveUse();

    /// The operation takes its next step, so events go on waiting for it.
    void goes_on();

   private:
    std::shared_ptr<SegmentFiles> files_;
  };
  /// Whether events must leave the disk's free space to operations that free space: while one uses the reserve, and
  /// until the reserve is refilled, as it takes several. Otherwise one would fail, and the disk could stay full for
  /// ever. Either lasts at most Options::reserve_wait, unless the operation goes on: it may itself wait for something
  /// that is written after those events.
  [[nodiscard]] bool is_reserve_needed();
  /// Whether a pack of this size leaves the part of the reserve that a checkpoint and a new log file need. Only these
  /// free what the pack replaces.
  [[nodiscard]] bool may_take_pack(std::uint64_t bytes);

  // --- The reserve has room for another checkpoint, and for rewriting the largest pack or entry.
  void checkpoint_took(std::uint64_t bytes) { checkpoint_bytes_.store(bytes, std::memory_order_relaxed); }
  void set_largest_pack(std::uint64_t bytes) { largest_pack_.store(bytes, std::memory_order_relaxed); }
  void set_largest_log_file(std::uint64_t bytes) { largest_log_file_.store(bytes, std::memory_order_relaxed); }

  // --- snapshots
  /// Whether the files that complete a received snapshot fit once release_reserve() was called. Asks the file system.
  [[nodiscard]] bool has_room_to_install();
  /// See LogStore::snapshot_room_without.
  [[nodiscard]] std::uint64_t snapshot_room_without(std::uint64_t data_bytes);
  /// Frees the reserve and the next file of a generation that is being replaced.
  void release_reserve();
  /// A snapshot has replaced that generation. The next use of the reserve removes it, whoever still holds its packs.
  void take_as_reserve(std::string replaced_generation);

  /// Whether `bytes` of new events may be accepted. Afterwards the disk must still hold the reserve and two segments:
  /// the next file, and one for events that are under way and for the packs that replace a file. Also nearly_full while
  /// the next file or the reserve cannot be made.
  [[nodiscard]] DiskSpace space(std::uint64_t bytes) const;
  /// See LogStore::spare_bytes.
  [[nodiscard]] std::uint64_t spare_bytes();
  /// See LogStore::is_filling_up.
  [[nodiscard]] bool is_filling_up() const;
  /// Reports that the log has taken `bytes` of disk space.
  void took(std::uint64_t bytes);

  /// Returns when no work is left. For tests and benchmarks.
  void wait_until_idle();

 private:
  using Done = std::expected<void, Error>;
  void start();
  void run(const std::stop_token& stop);
  void close(std::shared_ptr<const IdRun> run);
  void remove_files(std::unique_lock<std::mutex>& lock, const std::stop_token& stop);
  /// Removes a file or a folder. False: it is still there.
  [[nodiscard]] bool remove_path(const std::string& path, const std::stop_token& stop);
  /// Leaves the disk to others for as long as a step of a removal took. False: the space is needed now.
  [[nodiscard]] bool pause_removal(std::chrono::steady_clock::duration took, const std::stop_token& stop);
  [[nodiscard]] bool should_make_file() const { return wanted_ && reserve_uses_ == 0; }
  /// False: there was not enough room.
  bool make_files(std::unique_lock<std::mutex>& lock);
  /// Removes the reserve and the next file, once neither is being made.
  void free_ballast(std::unique_lock<std::mutex>& lock);
  [[nodiscard]] Done fill_reserve() const;
  [[nodiscard]] Done make_next() const;
  [[nodiscard]] std::uint64_t reserve_bytes() const;
  [[nodiscard]] std::uint64_t checkpoint_room() const;
  void look_at_disk();

  const Options options_;
  std::atomic<bool> lacks_room_{false};  ///< for the next file or for the reserve
  /// The free space, and what the reserve and the next file take.
  std::atomic<std::uint64_t> unused_bytes_;
  std::atomic<std::uint64_t> checkpoint_bytes_{0};
  std::atomic<std::uint64_t> largest_pack_{0};
  std::atomic<std::uint64_t> largest_log_file_{0};

  std::mutex mutex_;  // protects everything below except the thread
  std::condition_variable_any changed_;
  bool wanted_ = false;  ///< the next file, the reserve, or both
  bool ready_ = false;
  bool removing_ = false;
  bool making_ = false;                   ///< the next file or the reserve; this may take space that it then gives up
  int reserve_uses_ = 0;                  ///< how many are active
  std::uint64_t reserve_uses_begun_ = 0;  ///< how many there have ever been
  std::chrono::steady_clock::time_point reserve_used_at_;  ///< when the first began, or one went on
  /// When the reserve was given up; empty once it is refilled.
  std::optional<std::chrono::steady_clock::time_point> reserve_spent_at_;
  std::string replaced_generation_;  ///< empty = none
  std::vector<std::string> to_remove_;
  std::vector<std::string> not_removed_;
  IdRuns to_close_;
  std::size_t announced_ = 0;  ///< removals

  std::jthread thread_;  // started by the first job, or when the disk has little room
};

}  // namespace weir::storage
