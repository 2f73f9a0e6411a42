#include "storage/lmdb/env.hpp"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <lmdb.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

#include "storage/file.hpp"
#include "storage/lmdb/mapped_read.hpp"

namespace weir::storage {
namespace {

// NOSUBDIR: several files share a folder. NOTLS: a read transaction belongs to an object, not to a thread. Never
// WRITEMAP: it writes many times as much.
unsigned flags_of(const Env::Options& options) {
  unsigned flags = MDB_NOSUBDIR | MDB_NOTLS;
  if (options.flush == Flush::data) { flags |= MDB_NOMETASYNC; }
  if (options.flush == Flush::none) { flags |= MDB_NOSYNC; }
  return flags;
}

/// page_file.cpp reads the files of LMDB 0.9. The development versions of its successor count from 0.9.90.
constexpr bool has_known_format(int major, int minor, int patch) {
  return major == 0 && minor == 9 && patch < 90;
}
static_assert(has_known_format(MDB_VERSION_MAJOR, MDB_VERSION_MINOR, MDB_VERSION_PATCH),
              "weir needs LMDB 0.9: other versions have another file format");

/// The shared library may be another one than that of the build.
std::expected<void, Error> expect_known_library() {
  int major = 0;
  int minor = 0;
  int patch = 0;
  const std::string name = mdb_version(&major, &minor, &patch);
  if (has_known_format(major, minor, patch)) { return {}; }
  return std::unexpected(
      Error{Errc::version, "the library " + name + " has another file format than weir's data; install LMDB 0.9"});
}

constexpr mdb_mode_t kFileMode = 0600;
// LMDB's number for the unnamed table, the only one used.
constexpr MDB_dbi kTable = 1;
// Disk space is allocated in steps of this size: one fallocate for each, and at most this much stays unused.
constexpr std::uint64_t kReserveStep = std::uint64_t{8} << 20U;
// Zeros are written ahead in steps of this size: a third of a millisecond, for a few hundred small commits.
constexpr std::uint64_t kAheadStep = std::uint64_t{1} << 20U;
// Enough for calls with up to 32 KiB of rows, and their overhead. Larger ones would gain less than writing twice
// costs.
constexpr std::uint64_t kAheadRowsMax = std::uint64_t{96} << 10U;
// What a call writes besides its rows: copies of the path to the root (two tables, a few levels), and the list of freed
// pages, 8 bytes each. kFreeListShare covers the worst case: every page of the file.
constexpr std::uint64_t kCommitOverhead = std::uint64_t{128} << 10U;
constexpr std::uint64_t kFreeListShare = 256;

/// An addition to LMDB's own codes: it met a page that the disk could not read.
constexpr int kUnreadable = MDB_LAST_ERRCODE + 1'000;

Errc errc_of(int code) {
  switch (code) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
    case MDB_MAP_FULL:
      return Errc::disk_full;
    case kUnreadable:
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_CURSOR_FULL:
    case MDB_PAGE_FULL:
      return Errc::damaged;
    case MDB_INVALID:  // page_file.cpp has accepted every file that LMDB gets to open
    case MDB_VERSION_MISMATCH:
      return Errc::version;
    case EACCES:
    case EPERM:
    case ENOENT:
    case ENAMETOOLONG:
      return Errc::setup;
    default:
      return Errc::io;
  }
}

std::unexpected<Error> failure(const std::string& path, const char* action, int code) {
  const char* const why = code == kUnreadable ? kUnreadableText : mdb_strerror(code);
  return std::unexpected(Error{.code = errc_of(code),
                               .text = path + ": cannot " + action + ": " + why,
                               .path = path,
                               .is_failed_read = code == kUnreadable});
}

/// Makes a call to LMDB, which may read any page of the file.
template <class Call>
int guarded(Call&& call) {
  int code = 0;
  return read_guarded([&] { code = call(); }) ? code : kUnreadable;
}

/// Asks the disk for all pages of a large value at once; a fault asks only for those near it.
void request_pages(const MDB_val& value) {
  // The kernel cuts a request to the device's read-ahead, which is usually of this size.
  constexpr std::size_t kRequestBytes = std::size_t{128} << 10U;
  const auto page_bytes = static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
  // A fault maps the pages around it too, which is cheaper than a request if they are in the cache.
  if (value.mv_size <= 4 * page_bytes) { return; }
  const std::size_t in_page = reinterpret_cast<std::uintptr_t>(value.mv_data) % page_bytes;
  char* const begin = static_cast<char*>(value.mv_data) - in_page;
  const std::size_t size = in_page + value.mv_size;
  for (std::size_t at = 0; at < size; at += kRequestBytes) {
    if (madvise(begin + at, std::min(kRequestBytes, size - at), MADV_WILLNEED) != 0) { return; }
  }
}

/// Reads every page of the value, so that the next reader finds them in memory.
void touch(const MDB_val& value) {
  constexpr std::size_t kPageBytes = 4096;
  request_pages(value);
  const auto* const bytes = static_cast<const volatile char*>(value.mv_data);
  for (std::size_t at = 0; at < value.mv_size; at += kPageBytes) { static_cast<void>(bytes[at]); }
  if (value.mv_size > 0) { static_cast<void>(bytes[value.mv_size - 1]); }
}

MDB_val to_val(std::string_view bytes) {
  // LMDB does not write through the keys and values it is given.
  return {bytes.size(), const_cast<char*>(bytes.data())};
}

std::string_view to_view(const MDB_val& value) {
  return {static_cast<const char*>(value.mv_data), value.mv_size};
}

// A table must be opened once before use. This also clears readers that a killed process left behind.
int prepare(MDB_env* env) {
  int dead_readers = 0;
  if (const int code = mdb_reader_check(env, &dead_readers); code != 0) { return code; }
  MDB_txn* txn = nullptr;
  if (const int code = mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn); code != 0) { return code; }
  MDB_dbi table = 0;
  const int code = mdb_dbi_open(txn, nullptr, 0, &table);
  mdb_txn_abort(txn);
  return code;
}

