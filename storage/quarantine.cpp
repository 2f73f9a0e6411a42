#include "storage/quarantine.hpp"

#include <fcntl.h>

#include <algorithm>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include "storage/checkpoints/checkpoint_file.hpp"
#include "storage/file.hpp"
#include "storage/generation.hpp"
#include "storage/inspect.hpp"
#include "storage/lmdb_log_store.hpp"

namespace weir::storage {
namespace {

std::expected<void, Error> read_from_disk(const std::string& path) {
  const auto file = File::open(path, O_RDONLY);
  if (!file) { return std::unexpected(file.error()); }
  const auto size = file->size();
  if (!size) { return std::unexpected(size.error()); }
  file->forget_cached();
  std::vector<char> piece(File::kPieceBytes);
  for (std::uint64_t at = 0; at < *size; at += piece.size()) {
    const std::size_t bytes = std::min<std::uint64_t>(piece.size(), *size - at);
    if (auto read = file->read_at(at, std::span(piece).first(bytes)); !read) { return read; }
  }
  return {};
}

/// `file`: a generation_file(), which may be empty or missing.
std::expected<void, Error> read_blamed_file(const std::string& folder, const std::string& file) {
  const std::string path = folder + "/" + file;
  const auto is_there = file.empty() ? false : file_exists(path);
  if (!is_there) { return std::unexpected(is_there.error()); }
  return *is_there ? read_from_disk(path) : std::expected<void, Error>();
}

}  // namespace

std::expected<bool, Error> has_passed(const std::string& folder, const Error& error, std::chrono::milliseconds pause) {
  if (!error.is_failed_read) { return false; }
  std::expected<void, Error> read;
  for (int count = 0; count < kRereadsMax; ++count) {
    std::this_thread::sleep_for(pause);
    read = read_blamed_file(folder, generation_file(error.path));
    if (read) { return true; }
  }
  if (read.error().code == Errc::damaged) { return false; }
  return std::unexpected(std::move(read.error()));
}

std::expected<void, Error> verify_quarantined(const std::string& folder, const Damage& damage,
                                              const std::string& node_name) {
  if (auto read = read_blamed_file(folder, damage.file); !read) { return read; }
  const std::string generation = folder + "/" + damage.kept;
  const auto checkpoints = checkpoints_in(generation);
  if (!checkpoints) { return std::unexpected(checkpoints.error()); }
  for (const raft::Index index : *checkpoints) {
    const auto checkpoint = read_checkpoint(std::string(generation).append("/").append(checkpoint_file_name(index)));
    if (!checkpoint) { return std::unexpected(checkpoint.error()); }
  }
  // Its seals were removed when it was condemned, so this reads the whole log.
  const auto opened = open_generation(generation, node_name, {.segment_bytes = LmdbLogStore::kSegmentBytesMin});
  if (!opened) { return std::unexpected(opened.error()); }
  return {};
}

std::expected<bool, Error> take_back_quarantined(const std::string& folder) {
  auto opened = DataFolder::open(folder);
  if (!opened) { return std::unexpected(std::move(opened.error())); }
  if (!opened->damage() || !opened->damage()->is_refutable()) { return false; }
  const auto successor = identity_of_generation(*opened->generation());
  if (!successor) { return std::unexpected(successor.error()); }
  if (!successor->cluster_id.empty()) { return false; }
  if (auto taken = opened->take_back(); !taken) { return std::unexpected(std::move(taken.error())); }
  return true;
}

}  // namespace weir::storage
