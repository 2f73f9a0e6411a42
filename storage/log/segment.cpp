#include "storage/log/segment.hpp"

#include <fcntl.h>

#include <filesystem>
#include <iterator>
#include <utility>

#include "storage/file.hpp"

namespace weir::storage {

std::expected<void, Error> Segment::read_rolled(raft::Index from, ReadAhead read_ahead, const RowReader& reader) const {
  const auto opened = File::open(path(), O_RDONLY);
  if (!opened) { return file->open_failed(opened.error()); }
  if (read_ahead == ReadAhead::off) { static_cast<void>(posix_fadvise(opened->descriptor(), 0, 0, POSIX_FADV_RANDOM)); }
  const std::string first = segment_key(from);
  return read_rows(*opened, rolled_bytes, first,
                   [&](std::string_view key, const raft::Bytes& value) -> std::expected<bool, Error> {
                     if (key.size() != first.size()) { return in_file(path(), {Errc::damaged, "a key is no index"}); }
                     return reader(key, value);
                   });
}

raft::Index first_index_of(const std::shared_ptr<const Segment>& segment) {
  return segment->record.first_index;
}

std::vector<SegmentRecord> records_of(const Segments& segments) {
  std::vector<SegmentRecord> records;
  for (const auto& segment : segments) { records.push_back(segment->record); }
  return records;
}

std::vector<std::string> paths_of(const Segments& segments) {
  std::vector<std::string> paths;
  for (const auto& segment : segments) { paths.push_back(segment->path()); }
  return paths;
}

std::vector<RolledFile> rolled_files(const Segments& segments) {
  const std::string generation = std::filesystem::path(segments.back()->path()).parent_path().string();
  std::vector<RolledFile> files;
  for (auto segment = segments.begin(); std::next(segment) != segments.end(); ++segment) {
    files.push_back(
        {.generation = generation, .record = (*segment)->record, .end = first_index_of(*std::next(segment))});
  }
  return files;
}

std::vector<LogFile> log_files(const Segments& segments) {
  std::vector<LogFile> files;
  for (auto segment = segments.begin(); std::next(segment) != segments.end(); ++segment) {
    const raft::Index first = first_index_of(*segment);
    const raft::Index end = first_index_of(*std::next(segment));
    files.push_back({.first = first, .end = end, .bytes = (*segment)->used_bytes()});
  }
  return files;
}

std::uint64_t log_bytes(const Segments& segments) {
  std::uint64_t bytes = segments.back()->journal->record_bytes();
  for (const auto& segment : segments) { bytes += segment->used_bytes(); }
  return bytes;
}

raft::Index hollow_to(const Segments& segments) {
  raft::Index last;
  for (const auto& segment : segments) {
    if (segment->head.rewritten) { last = segment->head.rewritten->last_index; }
  }
  return last;
}

}  // namespace weir::storage
