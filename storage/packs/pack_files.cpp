#include "storage/packs/pack_files.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "raft/check.hpp"
#include "storage/direct_buffer.hpp"
#include "storage/file.hpp"
#include "storage/folder.hpp"
#include "storage/log/segment_files.hpp"
#include "storage/packs/pack_check.hpp"
#include "storage/row_format.hpp"

namespace weir::storage {
namespace {

constexpr std::string_view kPackPrefix = "pack-";
constexpr const char* kBegunPackName = "/pack.new";

/// Without its size; nullopt if `name` is not that of a pack.
std::optional<PackRecord> record_of_name(std::string_view name) {
  if (!name.starts_with(kPackPrefix)) { return std::nullopt; }
  std::string_view rest = name.substr(kPackPrefix.size());
  const auto take = [&rest](int base) {
    std::uint64_t number = 0;
    const char* const end = std::from_chars(rest.data(), rest.data() + rest.size(), number, base).ptr;
    rest.remove_prefix(std::min(rest.size(), static_cast<std::size_t>(end - rest.data()) + 1));
    return number;
  };
  const PackRecord record{.number = take(10), .copy = take(10), .checksum = take(16)};
  return pack_file_name(record) == name ? std::optional(record) : std::nullopt;
}

/// Whole pieces go past the page cache where the file system can, which saves filling and emptying it. The rest may
/// have any size, so it goes through the cache.
std::span<char> next_piece(const File& file, DirectBuffer& buffer, std::size_t bytes_left) {
  go_through(bytes_left >= File::kPieceBytes ? Through::disk : Through::page_cache, file.descriptor());
  return std::span(buffer).first(std::min(File::kPieceBytes, bytes_left));
}

/// Writes and flushes the file piece by piece, and verifies what the disk has.
std::expected<void, Error> write_pack(const std::string& path, const packs::PackBytes& bytes) {
  auto file = File::open(path, O_RDWR | O_CREAT | O_TRUNC, "create the file");
  if (!file) { return std::unexpected(std::move(file.error())); }
  DirectBuffer buffer(std::min(File::kPieceBytes, bytes.size()));
  for (std::size_t at = 0; at < bytes.size(); at += File::kPieceBytes) {
    const std::span<char> piece = next_piece(*file, buffer, bytes.size() - at);
    if (auto copied = bytes.read_at(at, piece); !copied) { return copied; }
    if (auto written = file->write_at(at, {piece.data(), piece.size()}); !written) { return written; }
    if (auto synced = file->sync(); !synced) { return synced; }
  }
  file->forget_cached();
  for (std::size_t at = 0; at < bytes.size(); at += File::kPieceBytes) {
    const std::span<char> piece = next_piece(*file, buffer, bytes.size() - at);
    if (auto read = file->read_at(at, piece); !read) { return read; }
    if (!bytes.has_at(at, std::string_view(piece))) {
      return in_file(path, {Errc::damaged, "is not what was written"});
    }
  }
  return {};
}

/// An error leaves no file.
std::expected<void, Error> store_pack(const std::string& generation, const DiskPack& pack,
                                      const packs::PackBytes& bytes) {
  const std::string begun = generation + kBegunPackName;
  const std::string& path = pack.file().path();
  auto stored = write_pack(begun, bytes);
  if (stored && std::rename(begun.c_str(), path.c_str()) != 0) { stored = failure_errno(path, "put in place"); }
  if (stored) { stored = sync_folder(generation); }
  if (!stored) {
    static_cast<void>(unlink(begun.c_str()));
    static_cast<void>(unlink(path.c_str()));
  }
  return stored;
}

/// Calls `work`, and once more with the reserve if the disk is full: packs let the log go.
template <class Work>
auto with_reserve(const std::weak_ptr<SegmentFiles>& segment_files, const Work& work) {
  auto result = work(nullptr);
  if (result || result.error().code != Errc::disk_full) { return result; }
  if (auto files = segment_files.lock()) {
    SegmentFiles::ReserveUse use(std::move(files));
    result = work(&use);
  }
  return result;
}

std::unexpected<Error> replaced_by_snapshot() {
  return std::unexpected(Error{Errc::gone, "a snapshot has replaced these packs"});
}

}  // namespace

std::string pack_file_name(const PackRecord& record) {
  std::array<char, 16> hex{};
  const std::string checksum(hex.data(), std::to_chars(hex.data(), hex.data() + hex.size(), record.checksum, 16).ptr);
  return std::string(kPackPrefix) + digits_of(raft::Index{record.number}) + "-" + std::to_string(record.copy) + "-" +
         std::string(hex.size() - checksum.size(), '0') + checksum + ".wpk";
}

std::expected<std::vector<PackRecord>, Error> packs_in(const std::string& generation) {
  std::vector<PackRecord> records;
  std::error_code code;
  for (std::filesystem::directory_iterator it(generation, code), end; !code && it != end; it.increment(code)) {
    auto record = record_of_name(it->path().filename().string());
    if (!record) { continue; }
    record->bytes = it->file_size(code);
    if (code) { break; }
    records.push_back(*record);
  }
  if (code) { return failure_code(generation, "list the folder", code); }
  std::ranges::sort(records, {}, [](const PackRecord& record) { return std::pair(record.number, record.copy); });
  return records;
}

DiskPack::DiskPack(std::shared_ptr<const SharedFile> generation, const PackRecord& record)
    : generation_(std::move(generation)), record_(record), file_(generation_->path() + "/" + pack_file_name(record)) {}

std::expected<File, Error> DiskPack::open() const {
  auto file = File::open(file_.path(), O_RDONLY);
  if (file) { return file; }
  if (!file_.is_missing()) { return std::unexpected(Error{Errc::io, std::move(file.error().text)}); }
  // A later snapshot does not wait for the holders of a generation before the last.
  if (generation_->is_dropped()) { return replaced_by_snapshot(); }
  return in_file(file_.path(), {Errc::damaged, "is missing"});
}

std::expected<void, Error> DiskPack::read_at(std::uint64_t offset, std::span<char> out) const {
  const auto file = open();
  if (!file) { return std::unexpected(file.error()); }
  return file->read_at(offset, out);
}

std::expected<void, Error> DiskPack::verify(
    Depth depth, const std::function<std::expected<void, Error>(std::size_t)>& looked_at) const {
  const auto file = open();
  if (!file) { return std::unexpected(file.error()); }
  file->forget_cached();
  const auto read_paced = [&](std::uint64_t offset, std::span<char> out) {
    auto read = file->read_at(offset, out);
    return read ? looked_at(out.size()) : read;
  };
  auto checked = depth == Depth::content ? packs::check_pack(read_paced, size(), number())
                                         : packs::check_checksums(read_paced, size(), number());
  if (!checked) { return in_file(file_.path(), std::move(checked.error())); }
  // These reads find the pages that the check has left in the cache.
  Xxh3 hash;
  std::string piece;
  for (std::uint64_t at = 0; at < size(); at += piece.size()) {
    piece.resize(std::min<std::uint64_t>(File::kPieceBytes, size() - at));
    if (auto read = file->read_at(at, piece); !read) { return read; }
    hash.add(piece);
  }
  if (hash.value() == record_.checksum) { return {}; }
  return in_file(file_.path(), {Errc::damaged, "does not match the checksum in its name"});
}

std::expected<std::shared_ptr<PackFiles>, Error> PackFiles::open(const std::string& generation,
                                                                 std::weak_ptr<SegmentFiles> segment_files) {
  static_cast<void>(unlink((generation + kBegunPackName).c_str()));
  const auto records = packs_in(generation);
  if (!records) { return std::unexpected(records.error()); }
  auto runs = PackRuns::open(generation);
  if (!runs) { return std::unexpected(std::move(runs.error())); }
  std::shared_ptr<PackFiles> files(new PackFiles(generation, std::move(segment_files), *std::move(runs)));
  for (const PackRecord& record : *records) {
    files->last_copy_ = std::max(files->last_copy_, record.copy);
    const auto older = files->replace(record.number, std::make_shared<DiskPack>(files->generation_, record));
    if (older && unlink(older->file().path().c_str()) != 0) {
      return failure_errno(older->file().path(), "remove what an earlier start left");
    }
  }
  return files;
}

PackFiles::PackFiles(const std::string& generation, std::weak_ptr<SegmentFiles> segment_files,
                     std::unique_ptr<PackRuns> runs)
    : segment_files_(std::move(segment_files)),
      runs_(std::move(runs)),
      generation_(std::make_shared<SharedFile>(generation)) {}

std::shared_ptr<SharedFile> PackFiles::generation() const {
  const std::scoped_lock lock(mutex_);
  return generation_;
}

PackFileMap PackFiles::files() const {
  const std::scoped_lock lock(mutex_);
  return packs_;
}

std::uint64_t PackFiles::bytes() const {
  const std::scoped_lock lock(mutex_);
  return bytes_;
}

PackFilePtr PackFiles::find(std::uint64_t number) const {
  const std::scoped_lock lock(mutex_);
  const PackFilePtr* const found = packs_.find(number);
  return found == nullptr ? nullptr : *found;
}

std::vector<DiskPackPtr> PackFiles::disk_packs() const {
  std::vector<DiskPackPtr> all;
  for (const PackFilePtr& file : files()) { all.push_back(std::static_pointer_cast<const DiskPack>(file)); }
  return all;
}

DiskPackPtr PackFiles::disk_pack(std::uint64_t number) const {
  return std::static_pointer_cast<const DiskPack>(find(number));
}

DiskPackPtr PackFiles::replace(std::uint64_t number, const DiskPackPtr& pack) {
  const PackFilePtr* const found = packs_.find(number);
  DiskPackPtr older = found == nullptr ? nullptr : std::static_pointer_cast<const DiskPack>(*found);
  if (older) {
    bytes_ -= older->size();
    sizes_.erase(sizes_.find(older->size()));
  }
  if (pack) {
    bytes_ += pack->size();
    sizes_.insert(pack->size());
    packs_.put(number, pack);
  } else {
    packs_.erase(number);
  }
  if (const auto files = segment_files_.lock()) { files->set_largest_pack(sizes_.empty() ? 0 : *sizes_.rbegin()); }
  return older;
}

std::expected<PackFilePtr, Error> PackFiles::put_checked(const packs::CheckedPack& checked) {
  const std::uint64_t number = checked.number();
  const packs::PackBytes& bytes = checked.bytes();
  const auto folder = generation();
  if (!folder) { return replaced_by_snapshot(); }
  const PackRecord record{
      .number = number, .copy = ++last_copy_, .bytes = bytes.size(), .checksum = xxh3(bytes.parts())};
  const auto pack = std::make_shared<DiskPack>(folder, record);
  auto stored = with_reserve(segment_files_, [&](SegmentFiles::ReserveUse* /*use*/) -> std::expected<void, Error> {
    if (const auto files = segment_files_.lock(); files && !files->may_take_pack(bytes.size())) {
      return in_file(pack->file().path(), {Errc::disk_full, "would leave no room for a checkpoint"});
    }
    return store_pack(folder->path(), *pack, bytes);
  });
  if (const auto files = segment_files_.lock(); files && stored) { files->took(bytes.size()); }

  const std::scoped_lock lock(mutex_);
  if (!generation_) { return replaced_by_snapshot(); }
  if (!stored) { return std::unexpected(std::move(stored.error())); }
  if (const auto older = replace(number, pack)) {
    WEIR_CHECK(older->record().copy < record.copy, number, record.copy);  // a start keeps the highest
    older->file_.remove_when_unused(segment_files_);
  }
  return PackFilePtr(pack);
}

void PackFiles::remove(std::span<const std::uint64_t> numbers) {
  const std::scoped_lock lock(mutex_);
  for (const std::uint64_t number : numbers) {
    if (const auto removed = replace(number, nullptr)) { removed->file_.remove_when_unused(segment_files_); }
  }
}

std::expected<IdRuns, Error> PackFiles::index(std::span<const IndexedPack> packs, const KeysOf& keys_of,
                                              OldKeys old_keys) {
  const auto folder = generation();
  if (!folder) { return replaced_by_snapshot(); }
  // No pack is written meanwhile, and a merge of all keys may take minutes. But a full disk cannot spare its file.
  if (const auto files = segment_files_.lock()) { runs_->pace_merges(files->space(0) == DiskSpace::enough); }
  auto updated = with_reserve(segment_files_, [&](SegmentFiles::ReserveUse* use) {
    const auto next_keys = [&](const PackFilePtr& file, std::vector<KeyedPlace>& keys) -> std::expected<void, Error> {
      if (!generation()) { return replaced_by_snapshot(); }
      if (use != nullptr) { use->goes_on(); }
      return keys_of(file, keys);
    };
    return runs_->update(packs, next_keys, old_keys);
  });
  if (!generation()) { return replaced_by_snapshot(); }
  if (!updated) { return std::unexpected(std::move(updated.error())); }
  return SegmentFiles::closed_by(segment_files_, runs_->runs());
}

void PackFiles::forget_runs_behind(raft::Index index) {
  if (const auto folder = generation()) { runs_->forget_behind(index); }
}

void PackFiles::suspect(std::uint64_t number) {
  const std::scoped_lock lock(mutex_);
  suspects_.insert(number);
}

std::set<std::uint64_t> PackFiles::take_suspects() {
  const std::scoped_lock lock(mutex_);
  return std::exchange(suspects_, {});
}

std::shared_ptr<SharedFile> PackFiles::retire() {
  const std::scoped_lock lock(mutex_);
  packs_ = {};
  sizes_.clear();
  bytes_ = 0;
  return std::exchange(generation_, nullptr);
}

}  // namespace weir::storage