// Allocates disk space up to `end`. If the file system cannot do so (EOPNOTSUPP), the file only gets that length. A
// full disk is then noticed in the commit itself, as an io error.
int take_space(int fd, std::uint64_t begin, std::uint64_t end) {
  if (fallocate(fd, 0, static_cast<off_t>(begin), static_cast<off_t>(end - begin)) == 0) { return 0; }
  if (errno != EOPNOTSUPP) { return errno; }
  return ftruncate(fd, static_cast<off_t>(end)) == 0 ? 0 : errno;
}

std::string_view zeros() {
  alignas(kDirectAlignment) static std::array<char, kAheadStep / 4> bytes{};
  return {bytes.data(), bytes.size()};
}

// The size of LMDB's lock file with this many readers, in whole pages.
std::uint64_t lock_file_bytes(std::uint32_t readers_max) {
  constexpr std::uint64_t kPageBytes = 4096;
  constexpr std::uint64_t kReaderBytes = 64;
  return (1 + (readers_max * kReaderBytes + kPageBytes - 1) / kPageBytes) * kPageBytes;
}

/// LMDB maps its lock file and writes into it. On the data disk, such a write may need a new block (on btrfs even if
/// space was allocated), and a full disk would mean SIGBUS instead of an error. So the file lies in memory, and its
/// name next to the data is a link. Both are needed only until LMDB has opened them.
class LockFile {
 public:
  explicit LockFile(std::string path) : path_(std::move(path)) {}
  LockFile(const LockFile&) = delete;
  LockFile& operator=(const LockFile&) = delete;
  /// The folder's own lock keeps others out. A name left behind would be taken for another file's lock.
  ~LockFile() {
    if (descriptor_ < 0) { return; }
    static_cast<void>(unlink(path_.c_str()));
    close(descriptor_);
  }

  [[nodiscard]] int make(std::uint32_t readers_max) {
    static_cast<void>(unlink(path_.c_str()));
    descriptor_ = memfd_create("weir-lock", MFD_CLOEXEC);
    if (descriptor_ < 0 || !is_linked()) {
      // Without /proc or links, the lock file lies on the disk, and all of its blocks are allocated first.
      if (descriptor_ >= 0) { close(descriptor_); }
      static_cast<void>(unlink(path_.c_str()));
      descriptor_ = open(path_.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, kFileMode);
    }
    if (descriptor_ < 0) { return errno; }
    return posix_fallocate(descriptor_, 0, static_cast<off_t>(lock_file_bytes(readers_max)));
  }

