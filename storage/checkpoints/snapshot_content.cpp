#include "storage/checkpoints/snapshot_content.hpp"

#include <fcntl.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "raft/check.hpp"
#include "storage/file.hpp"
#include "storage/row_format.hpp"

namespace weir::storage {
namespace {

constexpr std::size_t kManifestFixedSize = 40;
/// A list with packs has a version of its own and a longer head. Older builds refuse it.
constexpr std::uint16_t kVersionWithPacks = 4;
constexpr std::size_t kFixedSizeWithPacks = 48;
constexpr std::size_t kPackPartSize = 24;
constexpr std::uint64_t kPackPartsMax = std::uint64_t{1} << 21U;
/// A piece ends with the block in which it has reached this many files, because the receiver flushes each of them.
constexpr std::ptrdiff_t kFilesOfPiece = 64;
constexpr std::size_t kCheckpointPartSize = 16;
constexpr std::size_t kSegmentPartSize = 24;
/// Enough for 64 TiB of files of the usual size. A list that claims more is invalid.
constexpr std::uint64_t kPartsMax = std::uint64_t{1} << 18U;
constexpr std::uint64_t kFramedBlockBytes = kBlockBytes + kBlockChecksumBytes;

std::uint64_t blocks_of(std::uint64_t bytes, std::uint64_t block_bytes) {
  return (bytes + block_bytes - 1) / block_bytes;
}

bool lists_packs(std::string_view manifest) {
  return load<std::uint16_t>(manifest.data() + kVersionOffset) >= kVersionWithPacks;
}

/// What a generation consists of at one moment.
struct FilesAtOnce {
  std::shared_ptr<const Segments> segments;
  std::vector<CheckpointRecord> checkpoints;
  raft::Index sendable;
  std::vector<DiskPackPtr> packs;
};

// A pack is removed only once the checkpoint that can be sent no longer lists it, and the log only once its packs are
// there. So none is missing if neither has changed while the packs were listed.
FilesAtOnce files_at_once(const CurrentFiles& current) {
  for (;;) {
    FilesAtOnce files{
        .segments = current.segments(), .checkpoints = current.checkpoints()->records(), .sendable = {}, .packs = {}};
    files.sendable = sendable_index(files.checkpoints, first_index_of(files.segments->back()));
    files.packs = current.packs()->disk_packs();
    if (current.snapshot_index() == files.sendable && current.segments() == files.segments) { return files; }
  }
}

}  // namespace

std::uint64_t SnapshotManifest::file_bytes() const {
  std::uint64_t bytes = 0;
  for (const CheckpointPart& part : checkpoints) { bytes += part.bytes; }
  for (const SegmentPart& part : segments) { bytes += part.bytes; }
  for (const PackRecord& part : packs) { bytes += part.bytes; }
  return bytes;
}

std::string encode_manifest(const SnapshotManifest& manifest) {
  const std::size_t fixed_size = manifest.packs.empty() ? kManifestFixedSize : kFixedSizeWithPacks;
  std::string out(fixed_size + manifest.packs.size() * kPackPartSize +
                      manifest.checkpoints.size() * kCheckpointPartSize + manifest.segments.size() * kSegmentPartSize,
                  '\0');
  store(out.data() + 16, manifest.index.value);
  store(out.data() + 24, manifest.term.value);
  store(out.data() + 32, static_cast<std::uint32_t>(manifest.checkpoints.size()));
  store(out.data() + 36, static_cast<std::uint32_t>(manifest.segments.size()));
  if (!manifest.packs.empty()) { store(out.data() + 40, static_cast<std::uint32_t>(manifest.packs.size())); }
  char* at = out.data() + fixed_size;
  for (const auto& part : manifest.checkpoints) {
    store(at, part.index.value);
    store(at + 8, part.bytes);
    at += kCheckpointPartSize;
  }
  for (const auto& part : manifest.segments) {
    store(at, part.record.first_index.value);
    store(at + 8, part.record.segment_id);
    store(at + 16, part.bytes);
    at += kSegmentPartSize;
  }
  for (const PackRecord& part : manifest.packs) {
    store(at, part.number);
    store(at + 8, part.bytes);
    store(at + 16, part.checksum);
    at += kPackPartSize;
  }
  seal(out, Magic::snapshot, manifest.packs.empty() ? kRowVersion : kVersionWithPacks);
  return out;
}

std::optional<std::uint64_t> manifest_bytes(std::string_view bytes) {
  if (bytes.size() < kManifestFixedSize) { return std::nullopt; }
  const std::size_t fixed_size = lists_packs(bytes) ? kFixedSizeWithPacks : kManifestFixedSize;
  if (bytes.size() < fixed_size) { return std::nullopt; }
  const std::uint64_t packs = lists_packs(bytes) ? load<std::uint32_t>(bytes.data() + 40) : 0;
  const std::uint64_t checkpoints = load<std::uint32_t>(bytes.data() + 32);
  const std::uint64_t segments = load<std::uint32_t>(bytes.data() + 36);
  if (checkpoints > kPartsMax || segments > kPartsMax || packs > kPackPartsMax) { return 0; }
  return fixed_size + packs * kPackPartSize + checkpoints * kCheckpointPartSize + segments * kSegmentPartSize;
}

std::expected<SnapshotManifest, Error> decode_manifest(std::string_view bytes) {
  if (auto ok =
          check_prefix(bytes, Magic::snapshot, kManifestFixedSize, "the snapshot's list of files", kVersionWithPacks);
      !ok) {
    return std::unexpected(std::move(ok.error()));
  }
  if (manifest_bytes(bytes) != bytes.size()) { return damaged("the snapshot's list of files has a wrong size"); }
  SnapshotManifest manifest{.index = raft::Index{load_u64(bytes, 16)},
                            .term = raft::Term{load_u64(bytes, 24)},
                            .checkpoints = {},
                            .segments = {}};
  manifest.checkpoints.resize(load<std::uint32_t>(bytes.data() + 32));
  manifest.segments.resize(load<std::uint32_t>(bytes.data() + 36));
  if (lists_packs(bytes)) { manifest.packs.resize(load<std::uint32_t>(bytes.data() + 40)); }
  std::size_t at = lists_packs(bytes) ? kFixedSizeWithPacks : kManifestFixedSize;
  for (auto& part : manifest.checkpoints) {
    part = {.index = raft::Index{load_u64(bytes, at)}, .bytes = load_u64(bytes, at + 8)};
    at += kCheckpointPartSize;
  }
  for (auto& part : manifest.segments) {
    part = {.record = {raft::Index{load_u64(bytes, at)}, load_u64(bytes, at + 8)}, .bytes = load_u64(bytes, at + 16)};
    at += kSegmentPartSize;
  }
  for (PackRecord& part : manifest.packs) {
    part = {.number = load_u64(bytes, at), .bytes = load_u64(bytes, at + 8), .checksum = load_u64(bytes, at + 16)};
    at += kPackPartSize;
  }
  if (std::ranges::adjacent_find(manifest.packs, std::greater_equal(), &PackRecord::number) != manifest.packs.end()) {
    return damaged("the snapshot's packs are out of order");
  }
  return manifest;
}

std::uint64_t framed_bytes(std::uint64_t content_bytes) {
  return content_bytes + blocks_of(content_bytes, kBlockBytes) * kBlockChecksumBytes;
}

std::optional<std::uint64_t> content_bytes(std::uint64_t framed_bytes) {
  const std::uint64_t checksums = blocks_of(framed_bytes, kFramedBlockBytes) * kBlockChecksumBytes;
  if (framed_bytes <= checksums) { return std::nullopt; }
  const std::uint64_t content = framed_bytes - checksums;
  return storage::framed_bytes(content) == framed_bytes ? std::optional(content) : std::nullopt;
}

std::uint64_t block_checksum(std::string_view block, std::uint64_t number, std::uint64_t snapshot_number) {
  return xxh3(block, snapshot_number + number);
}

std::expected<std::unique_ptr<SnapshotSource>, Error> SnapshotSource::make(
    const CurrentFiles& files, std::uint64_t incarnation, std::optional<std::span<const std::uint64_t>> only) {
  auto [segments, records, index, packs] = files_at_once(files);
  if (index == raft::Index{}) { return nullptr; }
  std::erase_if(
      packs, [&only](const DiskPackPtr& pack) { return only && !std::ranges::binary_search(*only, pack->number()); });
  SnapshotManifest manifest{.index = index, .term = {}, .checkpoints = {}, .segments = {}};
  for (const CheckpointRecord& record : records) {
    if (record.index > index) { break; }
    manifest.checkpoints.push_back({.index = record.index, .bytes = record.file_bytes});
    manifest.term = record.term;
  }
  for (const auto& segment : *segments) {
    if (segment->record.first_index > index) { break; }
    manifest.segments.push_back({.record = segment->record, .bytes = segment->used_bytes()});
  }
  // A copy that replaces a damaged one gives the snapshot another number.
  std::uint64_t seed = incarnation;
  for (const DiskPackPtr& pack : packs) {
    manifest.packs.push_back(pack->record());
    seed += pack->record().copy;
  }
  auto newest = files.checkpoints()->read(index);
  if (!newest) { return std::unexpected(std::move(newest.error())); }
  std::unique_ptr<SnapshotSource> source(new SnapshotSource());
  source->pack_files_ = files.packs();
  source->list_ = encode_manifest(manifest);
  source->content_bytes_ = source->list_.size();
  source->hashed_to_ = source->list_.size();
  for (const DiskPackPtr& pack : packs) { source->add_file({pack, &pack->file()}, pack->size(), pack.get()); }
  for (std::size_t i = 0; i < manifest.checkpoints.size(); ++i) {
    source->add_file(records[i].file, manifest.checkpoints[i].bytes);
  }
  for (std::size_t i = 0; i < manifest.segments.size(); ++i) {
    source->add_file((*segments)[i]->file, manifest.segments[i].bytes);
  }
  source->snapshot_ = {.index = index,
                       .term = manifest.term,
                       .number = xxh3(source->list_, seed),
                       .size = framed_bytes(source->content_bytes_),
                       .config = std::move(newest->config)};
  return source;
}

void SnapshotSource::add_file(std::shared_ptr<const SharedFile> file, std::uint64_t size, const DiskPack* pack) {
  parts_.push_back({.file = std::move(file), .begin = content_bytes_, .end = content_bytes_ + size, .pack = pack});
  content_bytes_ += size;
}

bool SnapshotSource::has_dropped_file() const {
  return std::ranges::any_of(parts_, [](const Part& part) { return part.file->is_dropped(); });
}

bool SnapshotSource::has_dropped_pack() const {
  return std::ranges::any_of(parts_, [](const Part& part) { return part.pack != nullptr && part.file->is_dropped(); });
}

std::ptrdiff_t SnapshotSource::files_before(std::uint64_t offset) const {
  return std::ranges::lower_bound(parts_, offset, {}, &Part::begin) - parts_.begin();
}

std::expected<void, Error> SnapshotSource::read_content(std::uint64_t offset, std::span<char> out) {
  if (offset < list_.size()) {
    const std::size_t count = list_.copy(out.data(), out.size(), offset);
    out = out.subspan(count);
    offset += count;
  }
  for (auto part = std::ranges::upper_bound(parts_, offset, {}, &Part::end); !out.empty(); ++part) {
    WEIR_CHECK(part != parts_.end(), offset, out.size());
    const std::size_t count = std::min<std::uint64_t>(out.size(), part->end - offset);
    auto read = part->pack != nullptr ? read_pack(*part, offset - part->begin, out.first(count))
                                      : read_part(*part, offset - part->begin, out.first(count));
    if (!read) { return read; }
    out = out.subspan(count);
    offset += count;
  }
  return {};
}

std::expected<void, Error> SnapshotSource::read_part(const Part& part, std::uint64_t offset, std::span<char> out) {
  if (!open_ || open_->path() != part.file->path()) {
    open_.reset();
    auto file = File::open(part.file->path(), O_RDONLY);
    if (!file) { return part.file->open_failed(std::move(file.error())); }
    open_.emplace(*std::move(file));
  }
  return open_->read_at(offset, out);
}

// A damaged pack is no damage of the log: the node fetches it from a peer, and then has another snapshot.
std::expected<void, Error> SnapshotSource::read_pack(const Part& part, std::uint64_t offset, std::span<char> out) {
  auto read = part.pack->read_at(offset, out);
  const std::uint64_t begin = part.begin + offset;
  const std::uint64_t end = begin + out.size();
  if (read && begin <= hashed_to_ && hashed_to_ < end) {
    hash_.add(std::string_view(out.data(), out.size()).substr(hashed_to_ - begin));
    hashed_to_ = end;
    if (end == part.end) {
      const bool is_right = std::exchange(hash_, Xxh3()).value() == part.pack->record().checksum;
      wrong_pack_ = is_right ? nullptr : part.pack;
      if (!is_right) { hashed_to_ = part.begin; }
    }
  }
  if (read && wrong_pack_ == part.pack && end == part.end) {
    read = in_file(part.file->path(), {Errc::damaged, "does not match its checksum"});
  }
  if (read) { return {}; }
  has_bad_pack_ = true;
  pack_files_->suspect(part.pack->number());
  return std::unexpected(Error{Errc::gone, "no snapshot can be sent until a pack is repaired: " + read.error().text});
}

std::expected<raft::Bytes, Error> SnapshotSource::read(std::uint64_t offset, std::size_t bytes_max) {
  WEIR_CHECK(offset <= snapshot_.size && bytes_max > 0, offset, snapshot_.size);
  const std::uint64_t end = offset + std::min<std::uint64_t>(bytes_max, snapshot_.size - offset);
  std::string out;
  // Reads whole blocks. Their edges are cut off afterwards.
  std::uint64_t number = offset / kFramedBlockBytes;
  const std::uint64_t begin = number * kFramedBlockBytes;
  const std::ptrdiff_t files_max = files_before(number * kBlockBytes) + kFilesOfPiece;
  for (; begin + out.size() < end; ++number) {
    const std::uint64_t at = number * kBlockBytes;
    if (files_before(at) >= files_max) { break; }
    const std::uint64_t size = std::min(kBlockBytes, content_bytes_ - at);
    const std::size_t old_size = out.size();
    out.resize(old_size + size + kBlockChecksumBytes);
    const std::span<char> block(out.data() + old_size, size);
    if (auto read = read_content(at, block); !read) { return std::unexpected(std::move(read.error())); }
    store(out.data() + old_size + size, block_checksum({block.data(), block.size()}, number, snapshot_.number));
  }
  out.resize(std::min<std::uint64_t>(out.size(), end - begin));
  out.erase(0, std::min<std::uint64_t>(offset - begin, out.size()));
  return raft::Bytes::own(std::move(out));
}

}  // namespace weir::storage
