#include "storage/log/segment_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <tuple>
#include <utility>

#include "raft/check.hpp"
#include "storage/file.hpp"
#include "storage/lmdb/env.hpp"
#include "storage/log/paced_shrink.hpp"
#include "storage/schema.hpp"
#include "storage/thread_start.hpp"

namespace weir::storage {
namespace {

/// The part of the reserve for a new log file with its first commits, and for the overhead of all uses. The rest is for
/// a checkpoint and a pack.
constexpr std::uint64_t kReserveBase = std::uint64_t{512} << 10U;
/// The weight at which the core ends a pack, unless segments are smaller.
constexpr std::uint64_t kFullPackBytes = std::uint64_t{64} << 20U;
/// What completes a received snapshot: state.mdb, and as much of a new segment as is allocated at once.
constexpr std::uint64_t installed_bytes(std::uint64_t segment_bytes) {
  return (std::uint64_t{2} << 20U) + std::min(segment_bytes, std::uint64_t{8} << 20U);
}
/// If the disk has room for fewer files than this besides the largest entry, it is also checked after each write.
constexpr std::uint64_t kFilesWatched = 8;
/// Rows take a little more disk space than their size: parts of pages, the path to them, and what a commit keeps.
constexpr std::uint64_t kCommitEdges = std::uint64_t{256} << 10U;
constexpr std::uint64_t kEdgesShare = 32;
/// The free space of a file system that does not tell. Sums with it do not wrap.
constexpr std::uint64_t kUnknownFreeBytes = std::uint64_t{1} << 62U;

std::uint64_t free_bytes_in(const std::string& folder) {
  const auto disk = file_system_size(folder);
  return disk ? std::min(disk->available, kUnknownFreeBytes) : kUnknownFreeBytes;
}

/// 0 if the file is missing.
std::uint64_t allocated_bytes_of(const std::string& path) {
  struct stat status{};
  return stat(path.c_str(), &status) == 0 ? static_cast<std::uint64_t>(status.st_blocks) * S_BLKSIZE : 0;
}

}  // namespace

SegmentFiles::SegmentFiles(Options options) : options_(std::move(options)), unused_bytes_(kUnknownFreeBytes) {
  look_at_disk();
}

// Requires the mutex, because checkpoints are not removed by the writing thread.
void SegmentFiles::start() {
  if (!thread_.joinable()) {
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
  }
}

void SegmentFiles::prepare() {
  {
    const std::scoped_lock lock(mutex_);
    if (ready_ || wanted_) { return; }
    wanted_ = true;
    start();
  }
  changed_.notify_all();
}

std::expected<Taken, Error> SegmentFiles::take(const std::string& path) {
  const std::scoped_lock lock(mutex_);
  if (!ready_) { return Taken::none_ready; }
  const std::string next = options_.folder + "/" + kNextName;
  if (std::rename(next.c_str(), path.c_str()) != 0) { return failure_errno(path, "put in place"); }
  ready_ = false;
  return Taken::prepared;
}

void SegmentFiles::remove(std::vector<std::string> paths) {
  if (paths.empty()) { return; }
  WEIR_CHECK(std::ranges::find(paths, options_.folder) == paths.end(), options_.folder);
  {
    const std::scoped_lock lock(mutex_);
    for (std::string& path : paths) { to_remove_.push_back(std::move(path)); }
    start();
  }
  changed_.notify_all();
}

void SegmentFiles::announce_removal() {
  const std::scoped_lock lock(mutex_);
  ++announced_;
}

void SegmentFiles::remove_announced(const std::string& path) {
  remove({path});
  const std::scoped_lock lock(mutex_);
  --announced_;
}

IdRuns SegmentFiles::closed_by(const std::weak_ptr<SegmentFiles>& files, IdRuns runs) {
  for (auto& run : runs) {
    const IdRun* const same = run.get();
    run = {same, [files, held = std::move(run)](const IdRun* /*same*/) mutable {
             const auto closer = files.lock();
             closer ? closer->close(std::move(held)) : held.reset();
           }};
  }
  return runs;
}

void SegmentFiles::close(std::shared_ptr<const IdRun> run) {
  {
    const std::scoped_lock lock(mutex_);
    to_close_.push_back(std::move(run));
    start();
  }
  changed_.notify_all();
}

bool SegmentFiles::has_removals() {
  const std::scoped_lock lock(mutex_);
  if (to_remove_.empty() && !not_removed_.empty()) {
    to_remove_.swap(not_removed_);
    changed_.notify_all();
  }
  return announced_ > 0 || removing_ || !to_remove_.empty();
}

void SegmentFiles::wait_until_idle() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return !wanted_ && !removing_ && to_remove_.empty() && to_close_.empty(); });
}

