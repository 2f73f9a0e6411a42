#include "storage/found_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cstdint>
#include <filesystem>
#include <system_error>
#include <utility>

#include "storage/file.hpp"
#include "storage/folder.hpp"

namespace weir::storage {
namespace {

enum class Suspects : std::uint8_t {
  /// Only LMDB's files change under their final names. A node flushes all others before it names them.
  lmdb_files = 1,
  /// Somebody else has written files here, and may not have flushed them.
  all_files = 2,
};

/// The flush comes first, because eviction skips dirty pages. Eviction then drops those whose flush had failed.
std::expected<void, Error> flush_and_evict(const std::string& path) {
  auto file = File::open(path, O_RDONLY);
  if (!file) { return std::unexpected(std::move(file.error())); }
  if (auto synced = file->sync(); !synced) { return synced; }
  file->forget_cached();
  return {};
}

std::expected<void, Error> flush_files_and_names(const std::string& folder, Suspects suspects) {
  std::error_code code;
  for (std::filesystem::directory_iterator it(folder, code), end; !code && it != end; it.increment(code)) {
    const bool is_suspect = suspects == Suspects::all_files || it->path().extension() == ".mdb";
    std::error_code dead_link;  // to one of LMDB's lock files
    if (!is_suspect || !it->is_regular_file(dead_link)) { continue; }
    // A file that this user may not read is not the node's, or whoever needs it reports that.
    if (auto flushed = flush_and_evict(it->path()); !flushed && flushed.error().code != Errc::setup) { return flushed; }
  }
  if (code) { return failure_code(folder, "list the folder", code); }
  return sync_folder(folder);
}

}  // namespace

std::string clean_stop_mark(const std::string& generation) {
  struct stat status{};
  if (stat(generation.c_str(), &status) != 0) { return {}; }
  return "stopped " + std::to_string(status.st_ctim.tv_sec) + " " + std::to_string(status.st_ctim.tv_nsec);
}

std::expected<void, Error> flush_name_of(const std::string& folder) {
  const std::string parent = folder + "/..";
  struct stat own{};
  struct stat above{};
  if (stat(folder.c_str(), &own) != 0 || stat(parent.c_str(), &above) != 0) {
    return failure_errno(folder, "look at the data folder");
  }
  // The name of a mount point holds none of the data, and its file system may be one that cannot flush.
  if (own.st_dev != above.st_dev) { return {}; }
  // A parent that this user may not read cannot be flushed.
  auto synced = sync_folder(parent);
  return !synced && synced.error().code == Errc::setup ? std::expected<void, Error>() : synced;
}

std::expected<void, Error> flush_found_files(const std::string& folder, const std::string& generation,
                                             std::string_view last_holder) {
  if (!last_holder.empty() && last_holder == clean_stop_mark(generation)) { return {}; }
  const bool is_process_id = !last_holder.empty() && last_holder.find_first_not_of("0123456789") == std::string::npos;
  const Suspects suspects = is_process_id ? Suspects::lmdb_files : Suspects::all_files;
  // From the inside out, so that no name is durable before what it leads to.
  if (auto flushed = flush_files_and_names(generation, suspects); !flushed) { return flushed; }
  if (auto flushed = flush_files_and_names(folder, suspects); !flushed) { return flushed; }
  return flush_name_of(folder);
}

}  // namespace weir::storage
