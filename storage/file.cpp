#include "storage/file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "storage/flush_watch.hpp"
#include "values/flush.hpp"

namespace weir::storage {
namespace {

constexpr mode_t kFileMode = 0600;

/// EROFS is `io`: file systems turn read-only when their disk fails.
Errc errc_of(int code) {
  switch (code) {
    case EACCES:
    case EPERM:
    case ENOENT:
    case ENOTDIR:
    case ENAMETOOLONG:
    case ELOOP:
    case EISDIR:
      return Errc::setup;
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
      return Errc::disk_full;
    default:
      return Errc::io;
  }
}

/// Whether to repeat a read or a write that has failed. A file system may take O_DIRECT and yet refuse the transfer, as
/// overlayfs does, or need a larger alignment. Nothing was transferred then, and the page cache takes over.
bool may_repeat_transfer(int descriptor) {
  if (errno != EINVAL) { return errno == EINTR; }
  const int flags = fcntl(descriptor, F_GETFL);
  const bool was_direct = flags >= 0 && (flags & O_DIRECT) != 0 && go_through(Through::page_cache, descriptor);
  errno = EINVAL;
  return was_direct;
}

}  // namespace

std::unexpected<Error> failure_errno(const std::string& path, const char* action) {
  return failure_code(path, action, {errno, std::generic_category()});
}

std::unexpected<Error> failure_code(const std::string& path, const char* action, std::error_code code) {
  return in_file(path, {errc_of(code.value()), path + ": cannot " + action + ": " + code.message()});
}

std::expected<void, Error> flush_result(const std::string& path, int code) {
  auto flushed = values::flush_result(path, code);
  if (!flushed) { return std::unexpected(Error{Errc::io, std::move(flushed.error())}); }
  if (const auto& watch = after_own_flush()) { watch(); }
  return {};
}

std::expected<bool, Error> file_exists(const std::string& path) {
  if (access(path.c_str(), F_OK) == 0) { return true; }
  if (errno == ENOENT) { return false; }
  return failure_errno(path, "look at it");
}

std::optional<FileSystemSize> file_system_size(const std::string& path) {
  std::error_code code;
  const std::filesystem::space_info disk = std::filesystem::space(path, code);
  if (code || disk.capacity == 0) { return std::nullopt; }
  return FileSystemSize{.capacity = disk.capacity, .available = disk.available};
}

std::unexpected<Error> in_file(const std::string& path, Error error, std::string_view way_out) {
  if (!error.text.starts_with(path)) { error.text = path + ": " + error.text; }
  if (error.code == Errc::damaged && !error.is_failed_read) { error.text += way_out; }
  if (error.path.empty()) { error.path = path; }
  return std::unexpected(std::move(error));
}

std::expected<File, Error> File::open(const std::string& path, int flags, const char* action) {
  const int descriptor = ::open(path.c_str(), flags | O_CLOEXEC, kFileMode);
  if (descriptor < 0) { return failure_errno(path, action); }
  return File(path, descriptor);
}

File::~File() {
  if (descriptor_ >= 0) { ::close(descriptor_); }
}

bool File::is_in_place() const {
  struct stat own{};
  struct stat there{};
  return fstat(descriptor_, &own) == 0 && stat(path_.c_str(), &there) == 0 && own.st_dev == there.st_dev &&
         own.st_ino == there.st_ino;
}

std::expected<std::uint64_t, Error> File::size() const {
  struct stat status{};
  if (fstat(descriptor_, &status) != 0) { return failure_errno(path_, "read its size"); }
  return static_cast<std::uint64_t>(status.st_size);
}

bool go_through(Through way, int descriptor) {
  const int flags = fcntl(descriptor, F_GETFL);
  return flags >= 0 && fcntl(descriptor, F_SETFL, way == Through::disk ? flags | O_DIRECT : flags & ~O_DIRECT) == 0;
}

std::expected<void, Error> read_at(int descriptor, const std::string& path, std::uint64_t offset, std::span<char> out) {
  while (!out.empty()) {
    const ssize_t count = pread(descriptor, out.data(), out.size(), static_cast<off_t>(offset));
    if (count < 0 && may_repeat_transfer(descriptor)) { continue; }
    // Some file systems report a wrong checksum of their own with other codes.
    if (count < 0 && (errno == EIO || errno == EUCLEAN || errno == EBADMSG)) {
      return std::unexpected(
          Error{.code = Errc::damaged, .text = path + ": " + kUnreadableText, .path = path, .is_failed_read = true});
    }
    if (count < 0) { return failure_errno(path, "read"); }
    if (count == 0) { return in_file(path, {Errc::damaged, path + ": is cut off"}); }
    out = out.subspan(static_cast<std::size_t>(count));
    offset += static_cast<std::uint64_t>(count);
  }
  return {};
}

std::expected<void, Error> File::read_at(std::uint64_t offset, std::span<char> out) const {
  return storage::read_at(descriptor_, path_, offset, out);
}

std::expected<void, Error> write_at(int descriptor, const std::string& path, std::uint64_t offset,
                                    std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = pwrite(descriptor, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (count < 0 && may_repeat_transfer(descriptor)) { continue; }
    if (count < 0) { return failure_errno(path, "write"); }
    if (count == 0) { return std::unexpected(Error{Errc::disk_full, path + ": no room to write it"}); }
    bytes.remove_prefix(static_cast<std::size_t>(count));
    offset += static_cast<std::uint64_t>(count);
  }
  return {};
}

std::expected<void, Error> File::write_at(std::uint64_t offset, std::string_view bytes) {
  return storage::write_at(descriptor_, path_, offset, bytes);
}

std::expected<void, Error> File::write_in_pieces(std::uint64_t offset, std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); at += kPieceBytes) {
    const std::string_view piece = bytes.substr(at, kPieceBytes);
    if (auto written = write_at(offset + at, piece); !written) { return written; }
    if (piece.size() < kPieceBytes) { return {}; }
    if (auto synced = sync(); !synced) { return synced; }
  }
  return {};
}

std::expected<void, Error> File::sync() {
  return flush_result(path_, fsync(descriptor_) == 0 ? 0 : errno);
}

void File::forget_cached() const {
  static_cast<void>(posix_fadvise(descriptor_, 0, 0, POSIX_FADV_DONTNEED));
}

}  // namespace weir::storage