// --- room

SegmentFiles::ReserveUse::ReserveUse(std::shared_ptr<SegmentFiles> files) : files_(std::move(files)) {
  std::unique_lock lock(files_->mutex_);
  // A use that does not go on must not seem to because others come and go.
  if (files_->reserve_uses_ == 0) { files_->reserve_used_at_ = std::chrono::steady_clock::now(); }
  ++files_->reserve_uses_;
  ++files_->reserve_uses_begun_;
  if (!files_->reserve_spent_at_) { files_->reserve_spent_at_ = files_->reserve_used_at_; }
  files_->lacks_room_.store(true, std::memory_order_relaxed);
  files_->free_ballast(lock);
  const std::string replaced = std::exchange(files_->replaced_generation_, {});
  lock.unlock();
  // What is left goes with its last holder.
  std::error_code ignored;
  if (!replaced.empty()) { std::filesystem::remove_all(replaced, ignored); }
}

void SegmentFiles::free_ballast(std::unique_lock<std::mutex>& lock) {
  changed_.wait(lock, [this] { return !making_; });
  static_cast<void>(unlink((options_.folder + "/" + kReserveName).c_str()));
  if (std::exchange(ready_, false)) { static_cast<void>(unlink((options_.folder + "/" + kNextName).c_str())); }
}

SegmentFiles::ReserveUse::~ReserveUse() {
  {
    const std::scoped_lock lock(files_->mutex_);
    --files_->reserve_uses_;
    files_->wanted_ = true;
    files_->start();
  }
  files_->changed_.notify_all();
}

void SegmentFiles::ReserveUse::goes_on() {
  const std::scoped_lock lock(files_->mutex_);
  files_->reserve_used_at_ = std::chrono::steady_clock::now();
}

bool SegmentFiles::is_reserve_needed() {
  const std::scoped_lock lock(mutex_);
  if (!reserve_spent_at_) { return false; }
  const auto since = reserve_uses_ > 0 ? reserve_used_at_ : *reserve_spent_at_;
  return std::chrono::steady_clock::now() - since < options_.reserve_wait;
}

// Half of what is left may always be taken: a small pack can replace a large one.
bool SegmentFiles::may_take_pack(std::uint64_t bytes) {
  if (const std::scoped_lock lock(mutex_); !reserve_spent_at_) { return true; }
  const std::uint64_t left = free_bytes_in(options_.folder);
  return bytes <= left - std::min(left / 2, kCommitEdges + checkpoint_room());
}

bool SegmentFiles::has_room_to_install() {
  look_at_disk();
  return unused_bytes_.load(std::memory_order_relaxed) >= installed_bytes(options_.segment_bytes);
}

// The reserve and the next file exist while a snapshot arrives, and then give way to the files that complete it.
std::uint64_t SegmentFiles::snapshot_room_without(std::uint64_t data_bytes) {
  look_at_disk();
  const std::uint64_t all = data_bytes + unused_bytes_.load(std::memory_order_relaxed);
  const std::uint64_t segment = options_.segment_bytes;
  return all - std::min(all, std::max(reserve_bytes() + segment, installed_bytes(segment)));
}

void SegmentFiles::release_reserve() {
  std::unique_lock lock(mutex_);
  free_ballast(lock);
  wanted_ = false;
  changed_.notify_all();
}