 private:
  [[nodiscard]] bool is_linked() const {
    const std::string target = "/proc/self/fd/" + std::to_string(descriptor_);
    return symlink(target.c_str(), path_.c_str()) == 0 && access(path_.c_str(), R_OK | W_OK) == 0;
  }

  const std::string path_;
  int descriptor_ = -1;
};

// btrfs writes changed blocks to a new place, for which a full disk has no room although the file has all of its space.
// A file that is marked while it is empty is overwritten in place, as on other file systems. btrfs then keeps no
// checksums of it, but weir has its own.
void overwrite_in_place(const std::string& path) {
  struct statfs system{};
  if (statfs(std::filesystem::path(path).parent_path().c_str(), &system) != 0 || system.f_type != BTRFS_SUPER_MAGIC) {
    return;
  }
  const auto file = File::open(path, O_RDWR | O_CREAT);
  int flags = 0;
  if (!file || ioctl(file->descriptor(), FS_IOC_GETFLAGS, &flags) != 0) { return; }
  flags |= FS_NOCOW_FL;
  static_cast<void>(ioctl(file->descriptor(), FS_IOC_SETFLAGS, &flags));
}

}  // namespace

void Env::Closer::operator()(MDB_env* env) const noexcept {
  mdb_env_close(env);
}
void Cursor::Closer::operator()(MDB_cursor* cursor) const noexcept {
  mdb_cursor_close(cursor);
}
void Txn::Aborter::operator()(MDB_txn* txn) const noexcept {
  mdb_txn_abort(txn);
}

std::expected<Env, Error> Env::open(Options options) {
  if (auto known = expect_known_library(); !known) { return std::unexpected(std::move(known.error())); }
  MDB_env* raw = nullptr;
  if (const int code = mdb_env_create(&raw); code != 0) { return failure(options.path, "create an environment", code); }
  std::unique_ptr<MDB_env, Closer> env(raw);
  int code = mdb_env_set_mapsize(raw, options.map_bytes);
  if (code == 0) { code = mdb_env_set_maxreaders(raw, options.readers_max); }
  LockFile lock(options.path + "-lock");
  if (code == 0) { code = lock.make(options.readers_max); }
  if (code == 0 && access(options.path.c_str(), F_OK) != 0) { overwrite_in_place(options.path); }
  MDB_stat stat{};
  if (code == 0) {
    code = guarded([&] { return mdb_env_open(raw, options.path.c_str(), flags_of(options), kFileMode); });
  }
  if (code == 0) {
    code = guarded([&] { return prepare(raw); });
  }
  if (code == 0) {
    code = guarded([&] { return mdb_env_stat(raw, &stat); });
  }
  int fd = -1;
  if (code == 0) { code = mdb_env_get_fd(raw, &fd); }
  if (code != 0) { return failure(options.path, "open", code); }
  struct stat file{};
  if (fstat(fd, &file) != 0) { return failure(options.path, "open", errno); }
  return Env(std::move(options), std::move(env), stat.ms_psize, static_cast<std::uint64_t>(file.st_size));
}

std::uint64_t Env::used_bytes() const {
  MDB_envinfo info{};
  // If the first pages cannot be read, the next read or write reports it.
  if (guarded([&] { return mdb_env_info(env_.get(), &info); }) != 0) { return allocated_bytes_; }
  return (info.me_last_pgno + 1) * page_size_;
}

int Env::descriptor() const {
  int descriptor = -1;
  mdb_env_get_fd(env_.get(), &descriptor);
  return descriptor;
}

std::uint64_t Env::bytes_with(std::uint64_t bytes) const {
  const std::uint64_t used = used_bytes();
  return used + bytes + kCommitOverhead + used / kFreeListShare;
}

std::expected<void, Error> Env::sync() {
  return flush_result(options_.path, mdb_env_sync(env_.get(), 1));
}

