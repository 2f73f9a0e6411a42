#include "storage/scrub.hpp"

#include <fcntl.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "storage/checkpoints/checkpoint_file.hpp"
#include "storage/file.hpp"
#include "storage/log/log_recovery.hpp"
#include "storage/log/segment_seal.hpp"
#include "storage/thread_start.hpp"

namespace weir::storage {
namespace {

// Drops unmapped pages of the file from the cache, so that the scrub reads what the disk has.
void forget_cached(const std::string& path) {
  const auto file = File::open(path, O_RDONLY);
  if (file) { file->forget_cached(); }
}

// `files` are in the order of the log.
std::vector<RolledFile>::const_iterator place_of(const std::vector<RolledFile>& files, const RolledFile& file) {
  return std::ranges::lower_bound(files, file.record.first_index, {},
                                  [](const RolledFile& each) { return each.record.first_index; });
}

bool has_file(const std::vector<RolledFile>& files, const RolledFile& file) {
  const auto place = place_of(files, file);
  return place != files.end() && *place == file;
}

}  // namespace

/// Limits reading to so many bytes per second, counted from construction.
class Scrub::Pace {
 public:
  Pace(Scrub& scrub, const std::stop_token& stop, std::uint64_t bytes_per_s)
      : scrub_(scrub), stop_(stop), bytes_per_s_(bytes_per_s) {}

  /// An error means that the thread was told to stop.
  Done read(std::size_t bytes) {
    scrub_.bytes_.fetch_add(bytes, std::memory_order_relaxed);
    done_ += bytes;
    const auto due = bytes_per_s_ == 0 ? begun_ : begun_ + std::chrono::microseconds(done_ * 1'000'000 / bytes_per_s_);
    if (scrub_.wait(stop_, due)) { return {}; }
    return std::unexpected(Error{Errc::io, "told to stop"});
  }

