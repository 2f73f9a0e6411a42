#include "storage/folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "raft/check.hpp"
#include "storage/file.hpp"
#include "storage/found_files.hpp"
#include "storage/log/segment_files.hpp"
#include "storage/log/segment_seal.hpp"

namespace weir::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kGenerationPrefix = "gen-";
constexpr std::size_t kGenerationDigits = 6;
/// No generation in use has this number.
constexpr const char* kGivenUpName = "/gen-000000";
/// Stands in DAMAGED if no generation is kept, or none is condemned. Earlier releases require a name there.
constexpr std::string_view kNoGeneration = "gen-999999";
constexpr mode_t kFolderMode = 0700;
constexpr const char* kDamagedName = "/DAMAGED";
/// A reason has a line or two. A longer file is not a DAMAGED file.
constexpr std::uint64_t kDamagedBytesMax = std::uint64_t{64} << 10U;

std::expected<void, Error> write_file(const std::string& path, std::string_view text) {
  auto file = File::open(path, O_WRONLY | O_CREAT | O_TRUNC, "create the file");
  if (!file) { return std::unexpected(std::move(file.error())); }
  if (auto written = file->write_at(0, text); !written) { return written; }
  return file->sync();
}

std::expected<void, Error> make_folder(const std::string& path) {
  if (mkdir(path.c_str(), kFolderMode) == 0) { return {}; }
  if (errno != EEXIST) { return failure_errno(path, "make the data folder (its parent must exist and be writable)"); }
  struct stat status{};
  if (stat(path.c_str(), &status) != 0) { return failure_errno(path, "look at the data folder"); }
  if (!S_ISDIR(status.st_mode)) { return in_file(path, {Errc::setup, "is not a folder; name another data folder"}); }
  if (access(path.c_str(), R_OK | W_OK | X_OK) != 0) { return failure_errno(path, "write into the data folder"); }
  return {};
}

std::expected<std::string, Error> read_text(const File& file) {
  std::array<char, 64> buffer{};
  const ssize_t size = pread(file.descriptor(), buffer.data(), buffer.size(), 0);
  if (size < 0) { return failure_errno(file.path(), "read"); }
  return std::string(buffer.data(), static_cast<std::size_t>(size));
}

bool is_generation(std::string_view name) {
  return name.starts_with(kGenerationPrefix) && name.size() == kGenerationPrefix.size() + kGenerationDigits &&
         std::ranges::all_of(name.substr(kGenerationPrefix.size()), [](char c) { return c >= '0' && c <= '9'; });
}

std::expected<std::vector<std::string>, Error> list_generations(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code code;
  for (fs::directory_iterator it(folder, code), end; !code && it != end; it.increment(code)) {
    if (std::string name = it->path().filename().string(); is_generation(name)) { names.push_back(std::move(name)); }
  }
  if (code) { return failure_code(folder, "list the data folder", code); }
  std::ranges::sort(names);
  return names;
}

/// By what the disk says, and not by what this process remembers.
bool is_named_by_current(const fs::path& generation) {
  const auto current = File::open(generation.parent_path() / "CURRENT", O_RDONLY, "read");
  return current && read_text(*current).value_or("").starts_with(generation.filename().string());
}

std::expected<void, Error> remove_files_of(const std::string& generation) {
  std::error_code code;
  for (fs::directory_iterator it(generation, code), end; !code && it != end; it.increment(code)) {
    if (unlink(it->path().c_str()) != 0 && errno != ENOENT) {
      return failure_errno(it->path(), "remove what an earlier start left");
    }
  }
  return {};
}

std::expected<void, Error> remove_generation(const std::string& generation) {
  WEIR_CHECK(!is_named_by_current(generation), generation);
  if (auto removed = remove_files_of(generation); !removed) { return removed; }
  if (rmdir(generation.c_str()) != 0 && errno != ENOENT) { return failure_errno(generation, "remove the folder"); }
  return {};
}