std::expected<void, Error> Env::reserve(std::uint64_t bytes) {
  const std::uint64_t end = bytes_with(bytes);
  if (end > allocated_bytes_) {
    if (auto taken = take_space_to(end); !taken) { return taken; }
  }
  if (bytes <= kAheadRowsMax && ahead_bytes_ < std::min(end, options_.full_bytes)) { write_ahead_to(end); }
  return {};
}

// The place stays the same until the rows come close, so its blocks are written and its pages in the cache.
std::optional<std::uint64_t> Env::set_aside(std::uint64_t bytes) {
  const std::uint64_t reach = (bytes_with(bytes) + page_size_ - 1) / page_size_ * page_size_;
  if (aside_ >= reach) { return aside_; }
  const std::uint64_t end = reach + bytes;
  if (end > options_.full_bytes || (end > allocated_bytes_ && !take_space_to(end))) { return std::nullopt; }
  aside_ = (allocated_bytes_ - bytes) / page_size_ * page_size_;
  write_zeros(aside_, aside_ + bytes);
  return aside_;
}

std::expected<void, Error> Env::write_aside(std::uint64_t offset, std::string_view pages) {
  if (auto written = write_at(descriptor(), options_.path, offset, pages); !written) { return written; }
  return sync();
}

std::expected<void, Error> Env::take_space_to(std::uint64_t end) {
  if (end > options_.map_bytes) { return failure(options_.path, "grow", MDB_MAP_FULL); }
  const int fd = descriptor();
  // The file does not grow beyond its planned size unless a row needs it.
  const std::uint64_t usual_end = options_.full_bytes == 0 ? options_.map_bytes : options_.full_bytes;
  const std::uint64_t step_end =
      std::max(end, std::min((end + kReserveStep - 1) / kReserveStep * kReserveStep, usual_end));
  for (const std::uint64_t target : {step_end, end}) {
    const int code = take_space(fd, allocated_bytes_, target);
    if (code == 0) {
      allocated_bytes_ = target;
      return {};
    }
    if (target == end || errc_of(code) != Errc::disk_full) { return failure(options_.path, "grow", code); }
  }
  return {};
}

// Nothing after the last page in use is needed: the journal is empty, and what a power cut undid has been found and
// saved by then (tail_scan.hpp).
void Env::write_ahead_to(std::uint64_t end) {
  const std::uint64_t begin = std::max(ahead_bytes_, used_bytes());
  ahead_bytes_ = std::min({(end + kAheadStep - 1) / kAheadStep * kAheadStep, allocated_bytes_, options_.full_bytes});
  write_zeros(begin, ahead_bytes_);
}

// If this fails, flushes are only slower. It writes past the page cache, because copying zeros into the cache would
// cost more than they gain.
void Env::write_zeros(std::uint64_t begin, std::uint64_t end) const {
  auto file = File::open(options_.path, O_WRONLY);
  if (!file || !go_through(Through::disk, file->descriptor())) { return; }
  for (std::uint64_t at = begin; at < end; at += zeros().size()) {
    if (!file->write_at(at, zeros().substr(0, end - at))) { return; }
  }
}

std::expected<std::optional<Row>, Error> Cursor::move_to(std::string_view key, unsigned operation) {
  MDB_val found_key = to_val(key);
  MDB_val value{};
  const int code =
      guarded([&] { return mdb_cursor_get(cursor_.get(), &found_key, &value, static_cast<MDB_cursor_op>(operation)); });
  if (code == MDB_NOTFOUND) { return std::nullopt; }
  if (code != 0) { return failure(*path_, "read", code); }
  return Row{to_view(found_key), to_view(value)};
}

std::expected<void, Error> load_mapped(const std::string& path, std::string_view bytes) {
  if (!read_guarded([&] { touch(to_val(bytes)); })) { return failure(path, "read", kUnreadable); }
  return {};
}

std::expected<std::optional<Row>, Error> Cursor::seek_at_or_before(std::string_view key) {
  auto at_or_after = move_to(key, MDB_SET_RANGE);
  if (!at_or_after) { return at_or_after; }
  if (!*at_or_after) { return move_to({}, MDB_LAST); }
  if ((*at_or_after)->key == key) { return at_or_after; }
  return move_to({}, MDB_PREV);
}