void SegmentFiles::take_as_reserve(std::string replaced_generation) {
  WEIR_CHECK(replaced_generation != options_.folder, replaced_generation);
  const std::scoped_lock lock(mutex_);
  replaced_generation_ = std::move(replaced_generation);
}

// The result does not depend on whether the reserve and the next file exist at the moment.
DiskSpace SegmentFiles::space(std::uint64_t bytes) const {
  const std::uint64_t events = bytes == 0 ? 0 : bytes + kCommitEdges + (bytes / kEdgesShare);
  const std::uint64_t needed = reserve_bytes() + (2 * options_.segment_bytes) + events;
  const bool fits = unused_bytes_.load(std::memory_order_relaxed) >= needed;
  return fits && !lacks_room_.load(std::memory_order_relaxed) ? DiskSpace::enough : DiskSpace::nearly_full;
}

std::uint64_t SegmentFiles::spare_bytes() {
  look_at_disk();
  const std::uint64_t unused = unused_bytes_.load(std::memory_order_relaxed);
  return unused - std::min(unused, reserve_bytes());
}

bool SegmentFiles::is_filling_up() const {
  constexpr std::uint64_t kFreeShare = 5;
  const auto disk = file_system_size(options_.folder);
  return (disk && disk->available < disk->capacity / kFreeShare) || space(options_.segment_bytes) != DiskSpace::enough;
}

void SegmentFiles::took(std::uint64_t bytes) {
  const std::uint64_t before = unused_bytes_.load(std::memory_order_relaxed);
  unused_bytes_.store(before - std::min(bytes, before), std::memory_order_relaxed);
  const std::uint64_t watched = reserve_bytes() + (kFilesWatched * options_.segment_bytes) + kEntryDataBytesMax;
  if (before - std::min(bytes, before) > watched) { return; }
  look_at_disk();
  // The thread notices when there is room again.
  const std::scoped_lock lock(mutex_);
  start();
}

// The free space comes first: a file that is being made then counts twice for a moment, and refuses nobody.
void SegmentFiles::look_at_disk() {
  std::uint64_t unused = free_bytes_in(options_.folder);
  for (const char* name : {kReserveName, kNextName}) { unused += allocated_bytes_of(options_.folder + "/" + name); }
  unused_bytes_.store(unused, std::memory_order_relaxed);
}

// A pack ends with a whole entry, and a log file exceeds its size only by a large one.
std::uint64_t SegmentFiles::reserve_bytes() const {
  const std::uint64_t segment = options_.segment_bytes;
  const std::uint64_t large_entry = std::max(largest_log_file_.load(std::memory_order_relaxed), segment) - segment;
  const std::uint64_t full_pack = std::max(std::min(segment, kFullPackBytes), segment / 4) + large_entry;
  return kReserveBase + std::max(full_pack, largest_pack_.load(std::memory_order_relaxed)) +
         std::max(segment / 8, checkpoint_room());
}

std::uint64_t SegmentFiles::checkpoint_room() const {
  const std::uint64_t checkpoint = checkpoint_bytes_.load(std::memory_order_relaxed);
  return checkpoint + checkpoint / 2;
}

// --- the thread

void SegmentFiles::run(const std::stop_token& stop) {
  begin_thread("weir-segments");
  std::unique_lock lock(mutex_);
  const auto can_remove = [this] { return !to_remove_.empty() || !to_close_.empty(); };
  const auto has_work = [&] { return can_remove() || should_make_file(); };
  while (!stop.stop_requested()) {
    // The disk is looked at even without work. A removed file frees its space only when its last reader closes it, and
    // others use the disk too. While events are refused, no write would look.
    changed_.wait_for(lock, stop, options_.retry, has_work);
    if (stop.stop_requested()) { return; }
    if (can_remove()) {
      remove_files(lock, stop);
    } else if (has_work() && !make_files(lock)) {
      changed_.wait_for(lock, stop, options_.retry, can_remove);
    }
    look_at_disk();
  }
}

