#include "storage/quarantine.hpp"

#include <fcntl.h>

#include <algorithm>
#include <filesystem>
#include <span>
#include <system_error>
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

/// Reads the files in the folder's generations that `why` names.
std::expected<void, Error> read_blamed_files(const std::string& folder, std::string_view why) {
  using Entries = std::filesystem::directory_iterator;
  std::error_code code;
  for (Entries generation(folder, code); !code && generation != Entries(); generation.increment(code)) {
    const std::string prefix = "/" + generation->path().filename().string() + "/";
    if (!prefix.starts_with("/gen-") || !why.contains(prefix)) { continue; }
    for (Entries file(generation->path(), code); !code && file != Entries(); file.increment(code)) {
      if (!why.contains(prefix + file->path().filename().string())) { continue; }
      if (auto read = read_from_disk(file->path()); !read) { return read; }
    }
    if (code) { break; }
  }
  if (code) { return failure_code(folder, "list the data folder", code); }
  return {};
}

}  // namespace

std::expected<bool, Error> has_passed(const std::string& folder, std::string_view why,
                                      std::chrono::milliseconds pause) {
  if (!is_failed_read(why)) { return false; }
  std::expected<void, Error> read;
  for (int count = 0; count < kRereadsMax; ++count) {
    std::this_thread::sleep_for(pause);
    read = read_blamed_files(folder, why);
    if (read) { return true; }
  }
  if (read.error().code == Errc::damaged) { return false; }
  return std::unexpected(std::move(read.error()));
}

std::expected<void, Error> verify_quarantined(const std::string& folder, const Damage& damage,
                                              const std::string& node_name) {
  if (auto read = read_blamed_files(folder, damage.why); !read) { return read; }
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