std::expected<std::optional<Row>, Error> Cursor::next() {
  return move_to({}, MDB_NEXT);
}

std::expected<std::optional<std::string_view>, Error> Txn::get(std::string_view key) const {
  MDB_val wanted = to_val(key);
  MDB_val value{};
  const int code = guarded([&] {
    const int got = mdb_get(txn_.get(), kTable, &wanted, &value);
    if (got == 0) { touch(value); }
    return got;
  });
  if (code == MDB_NOTFOUND) { return std::nullopt; }
  if (code != 0) { return failure(*path_, "read", code); }
  return to_view(value);
}

std::expected<Cursor, Error> Txn::cursor() const {
  MDB_cursor* cursor = nullptr;
  if (const int code = mdb_cursor_open(txn_.get(), kTable, &cursor); code != 0) {
    return failure(*path_, "read", code);
  }
  return Cursor(*path_, std::unique_ptr<MDB_cursor, Cursor::Closer>(cursor));
}

std::expected<std::unique_ptr<MDB_txn, Txn::Aborter>, Error> Txn::start(const Env& env, Kind kind) {
  MDB_txn* txn = nullptr;
  const unsigned flags = kind == Kind::read ? MDB_RDONLY : 0U;
  if (const int code = guarded([&] { return mdb_txn_begin(env.env_.get(), nullptr, flags, &txn); }); code != 0) {
    return failure(env.path(), kind == Kind::read ? "begin to read" : "begin to write", code);
  }
  return std::unique_ptr<MDB_txn, Aborter>(txn);
}

std::expected<ReadTxn, Error> ReadTxn::begin(const Env& env) {
  auto txn = start(env, Kind::read);
  if (!txn) { return std::unexpected(std::move(txn.error())); }
  return ReadTxn(env, std::move(*txn));
}

std::expected<WriteTxn, Error> WriteTxn::begin(Env& env) {
  auto txn = start(env, Kind::write);
  if (!txn) { return std::unexpected(std::move(txn.error())); }
  return WriteTxn(env, std::move(*txn));
}

std::expected<void, Error> WriteTxn::put(std::string_view key, std::string_view value) {
  MDB_val where = to_val(key);
  MDB_val what = to_val(value);
  const int code = guarded([&] { return mdb_put(txn_.get(), kTable, &where, &what, 0); });
  if (code != 0) { return failure(*path_, "write", code); }
  return {};
}

std::expected<std::span<char>, Error> WriteTxn::append(std::string_view key, std::size_t size) {
  MDB_val where = to_val(key);
  MDB_val room{size, nullptr};
  const int code = guarded([&] { return mdb_put(txn_.get(), kTable, &where, &room, MDB_APPEND | MDB_RESERVE); });
  if (code != 0) { return failure(*path_, "append", code); }
  return std::span<char>(static_cast<char*>(room.mv_data), size);
}

std::expected<void, Error> WriteTxn::erase_from(std::string_view key) {
  MDB_cursor* raw = nullptr;
  if (const int code = mdb_cursor_open(txn_.get(), kTable, &raw); code != 0) {
    return failure(*path_, "truncate", code);
  }
  int code = 0;
  while (code == 0) {
    MDB_val at = to_val(key);
    MDB_val value{};
    code = guarded([&] {
      const int found = mdb_cursor_get(raw, &at, &value, MDB_SET_RANGE);
      return found == 0 ? mdb_cursor_del(raw, 0) : found;
    });
  }
  mdb_cursor_close(raw);
  if (code != MDB_NOTFOUND) { return failure(*path_, "truncate", code); }
  return {};
}

std::expected<void, Error> WriteTxn::commit() {
  // mdb_txn_commit frees the transaction whatever it returns.
  MDB_txn* const txn = txn_.release();
  const int code = guarded([txn] { return mdb_txn_commit(txn); });
  // LMDB's own codes are negative. It does not say whether an errno is that of a write or of its flush.
  if (code < 0) { return failure(*path_, "commit", code); }
  return flush_result(*path_, code);
}

}  // namespace weir::storage