 private:
  Scrub& scrub_;
  const std::stop_token& stop_;
  const std::uint64_t bytes_per_s_;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  std::uint64_t done_ = 0;
};

Scrub::Scrub(const LmdbLogStore& store, Options options, Hooks hooks)
    : store_(store),
      options_(options),
      hooks_(std::move(hooks)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

bool Scrub::wait(const std::stop_token& stop, std::chrono::steady_clock::time_point until) {
  std::unique_lock lock(mutex_);
  stopped_.wait_until(lock, stop, until, [] { return false; });
  return !stop.stop_requested();
}

void Scrub::run(const std::stop_token& stop) {
  begin_background_thread("weir-scrub");
  auto next_pass = std::chrono::steady_clock::now();
  while (wait(stop, std::chrono::steady_clock::now() + options_.poll)) {
    do_urgent_work(stop);
    if (options_.bytes_per_s == 0 || std::chrono::steady_clock::now() < next_pass) { continue; }
    pass(stop);
    next_pass = std::chrono::steady_clock::now() + options_.pause;
  }
}

void Scrub::tell(const std::string& name, const Done& looked) {
  if (looked) { return; }
  if (looked.error().code != Errc::damaged) {
    hooks_.skipped(looked.error());
  } else if (damaged_.insert(name).second) {
    hooks_.damaged(looked.error());
  }
}

void Scrub::seal_new_files(const std::stop_token& stop) {
  const std::vector<RolledFile> files = store_.rolled_files();
  std::erase_if(known_, [&](const RolledFile& file) { return !has_file(files, file); });
  for (const RolledFile& file : files) {
    if (has_file(known_, file)) { continue; }
    if (!read_seal(file.generation, file.record, file.end)) {
      Pace pace(*this, stop, options_.seal_bytes_per_s);
      const Done looked = look_at(file, pace);
      if (stop.stop_requested()) { return; }
      // If the file cannot be read now (no descriptor is left, for example), the next call tries again.
      if (!looked && looked.error().code != Errc::damaged) { continue; }
      tell(segment_file_name(file.record), looked);
    }
    known_.insert(place_of(known_, file), file);
  }
}

void Scrub::do_urgent_work(const std::stop_token& stop) {
  seal_new_files(stop);
  look_at_suspects(stop);
}

void Scrub::pass(const std::stop_token& stop) {
  Pace pace(*this, stop, options_.bytes_per_s);
  for (const RolledFile& file : store_.rolled_files()) {
    forget_cached(file.generation + "/" + segment_file_name(file.record));
    const Done looked = look_at(file, pace);
    if (stop.stop_requested()) { return; }
    tell(segment_file_name(file.record), looked);
    do_urgent_work(stop);
  }
  look_at_packs(stop, pace);
  look_at_derived(stop, pace);
  if (stop.stop_requested()) { return; }
  hooks_.passed();
  passes_.fetch_add(1, std::memory_order_relaxed);
}

Scrub::Done Scrub::look_at(const RolledFile& file, Pace& pace) {
  const std::string path = file.generation + "/" + segment_file_name(file.record);
  const auto seal =
      verify_segment(path, file.record, file.end, [&pace](std::size_t bytes) { return pace.read(bytes); });
  // If the file was dropped or truncated while it was read, the result means nothing.
  if (!is_still_there(file)) { return {}; }
  if (!seal) { return std::unexpected(seal.error()); }
  const auto known = read_seal(file.generation, file.record, file.end);
  if (known && *known == *seal) { return {}; }
  if (known) { return in_file(path, {Errc::damaged, "is not the file that was sealed"}); }
  // Without a seal, the next start is only slower.
  [[maybe_unused]] const auto written = write_seal(file.generation, file.record, *seal);
  return {};
}

Scrub::Done Scrub::look_at_checkpoint(raft::Index index, Pace& pace) {
  const auto checkpoint = store_.checkpoint(index);
  if (!checkpoint && !std::ranges::binary_search(store_.checkpoints(), index)) { return {}; }
  if (!checkpoint) { return std::unexpected(checkpoint.error()); }
  std::size_t bytes = checkpoint->state.size();
  for (const raft::Bytes& part : checkpoint->delta) { bytes += part.size(); }
  return pace.read(bytes);
}

// Only one pack is held at a time, so that the others can be erased.
void Scrub::look_at_packs(const std::stop_token& stop, Pace& pace) {
  std::vector<std::uint64_t> numbers;
  for (const DiskPackPtr& pack : store_.pack_files()->disk_packs()) { numbers.push_back(pack->number()); }
  for (const std::uint64_t number : numbers) {
    look_at_pack(number, stop, pace);
    if (stop.stop_requested()) { return; }
    do_urgent_work(stop);
  }
}

void Scrub::look_at_suspects(const std::stop_token& stop) {
  Pace pace(*this, stop, options_.seal_bytes_per_s);
  for (const std::uint64_t number : store_.pack_files()->take_suspects()) { look_at_pack(number, stop, pace); }
}

void Scrub::look_at_pack(std::uint64_t number, const std::stop_token& stop, Pace& pace) {
  const DiskPackPtr pack = store_.pack_files()->disk_pack(number);
  if (!pack) { return; }
  const auto is_in_use = [&] { return store_.pack_files()->disk_pack(number) == pack; };
  const Done looked = pack->verify(DiskPack::Depth::checksums, [&](std::size_t bytes) {
    return is_in_use() ? pace.read(bytes) : Done(std::unexpect, Error{Errc::gone, ""});
  });
  if (looked || stop.stop_requested() || !is_in_use()) { return; }
  if (looked.error().code == Errc::damaged) {
    hooks_.pack_damaged(number, looked.error());
  } else {
    hooks_.skipped(looked.error());
  }
}

void Scrub::look_at_derived(const std::stop_token& stop, Pace& pace) {
  for (const raft::Index index : store_.checkpoints()) {
    const Done looked = look_at_checkpoint(index, pace);
    if (stop.stop_requested()) { return; }
    tell(checkpoint_file_name(index), looked);
  }
  // A damaged run does not make the node damaged, because the node makes it again (IdRun::is_damaged).
  IdRuns runs = store_.id_runs();
  std::ranges::copy(store_.pack_files()->runs(), std::back_inserter(runs));
  for (const auto& run : runs) {
    const Done looked = run->verify([&pace](std::size_t bytes) { return pace.read(bytes); });
    if (stop.stop_requested()) { return; }
    if (!run->is_damaged()) { tell("ids to " + std::to_string(run->last_index().value), looked); }
  }
}

bool Scrub::is_still_there(const RolledFile& file) const {
  return has_file(store_.rolled_files(), file);
}

}  // namespace weir::storage
