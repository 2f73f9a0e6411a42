#include "storage/current_files.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "storage/log/segment_seal.hpp"

namespace weir::storage {

std::shared_ptr<SegmentFiles> CurrentFiles::segment_files() const {
  const std::scoped_lock lock(mutex_);
  return files_.segment_files;
}

std::shared_ptr<const Segments> CurrentFiles::segments() const {
  const std::scoped_lock lock(mutex_);
  return files_.segments;
}

std::shared_ptr<CheckpointFiles> CurrentFiles::checkpoints() const {
  const std::scoped_lock lock(mutex_);
  return files_.checkpoints;
}

std::shared_ptr<IdRunFiles> CurrentFiles::id_runs() const {
  const std::scoped_lock lock(mutex_);
  return files_.id_runs;
}

std::shared_ptr<PackFiles> CurrentFiles::packs() const {
  const std::scoped_lock lock(mutex_);
  return files_.packs;
}

std::uint64_t CurrentFiles::switches() const {
  const std::scoped_lock lock(mutex_);
  return switches_;
}

raft::Index CurrentFiles::first_index() const {
  return first_index_of(segments()->front());
}

raft::Index CurrentFiles::snapshot_index() const {
  return checkpoints()->sendable(first_index_of(segments()->back()));
}

void CurrentFiles::forget_checkpoints() const {
  const auto log = segments();
  for (const CheckpointRecord& record :
       checkpoints()->forget(first_index_of(log->front()), first_index_of(log->back()))) {
    record.file->remove_when_unused(segment_files());
  }
}

void CurrentFiles::replace(Segments segments, const Segments& dropped) {
  auto fresh = std::make_shared<const Segments>(std::move(segments));
  {
    const std::scoped_lock lock(mutex_);
    files_.segments.swap(fresh);
  }
  remove(dropped);
  size_reserve();
}

void CurrentFiles::size_reserve() const {
  std::uint64_t largest = 0;
  for (const LogFile& file : log_files(*segments())) { largest = std::max(largest, file.bytes); }
  segment_files()->set_largest_log_file(largest);
  if (const auto saved = checkpoints()->records(); !saved.empty()) {
    segment_files()->checkpoint_took(saved.back().file_bytes);
  }
}

void CurrentFiles::remove(const Segments& segments) const {
  const auto remover = segment_files();
  std::vector<std::string> seals;
  for (const auto& segment : segments) {
    segment->file->remove_when_unused(remover);
    seals.push_back(segment->path() + std::string(kSealSuffix));
  }
  remover->remove(std::move(seals));
}

GenerationFiles CurrentFiles::switch_to(GenerationFiles next) {
  {
    const std::scoped_lock lock(mutex_);
    ++switches_;
    std::swap(files_, next);
  }
  size_reserve();
  return next;
}

}  // namespace weir::storage
