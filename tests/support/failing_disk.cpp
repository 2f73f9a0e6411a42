// A library that failing_disk.py preloads into weir. It records the file-system calls below one directory, lets one of
// them fail or kills the process there, and evicts pages as Linux would. Flushes are only recorded: the model in Python
// decides what is durable. Any thread; watched calls take turns.
#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

namespace {

constexpr std::size_t kPageBytes = 4096;
/// Values of FAILING_DISK_TIMES, as in failing_disk.py.
constexpr long kOutage = -1;
constexpr long kThatKind = -2;

/// The records that failing_disk.py replays.
enum class Note : char {
  call = 'T',
  created = 'C',
  made_directory = 'D',
  wrote = 'W',
  wrote_durably = 'Y',
  resized = 'Z',
  flushed = 'S',
  flush_failed = 'F',
  flushed_names = 'L',
  evicted = 'E',
};

std::string setting(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): before main
  return value == nullptr ? "" : value;
}

long number_setting(const char* name) {
  return std::strtol(setting(name).c_str(), nullptr, 10);
}

struct Disk {
  std::string root = setting("FAILING_DISK_ROOT");
  std::string failing_call = setting("FAILING_DISK_CALL");
  std::string failing_kind = setting("FAILING_DISK_KIND");
  long calls_to_failure = number_setting("FAILING_DISK_NTH");
  /// 1 or 2; 0: every later call of that name, whatever its file; kThatKind: on that kind of file; or kOutage.
  long failures = number_setting("FAILING_DISK_TIMES");
  /// How many calls an outage fails, whatever their names and files. EROFS spares those that only read.
  long outage = number_setting("FAILING_DISK_OUTAGE");
  std::string only_while = setting("FAILING_DISK_WHILE");  ///< a path: calls fail, and count, only while it exists
  long error = number_setting("FAILING_DISK_ERRNO");       ///< 0 = kill the process
  int record =
      static_cast<int>(syscall(SYS_openat, AT_FDCWD, (root + "-record").c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
  std::set<ino_t> in_use;  ///< written or mapped by this process, so eviction would skip their pages
  std::mutex mutex;
};

/// Null while the allocator starts. Never destroyed, because threads may outlive main().
Disk* const disk = new Disk;  // NOLINT(bugprone-unhandled-exception-at-new)

/// The name without its numbers: `segment.mdb`, `gen`, `CURRENT.new`.
std::string kind_of(std::string_view path) {
  if (path.ends_with(" (deleted)")) { path = path.substr(0, path.rfind(' ')); }
  const std::string_view name = path.substr(path.rfind('/') + 1);
  const std::size_t dash = name.find('-');
  const std::size_t dot = name.find('.', dash);
  return std::string(name.substr(0, dash)).append(dot == std::string_view::npos ? "" : name.substr(dot));
}

struct stat status_of(int descriptor) {
  struct stat status{};
  syscall(SYS_fstat, descriptor, &status);
  return status;
}

void note(Note what, ino_t inode, std::int64_t number = 0, std::string_view bytes = {}) {
  std::array<std::int64_t, 4> head{static_cast<std::int64_t>(what), static_cast<std::int64_t>(inode), number,
                                   static_cast<std::int64_t>(bytes.size())};
  const std::array<iovec, 2> parts{{{head.data(), sizeof head}, {const_cast<char*>(bytes.data()), bytes.size()}}};
  syscall(SYS_writev, disk->record, parts.data(), parts.size());
}

enum class Effect : std::uint8_t { reads = 1, changes = 2 };

Effect effect_of(std::string_view name) {
  const bool reads = name == "read" || name == "stat" || name == "access" || name == "mmap" || name == "advise";
  return reads ? Effect::reads : Effect::changes;
}

/// Requires the mutex.
bool is_to_fail(std::string_view name, std::string_view kind, Effect effect) {
  if (!disk->only_while.empty() && syscall(SYS_faccessat, AT_FDCWD, disk->only_while.c_str(), F_OK) != 0) {
    return false;
  }
  const bool is_same = (name == disk->failing_call || disk->failing_call == "any") &&
                       (kind == disk->failing_kind || disk->failing_kind == "any");
  if (is_same) { --disk->calls_to_failure; }
  if (disk->calls_to_failure > 0) { return false; }
  if (disk->failures == kOutage) {
    return name != "advise" && (disk->error != EROFS || effect == Effect::changes) && disk->outage-- > 0;
  }
  if (disk->failures == kThatKind) { return is_same; }
  return disk->failures == 0 ? name == disk->failing_call : is_same && -disk->calls_to_failure < disk->failures;
}

/// One call. While a watched one lives, no other runs, and the test does not kill the process.
class Call {
 public:
  Call(std::string_view name, std::string_view path) { begin(name, path, effect_of(name)); }
  Call(std::string_view name, std::string_view path, Effect effect) { begin(name, path, effect); }
  Call(std::string_view name, int descriptor) {
    if (disk == nullptr || descriptor < 0) { return; }
    std::array<char, 32> link{};
    std::array<char, 1024> path{};
    static_cast<void>(std::snprintf(link.data(), link.size(), "/proc/self/fd/%d", descriptor));
    const ssize_t size = readlink(link.data(), path.data(), path.size());
    if (size > 0) { begin(name, {path.data(), static_cast<std::size_t>(size)}, effect_of(name)); }
  }
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  ~Call() {
    if (!is_watched_) { return; }
    flock(disk->record, LOCK_UN);
    disk->mutex.unlock();
    if (error_ != 0) { errno = error_; }
  }

  /// Makes the system call, unless this call is to fail.
  template <class... Arguments>
  long make(long number, Arguments... arguments) {
    if (fails()) { return -1; }
    const long result = syscall(number, arguments...);
    if (result == -1) { error_ = errno; }
    return result;
  }
  [[nodiscard]] bool is_watched() const { return is_watched_; }
  [[nodiscard]] bool fails() const { return error_ != 0; }
  [[nodiscard]] bool has_effect() const { return is_watched_ && !fails(); }

 private:
  void begin(std::string_view name, std::string_view path, Effect effect) {
    is_watched_ = disk != nullptr && !disk->root.empty() && path.starts_with(disk->root) && !path.contains("-lock");
    if (!is_watched_) { return; }
    disk->mutex.lock();
    flock(disk->record, LOCK_EX);
    const std::string kind = kind_of(path);
    const bool is_hit = is_to_fail(name, kind, effect);
    note(Note::call, 0, is_hit ? 1 : 0, std::string(name).append(" ").append(kind));
    if (is_hit && disk->error == 0) { kill(getpid(), SIGKILL); }
    if (is_hit) { error_ = static_cast<int>(disk->error); }
  }

  bool is_watched_ = false;
  int error_ = 0;
};

void note_size(int descriptor) {
  const struct stat status = status_of(descriptor);
  note(Note::resized, status.st_ino, status.st_size);
}

void note_write(int descriptor, off_t offset, const void* bytes, std::size_t size) {
  const ino_t inode = status_of(descriptor).st_ino;
  disk->in_use.insert(inode);
  const bool is_durable = (fcntl(descriptor, F_GETFL) & O_DSYNC) != 0;
  note(is_durable ? Note::wrote_durably : Note::wrote, inode, offset, {static_cast<const char*>(bytes), size});
}

std::string names_in(int descriptor) {
  std::string names;
  DIR* const directory = fdopendir(static_cast<int>(syscall(SYS_openat, descriptor, ".", O_RDONLY | O_CLOEXEC)));
  if (directory == nullptr) { return names; }
  while (const dirent* const entry = readdir(directory)) {  // NOLINT(concurrency-mt-unsafe): a stream of its own
    const std::string_view name = entry->d_name;
    if (name.starts_with('.') || name.contains("-lock")) { continue; }
    names.append(std::to_string(entry->d_ino)).append(" ").append(name).append("\n");
  }
  closedir(directory);
  return names;
}

int flush(std::string_view name, long number, int descriptor) {
  Call call(name, descriptor);
  if (!call.is_watched()) { return static_cast<int>(call.make(number, descriptor)); }
  const struct stat status = status_of(descriptor);
  if (call.fails()) {
    note(Note::flush_failed, status.st_ino);
  } else if (S_ISDIR(status.st_mode)) {
    note(Note::flushed_names, status.st_ino, 0, names_in(descriptor));
  } else {
    note(Note::flushed, status.st_ino);
  }
  return call.fails() ? -1 : 0;
}

/// Gives the pages of failed flushes their durable bytes back. The model has left these in a file: offset, page, ...
void evict(int descriptor) {
  const struct stat status = status_of(descriptor);
  if (!disk->in_use.insert(status.st_ino).second) { return; }
  const std::string list = disk->root + "-evicted/" + std::to_string(status.st_ino);
  const long from = syscall(SYS_openat, AT_FDCWD, list.c_str(), O_RDONLY | O_CLOEXEC);
  if (from < 0) { return; }
  const std::string own = "/proc/self/fd/" + std::to_string(descriptor);
  const long to = syscall(SYS_openat, AT_FDCWD, own.c_str(), O_WRONLY | O_CLOEXEC);
  struct {
    std::int64_t offset;
    std::array<char, kPageBytes> bytes;
  } page{};
  while (syscall(SYS_read, from, &page, sizeof page) == static_cast<long>(sizeof page)) {
    syscall(SYS_pwrite64, to, page.bytes.data(), page.bytes.size(), page.offset);
  }
  syscall(SYS_ftruncate, to, status.st_size);
  close(static_cast<int>(to));
  close(static_cast<int>(from));
  note(Note::evicted, status.st_ino);
}

}  // namespace

extern "C" {

int fsync(int descriptor) {
  return flush("fsync", SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  return flush("fdatasync", SYS_fdatasync, descriptor);
}

int posix_fadvise(int descriptor, off_t /*offset*/, off_t /*size*/, int advice) noexcept {
  const Call call("advise", descriptor);
  if (call.is_watched() && advice == POSIX_FADV_DONTNEED) { evict(descriptor); }
  return 0;
}

int open(const char* path, int flags, ...) {
  std::va_list rest;
  va_start(rest, flags);
  const mode_t mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  Call call("open", path, (flags & O_ACCMODE) == O_RDONLY ? Effect::reads : Effect::changes);
  const bool is_new = call.is_watched() && syscall(SYS_faccessat, AT_FDCWD, path, F_OK) != 0;
  const auto descriptor = static_cast<int>(call.make(SYS_openat, AT_FDCWD, path, flags, mode));
  if (call.has_effect() && is_new) { note(Note::created, status_of(descriptor).st_ino); }
  if (call.has_effect() && (flags & O_TRUNC) != 0) { note_size(descriptor); }
  return descriptor;
}

/// What _FORTIFY_SOURCE calls where the flags are no constant.
int __open_2(const char* path, int flags) {  // NOLINT(bugprone-reserved-identifier,readability-identifier-naming)
  return open(path, flags);
}

ssize_t pread(int descriptor, void* bytes, size_t size, off_t offset) {
  return Call("read", descriptor).make(SYS_pread64, descriptor, bytes, size, offset);
}

ssize_t pwrite(int descriptor, const void* bytes, size_t size, off_t offset) {
  Call call("write", descriptor);
  const long written = call.make(SYS_pwrite64, descriptor, bytes, size, offset);
  if (call.has_effect()) { note_write(descriptor, offset, bytes, static_cast<std::size_t>(written)); }
  return written;
}

ssize_t writev(int descriptor, const iovec* parts, int count) {
  Call call("write", descriptor);
  const long written = call.make(SYS_writev, descriptor, parts, count);
  if (!call.has_effect()) { return written; }
  off_t offset = lseek(descriptor, 0, SEEK_CUR) - written;
  for (int part = 0; part < count; ++part) {
    note_write(descriptor, offset, parts[part].iov_base, parts[part].iov_len);
    offset += static_cast<off_t>(parts[part].iov_len);
  }
  return written;
}

ssize_t write(int descriptor, const void* bytes, size_t size) {
  const iovec part{const_cast<void*>(bytes), size};
  return writev(descriptor, &part, 1);
}

void* mmap(void* address, size_t size, int access, int flags, int descriptor, off_t offset) noexcept {
  Call call("mmap", descriptor);
  if (call.has_effect()) { disk->in_use.insert(status_of(descriptor).st_ino); }
  // NOLINTNEXTLINE(performance-no-int-to-ptr): what the system call returns
  return reinterpret_cast<void*>(
      call.make(SYS_mmap, address, size, long{access}, long{flags}, long{descriptor}, offset));
}

int fallocate(int descriptor, int mode, off_t offset, off_t size) {
  Call call("fallocate", descriptor);
  const long result = call.make(SYS_fallocate, descriptor, mode, offset, size);
  if (call.has_effect()) { note_size(descriptor); }
  return static_cast<int>(result);
}

int ftruncate(int descriptor, off_t size) noexcept {
  Call call("truncate", descriptor);
  const long result = call.make(SYS_ftruncate, descriptor, size);
  if (call.has_effect()) { note_size(descriptor); }
  return static_cast<int>(result);
}

int truncate(const char* path, off_t size) noexcept {
  Call call("truncate", path);
  const long result = call.make(SYS_truncate, path, size);
  struct stat status{};
  if (call.has_effect() && syscall(SYS_newfstatat, AT_FDCWD, path, &status, 0) == 0) {
    note(Note::resized, status.st_ino, size);
  }
  return static_cast<int>(result);
}

int mkdir(const char* path, mode_t mode) noexcept {
  Call call("mkdir", path);
  const long result = call.make(SYS_mkdirat, AT_FDCWD, path, mode);
  struct stat status{};
  if (call.has_effect() && syscall(SYS_newfstatat, AT_FDCWD, path, &status, 0) == 0) {
    note(Note::made_directory, status.st_ino);
  }
  return static_cast<int>(result);
}

int rename(const char* from, const char* to) noexcept {
  return static_cast<int>(Call("rename", to).make(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0));
}

int unlink(const char* path) noexcept {
  return static_cast<int>(Call("unlink", path).make(SYS_unlinkat, AT_FDCWD, path, 0));
}

int rmdir(const char* path) noexcept {
  return static_cast<int>(Call("rmdir", path).make(SYS_unlinkat, AT_FDCWD, path, AT_REMOVEDIR));
}

// The C library's own does not call the two above.
int remove(const char* path) noexcept {
  if (unlink(path) == 0) { return 0; }
  return errno == EISDIR ? rmdir(path) : -1;
}

int stat(const char* path, struct stat* status) noexcept {
  return static_cast<int>(Call("stat", path).make(SYS_newfstatat, AT_FDCWD, path, status, 0));
}

int access(const char* path, int mode) noexcept {
  return static_cast<int>(Call("access", path).make(SYS_faccessat, AT_FDCWD, path, mode));
}
}
