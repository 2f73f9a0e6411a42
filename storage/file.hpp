// A plain file that closes itself and reports failures as errors of this folder. Thread rule: read_at may be called
// from any thread at the same time; everything else from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "storage/error.hpp"

namespace weir::storage {

class File {
 public:
  /// `flags` as for open(2); a new file has mode 0600. `action` names what failed, for the error's text.
  [[nodiscard]] static std::expected<File, Error> open(const std::string& path, int flags, const char* action = "open");
  File(File&& other) noexcept : path_(std::move(other.path_)), descriptor_(std::exchange(other.descriptor_, -1)) {}
  File& operator=(File&&) = delete;
  ~File();

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] int descriptor() const { return descriptor_; }
  /// From now on the caller must close the descriptor.
  [[nodiscard]] int release() { return std::exchange(descriptor_, -1); }

  /// False: the file was removed or renamed, or another has taken its place.
  [[nodiscard]] bool is_in_place() const;
  [[nodiscard]] std::expected<std::uint64_t, Error> size() const;
  /// Fills `out`; damaged if the file ends earlier.
  [[nodiscard]] std::expected<void, Error> read_at(std::uint64_t offset, std::span<char> out) const;
  [[nodiscard]] std::expected<void, Error> write_at(std::uint64_t offset, std::string_view bytes);
  /// How much of a large write is flushed at a time, so that the log's own flushes never wait long behind it.
  static constexpr std::size_t kPieceBytes = std::size_t{1} << 20U;
  /// Flushes after every kPieceBytes. A last piece that is shorter is not flushed.
  [[nodiscard]] std::expected<void, Error> write_in_pieces(std::uint64_t offset, std::string_view bytes);
  [[nodiscard]] std::expected<void, Error> sync();
  /// Drops flushed and unmapped pages from the cache, so that the next read gets what the disk has.
  void forget_cached() const;

 private:
  File(std::string path, int descriptor) : path_(std::move(path)), descriptor_(descriptor) {}
  std::string path_;
  int descriptor_;
};

/// The text of an Error::is_failed_read.
inline constexpr const char* kUnreadableText =
    "a part of it cannot be read; is the disk failing? look at the kernel's log";

/// The alignment of offsets, sizes and memory for reads and writes past the page cache.
inline constexpr std::size_t kDirectAlignment = 4096;

enum class Through : std::uint8_t { page_cache = 1, disk = 2 };
/// The one way to direct I/O, for later reads and writes of this descriptor. If the file system refuses one of them,
/// that and the following go through the page cache. False: it has refused at once.
bool go_through(Through way, int descriptor);

/// Like File::read_at, for a descriptor that is owned elsewhere; `path` is for the error's text.
[[nodiscard]] std::expected<void, Error> read_at(int descriptor, const std::string& path, std::uint64_t offset,
                                                 std::span<char> out);

/// The same for File::write_at.
[[nodiscard]] std::expected<void, Error> write_at(int descriptor, const std::string& path, std::uint64_t offset,
                                                  std::string_view bytes);

/// Every flush ends here; `code` is 0 or its errno. A failure is `io` whatever the errno, and is never retried
/// (values::flush_result).
[[nodiscard]] std::expected<void, Error> flush_result(const std::string& path, int code);

/// Fails if the file system cannot tell. A file that is taken for missing would be replaced, or reported as lost.
[[nodiscard]] std::expected<bool, Error> file_exists(const std::string& path);

struct FileSystemSize {
  std::uint64_t capacity = 0;
  std::uint64_t available = 0;
};
/// Empty if it is unknown: the call has failed, or the file system names no size, as ramfs does.
[[nodiscard]] std::optional<FileSystemSize> file_system_size(const std::string& path);

/// Adds the file to the error and its text. For damage it also adds the way out, if one is given; but not for a failed
/// read, which may pass.
[[nodiscard]] std::unexpected<Error> in_file(const std::string& path, Error error, std::string_view way_out = {});

/// Turns errno into an error about `path`.
[[nodiscard]] std::unexpected<Error> failure_errno(const std::string& path, const char* action);
/// The same for an error of std::filesystem.
[[nodiscard]] std::unexpected<Error> failure_code(const std::string& path, const char* action, std::error_code code);

}  // namespace weir::storage