void SegmentFiles::remove_files(std::unique_lock<std::mutex>& lock, const std::stop_token& stop) {
  std::vector<std::string> paths = std::exchange(to_remove_, {});
  IdRuns runs = std::exchange(to_close_, {});
  removing_ = true;
  lock.unlock();
  runs.clear();
  std::erase_if(paths, [&](const std::string& path) { return remove_path(path, stop); });
  lock.lock();
  // The next start removes these too, as nothing refers to them.
  not_removed_.insert(not_removed_.end(), paths.begin(), paths.end());
  removing_ = false;
  changed_.notify_all();
}

bool SegmentFiles::remove_path(const std::string& path, const std::stop_token& stop) {
  std::optional<File> large;
  if (allocated_bytes_of(path) > 2 * kShrinkStepBytes) {
    if (auto file = File::open(path, O_WRONLY | O_NOFOLLOW)) { large.emplace(*std::move(file)); }
  }
  std::error_code code;
  std::filesystem::remove_all(path, code);
  if (large && !code) {
    shrink_unlinked(*large, std::filesystem::path(path).parent_path().string(),
                    [&](std::chrono::steady_clock::duration took) { return pause_removal(took, stop); });
  }
  return !code;
}

// The next file does not wait for a removal: the log may need it sooner.
bool SegmentFiles::pause_removal(std::chrono::steady_clock::duration took, const std::stop_token& stop) {
  look_at_disk();
  if (is_filling_up()) { return false; }
  std::unique_lock lock(mutex_);
  const auto is_file_wanted = [this] { return should_make_file(); };
  if (changed_.wait_for(lock, stop, took, is_file_wanted) && !stop.stop_requested()) { return make_files(lock); }
  return !stop.stop_requested();
}

bool SegmentFiles::make_files(std::unique_lock<std::mutex>& lock) {
  const bool is_ready = ready_;
  const std::uint64_t uses_begun = reserve_uses_begun_;
  making_ = true;
  lock.unlock();
  Done made = fill_reserve();
  const bool is_filled = made.has_value();
  if (made && !is_ready) {
    made = make_next();
    if (!made) { static_cast<void>(unlink((options_.folder + "/" + kNextName).c_str())); }
  }
  lock.lock();
  making_ = false;
  if (!is_ready) { ready_ = made.has_value(); }
  // If somebody began to use the reserve meanwhile, it is gone again.
  const bool is_untouched = reserve_uses_begun_ == uses_begun;
  if (is_filled && is_untouched) { reserve_spent_at_.reset(); }
  const bool done = made && is_untouched;
  wanted_ = !done;
  // Another error says nothing about room. If it lasts, the write that needs the file reports it.
  lacks_room_.store(made ? !is_untouched : made.error().code == Errc::disk_full, std::memory_order_relaxed);
  changed_.notify_all();
  return done;
}

SegmentFiles::Done SegmentFiles::fill_reserve() const {
  const std::string path = options_.folder + "/" + kReserveName;
  const auto file = File::open(path, O_RDWR | O_CREAT, "reserve disk space");
  if (!file) { return std::unexpected(file.error()); }
  const auto before = file->size();
  if (!before) { return std::unexpected(before.error()); }
  const std::uint64_t bytes = reserve_bytes();
  // If the file system cannot allocate space ahead, there is no reserve.
  if (fallocate(file->descriptor(), 0, 0, static_cast<off_t>(bytes)) == 0 || errno == EOPNOTSUPP) {
    if (*before > bytes) { std::ignore = ftruncate(file->descriptor(), static_cast<off_t>(bytes)); }
    return {};
  }
  auto failed = failure_errno(path, "reserve disk space");
  std::ignore = ftruncate(file->descriptor(), static_cast<off_t>(*before));
  return failed;
}

SegmentFiles::Done SegmentFiles::make_next() const {
  const std::string path = options_.folder + "/" + kNextName;
  static_cast<void>(unlink(path.c_str()));
  auto env = Env::open({.path = path, .map_bytes = options_.segment_bytes, .readers_max = 1});
  if (!env) { return std::unexpected(std::move(env.error())); }
  if (auto room = env->reserve(options_.segment_bytes - env->bytes_with(0)); !room) { return room; }
  return env->sync();
}

}  // namespace weir::storage