/// Writes the file under its name atomically.
std::expected<void, Error> put_in_place(const std::string& folder, const std::string& path, std::string_view text) {
  const std::string fresh = path + ".new";
  if (auto written = write_file(fresh, text); !written) { return written; }
  if (std::rename(fresh.c_str(), path.c_str()) != 0) { return failure_errno(path, "put in place"); }
  return sync_folder(folder);
}

/// Begins the third line of DAMAGED.
constexpr std::string_view kBlamedFileKey = "file=";

/// Releases up to 0.4.0 wrote no such line, and named the file only within the text.
std::string file_in_older_text(const std::string& why, const std::string& kept) {
  const std::size_t slash = why.find("/" + kept + "/");
  return slash == std::string::npos ? "" : why.substr(slash + 1, why.find_first_of(": \n", slash) - slash - 1);
}

/// The two names and the file, one per line, followed by the text.
std::optional<Damage> parse_damage(std::string_view text) {
  const auto take_line = [&text] {
    const std::size_t end = text.find('\n');
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    return std::string(line);
  };
  Damage damage{.condemned = take_line(), .kept = take_line(), .file = {}, .why = {}};
  const bool has_file = text.starts_with(kBlamedFileKey);
  damage.file = generation_file(has_file ? take_line().substr(kBlamedFileKey.size())
                                         : file_in_older_text(std::string(text), damage.kept));
  damage.why = text;
  if (!is_generation(damage.condemned) || !is_generation(damage.kept)) { return std::nullopt; }
  while (damage.why.ends_with('\n')) { damage.why.pop_back(); }
  return damage;
}

std::expected<void, Error> remove_seals(const std::string& generation) {
  std::error_code code;
  for (fs::directory_iterator it(generation, code), end; !code && it != end; it.increment(code)) {
    if (it->path().extension() == kSealSuffix && unlink(it->path().c_str()) != 0 && errno != ENOENT) {
      return failure_errno(it->path(), "remove the seal");
    }
  }
  return {};
}

}  // namespace

std::expected<void, Error> sync_folder(const std::string& path) {
  auto folder = File::open(path, O_RDONLY | O_DIRECTORY, "sync the folder");
  if (!folder) { return std::unexpected(std::move(folder.error())); }
  return folder->sync();
}

DataFolder::DataFolder(DataFolder&& other) noexcept
    : path_(std::move(other.path_)),
      lock_(std::exchange(other.lock_, -1)),
      generation_(std::move(other.generation_)),
      damage_(std::move(other.damage_)),
      stops_cleanly_(other.stops_cleanly_) {}

// The mark needs no flush: it says something about the page cache, which a power cut empties. Without it, the next
// start is only slower.
DataFolder::~DataFolder() {
  if (lock_ < 0) { return; }
  if (stops_cleanly_ && sync()) {
    [[maybe_unused]] const auto marked = write_at(lock_, path_, 0, clean_stop_mark(*generation_));
  }
  ::close(lock_);
}

std::expected<DataFolder, Error> DataFolder::open(const std::string& path) {
  if (auto made = make_folder(path); !made) { return std::unexpected(std::move(made.error())); }
  const std::string lock_path = path + "/LOCK";
  auto lock = File::open(lock_path, O_RDWR | O_CREAT, "open the lock (is the data folder writable?)");
  if (!lock) { return std::unexpected(std::move(lock.error())); }
  if (flock(lock->descriptor(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) { return failure_errno(lock_path, "lock"); }
    return in_file(path, {Errc::in_use, "the data folder is in use by process " + read_text(*lock).value_or("?") +
                                            "; stop that process or give this node a folder of its own"});
  }
  const std::string last_holder = read_text(*lock).value_or("");
  // The process id replaces the mark of a clean stop. The lock itself is flock's and ends with the process, however
  // that ends. A full disk is no reason to refuse a start.
  const std::string holder = std::to_string(getpid());
  if (auto written = lock->write_at(0, holder); !written && written.error().code != Errc::disk_full) {
    return std::unexpected(std::move(written.error()));
  }
  if (ftruncate(lock->descriptor(), static_cast<off_t>(holder.size())) != 0) {
    return failure_errno(lock_path, "write");
  }

  DataFolder folder(path, lock->release());
  if (auto found = folder.find_generation(); !found) { return std::unexpected(std::move(found.error())); }
  // Before anything is removed or written on the strength of what was found.
  auto done = folder.generation_ ? flush_found_files(path, *folder.generation_, last_holder) : flush_name_of(path);
  if (done && folder.generation_) { done = folder.remove_creation_marks(); }
  if (!done) { return std::unexpected(std::move(done.error())); }
  if (auto found = folder.find_damage(); !found) { return std::unexpected(std::move(found.error())); }
  return folder;
}

std::expected<void, Error> DataFolder::find_generation() {
  const std::string current_path = path_ + "/CURRENT";
  const auto has_current = file_exists(current_path);
  if (!has_current) { return std::unexpected(has_current.error()); }
  if (!*has_current) { return expect_new(); }
  const auto current = File::open(current_path, O_RDONLY, "read");
  if (!current) { return std::unexpected(current.error()); }
  auto name = read_text(*current);
  if (!name) { return std::unexpected(std::move(name.error())); }
  if (name->ends_with('\n')) { name->pop_back(); }
  const auto is_there = is_generation(*name) ? file_exists(path_ + "/" + *name) : false;
  if (!is_there) { return std::unexpected(is_there.error()); }
  if (!*is_there) {
    return in_file(
        current_path,
        {Errc::damaged,
         "does not name a generation that exists; put its name back, or move the whole data folder away: the "
         "node then joins as a new member"});
  }
  generation_ = path_ + "/" + *name;
  return {};
}

std::expected<void, Error> DataFolder::expect_new() const {
  const auto is_restoring = file_exists(path_ + kRestoringName);
  if (!is_restoring) { return std::unexpected(is_restoring.error()); }
  if (*is_restoring) {
    return in_file(path_, {Errc::setup,
                           "a backup is being restored here; if that was interrupted or has failed, remove the folder "
                           "and restore again"});
  }
  auto generations = list_generations(path_);
  if (!generations) { return std::unexpected(std::move(generations.error())); }
  if (generations->empty()) { return {}; }
  const auto is_unfinished = file_exists(path_ + "/CREATING");
  if (!is_unfinished) { return std::unexpected(is_unfinished.error()); }
  if (*is_unfinished) { return {}; }
  return in_file(path_ + "/CURRENT",
                 {Errc::damaged,
                  "is missing, but there is data in " + generations->back() +
                      "; put the file back (one line: the generation's name), or move the whole data folder away: the "
                      "node then joins as a new member"});
}

std::expected<void, Error> DataFolder::remove_creation_marks() const {
  std::error_code code;
  if (fs::remove_all(path_ + kRestoringName, code); code) {
    return failure_code(path_, "remove what a restore left", code);
  }
  if (unlink((path_ + "/CREATING").c_str()) != 0 && errno != ENOENT) { return failure_errno(path_, "clean up"); }
  return {};
}

std::string DataFolder::next_generation() const {
  const std::uint64_t number =
      generation_ ? std::stoull(generation_->substr(generation_->size() - kGenerationDigits)) + 1 : 1;
  const std::string digits = std::to_string(number);
  return path_ + "/" + std::string(kGenerationPrefix) + std::string(kGenerationDigits - digits.size(), '0') + digits;
}

std::expected<std::string, Error> DataFolder::begin_generation() {
  if (!generation_) {
    // Must be durable before anything else is in the folder.
    if (auto marked = write_file(path_ + "/CREATING", ""); !marked) {
      return std::unexpected(std::move(marked.error()));
    }
    if (auto synced = sync_folder(path_); !synced) { return std::unexpected(std::move(synced.error())); }
  }
  std::string generation = next_generation();
  if (auto removed = remove_generation(generation); !removed) { return std::unexpected(std::move(removed.error())); }
  if (mkdir(generation.c_str(), kFolderMode) != 0) { return failure_errno(generation, "make the folder"); }
  if (auto synced = sync_folder(path_); !synced) { return std::unexpected(std::move(synced.error())); }
  return generation;
}

std::expected<void, Error> DataFolder::finish_generation() {
  const std::string generation = next_generation();
  if (auto synced = sync_folder(generation); !synced) { return synced; }
  const bool is_first = !generation_;
  if (auto named = switch_to(generation.substr(path_.size() + 1)); !named) { return named; }
  // The generation is in use whether this succeeds or not. The next start tries again.
  if (is_first) { static_cast<void>(unlink((path_ + "/CREATING").c_str())); }
  return {};
}

std::expected<void, Error> DataFolder::adopt(const std::string& generation) {
  auto begun = begin_generation();
  if (!begun) { return std::unexpected(std::move(begun.error())); }
  // Replaces the empty generation.
  if (std::rename(generation.c_str(), begun->c_str()) != 0) { return failure_errno(*begun, "put in place"); }
  // Must be durable before CURRENT names it. Otherwise a crash could leave only an empty generation.
  if (auto synced = sync_folder(path_); !synced) { return synced; }
  if (auto finished = finish_generation(); !finished) {
    // It may be there without being durable.
    static_cast<void>(unlink((path_ + "/CURRENT").c_str()));
    return finished;
  }
  // The restore is complete. What cannot be removed now is removed by the next start.
  [[maybe_unused]] const auto removed = remove_creation_marks();
  return {};
}

std::expected<std::vector<std::string>, Error> DataFolder::other_generations() const {
  const auto names = list_generations(path_);
  if (!names) { return std::unexpected(names.error()); }
  std::vector<std::string> others;
  for (const std::string& name : *names) {
    std::string generation = path_ + "/" + name;
    if (generation != generation_ && (!damage_ || damage_->kept != name)) { others.push_back(std::move(generation)); }
  }
  return others;
}

std::expected<void, Error> DataFolder::remove_other_generations() {
  const auto others = other_generations();
  if (!others) { return std::unexpected(others.error()); }
  for (const std::string& generation : *others) {
    if (auto removed = remove_generation(generation); !removed) { return removed; }
  }
  return {};
}

std::expected<std::vector<std::string>, Error> DataFolder::give_up_other_generations() {
  auto others = other_generations();
  const std::string begun = next_generation();
  if (!others || std::erase(*others, begun) == 0 || !others->empty()) { return others; }
  others->push_back(path_ + kGivenUpName);
  if (std::rename(begun.c_str(), others->back().c_str()) != 0) { return failure_errno(begun, "rename"); }
  return others;
}

std::expected<void, Error> DataFolder::sync() const {
  if (auto synced = sync_folder(*generation_); !synced) { return synced; }
  return sync_folder(path_);
}

std::expected<void, Error> DataFolder::find_damage() {
  const std::string path = path_ + kDamagedName;
  const auto is_there = file_exists(path);
  if (!is_there) { return std::unexpected(is_there.error()); }
  if (!*is_there) { return {}; }
  const auto file = File::open(path, O_RDONLY, "read");
  if (!file) { return std::unexpected(file.error()); }
  const auto size = file->size();
  if (!size) { return std::unexpected(size.error()); }
  std::string text(std::min(*size, kDamagedBytesMax), '\0');
  if (auto read = file->read_at(0, text); !read) { return read; }
  damage_ = parse_damage(text);
  if (!damage_) {
    return in_file(path, {Errc::damaged, "does not name a generation; remove the file, then everything in " + path_ +
                                             " is verified again"});
  }
  return {};
}

std::string generation_file(const std::string& path) {
  const fs::path file(path);
  const fs::path generation = file.parent_path().filename();
  return is_generation(generation.string()) ? (generation / file.filename()).string() : "";
}

std::expected<void, Error> condemn_folder(const std::string& path, const Error& cause, OldData old) {
  auto folder = DataFolder::open(path);
  if (!folder) { return std::unexpected(std::move(folder.error())); }
  if (!folder->generation()) { return in_file(path, cause); }
  return folder->condemn(cause, old);
}

bool Damage::keeps_data() const {
  return kept != kNoGeneration;
}

bool Damage::is_taken_back() const {
  return condemned == kNoGeneration;
}

bool Damage::is_refutable() const {
  return keeps_data() && kept == condemned && file.starts_with(kept + "/");
}

bool DataFolder::is_condemned() const {
  return damage_ && generation_ && path_ + "/" + damage_->condemned == *generation_;
}

std::expected<void, Error> DataFolder::condemn(const Error& cause, OldData old) {
  const std::string name = generation_->substr(path_.size() + 1);
  Damage damage{.condemned = name,
                .kept = old == OldData::kept ? name : std::string(kNoGeneration),
                .file = generation_file(cause.path),
                .why = cause.text};
  if (damage_ && damage_->keeps_data()) {
    if (cause.is_failed_read) {
      return std::unexpected(
          Error{Errc::io, cause.text + " (" + damage_->kept + " is set aside already, so this stays)"});
    }
    damage.kept = damage_->kept;
  }
  // On a full disk, DAMAGED needs the space of what holds no data.
  if (auto removed = remove_other_generations(); !removed) { return removed; }
  for (const char* ballast : {SegmentFiles::kReserveName, SegmentFiles::kNextName}) {
    static_cast<void>(unlink((*generation_ + "/" + ballast).c_str()));
  }
  if (auto removed = remove_seals(*generation_); !removed) { return removed; }
  return write_damage(std::move(damage));
}

std::expected<void, Error> DataFolder::write_damage(Damage damage) {
  const std::string text = damage.condemned + "\n" + damage.kept + "\n" + std::string(kBlamedFileKey) + damage.file +
                           "\n" + damage.why + "\n";
  if (auto written = put_in_place(path_, path_ + kDamagedName, text); !written) { return written; }
  damage_ = std::move(damage);
  return {};
}

std::expected<void, Error> DataFolder::empty_condemned() {
  if (!is_condemned() || damage_->kept == damage_->condemned) { return {}; }
  return remove_files_of(*generation_);
}

std::expected<std::vector<std::string>, Error> DataFolder::forget_damage() {
  if (!damage_) { return {}; }
  const std::string path = path_ + kDamagedName;
  if (unlink(path.c_str()) != 0 && errno != ENOENT) { return failure_errno(path, "remove"); }
  if (auto synced = sync_folder(path_); !synced) { return std::unexpected(std::move(synced.error())); }
  std::vector<std::string> left{path_ + "/" + damage_->kept};
  damage_.reset();
  if (left.front() == generation_ || !file_exists(left.front()).value_or(true)) { left.clear(); }
  return left;
}

// After a crash between the two steps, the copy is still condemned, and is verified again.
std::expected<void, Error> DataFolder::take_back() {
  WEIR_CHECK(damage_ && damage_->is_refutable());
  if (auto switched = switch_to(damage_->kept); !switched) { return switched; }
  const std::string none(kNoGeneration);
  return write_damage({.condemned = none, .kept = none, .file = damage_->file, .why = damage_->why});
}

std::expected<void, Error> DataFolder::switch_to(const std::string& name) {
  auto named = put_in_place(path_, path_ + "/CURRENT", name + "\n");
  if (named) { look_at(name); }
  return named;
}

std::expected<std::string, Error> DataFolder::save(const std::string& name) {
  const std::string generation = path_ + "/" + name;
  WEIR_CHECK(generation != generation_, name);
  std::string saved = path_ + "/saved-XXXXXX";
  if (mkdtemp(saved.data()) == nullptr) { return failure_errno(saved, "make the folder"); }
  auto done = write_file(saved + "/LOCK", "");
  if (done) { done = put_in_place(saved, saved + "/CURRENT", name + "\n"); }
  if (done) { done = sync_folder(path_); }
  if (done && std::rename(generation.c_str(), (saved + "/" + name).c_str()) != 0) {
    done = failure_errno(generation, "move");
  }
  if (done) { done = sync_folder(saved); }
  if (done) { done = sync_folder(path_); }
  if (!done) { return std::unexpected(std::move(done.error())); }
  return saved;
}

}  // namespace weir::storage
