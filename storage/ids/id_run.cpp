#include "storage/ids/id_run.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <list>
#include <optional>
#include <utility>

#include "storage/direct_buffer.hpp"
#include "storage/file.hpp"
#include "storage/ids/id_buckets.hpp"
#include "storage/ids/id_filter.hpp"
#include "storage/ids/id_run_merge.hpp"
#include "storage/ids/id_sorter.hpp"
#include "storage/row_format.hpp"

namespace weir::storage {
namespace {

constexpr std::size_t kHeadSize = 64;
constexpr std::size_t kRunBlockBytes = 4096;
constexpr std::size_t kRecordBytes = 16;
constexpr std::size_t kRecordsOfBlock = (kRunBlockBytes - kChecksumEnd) / kRecordBytes;
/// The head has a block of its own, so that blocks are pages.
constexpr std::uint64_t kBlocksBegin = kRunBlockBytes;
/// How much is written and flushed at a time, past the page cache. A flush of the log never waits longer than for this,
/// and the cache keeps what others read.
constexpr std::size_t kPieceBlocks = File::kPieceBytes / kRunBlockBytes;
/// How much is read at a time from each run that is merged.
constexpr std::size_t kMergedBlocks = 512;
static_assert(kRunBlockBytes % kDirectAlignment == 0 && kBlocksBegin % kDirectAlignment == 0);
constexpr std::size_t kVerifiedBlocks = 256;
/// A number of the filter's lines.
constexpr std::size_t kTailPieceBytes = std::size_t{256} << 10U;

using Piece = DirectBuffer;

/// An empty buffer whose memory is aligned for writes past the page cache.
Piece new_piece(std::size_t blocks) {
  Piece piece;
  piece.reserve(blocks * kRunBlockBytes);
  return piece;
}

using Record = IdRecord;

Record record_in(std::string_view block, std::size_t number) {
  const std::size_t at = kChecksumEnd + number * kRecordBytes;
  return {load_u64(block, at), load_u64(block, at + 8)};
}

/// Seeded with the block's number, so that no block is taken for another.
std::uint64_t checksum_of_block(std::string_view block, std::uint64_t number) {
  return xxh3(block.substr(kChecksumEnd, kRunBlockBytes - kChecksumEnd), number);
}

std::uint64_t blocks_for(std::uint64_t records) {
  return (records + kRecordsOfBlock - 1) / kRecordsOfBlock;
}

struct Head {
  raft::Index first;
  raft::Index last;
  std::uint64_t count = 0;
  std::uint64_t filter_bytes = 0;
  std::uint64_t tail_checksum = 0;  ///< of the fences and the filter
};

std::string encode_head(const Head& head) {
  std::string out(kHeadSize, '\0');
  store(out.data() + 16, head.first.value);
  store(out.data() + 24, head.last.value);
  store(out.data() + 32, head.count);
  store(out.data() + 40, head.filter_bytes);
  store(out.data() + 48, head.tail_checksum);
  seal(out, Magic::id_run);
  return out;
}

std::expected<Head, Error> decode_head(std::string_view bytes) {
  if (auto ok = check_prefix(bytes, Magic::id_run, kHeadSize, "the run's head"); !ok) {
    return std::unexpected(std::move(ok.error()));
  }
  return Head{.first = raft::Index{load_u64(bytes, 16)},
              .last = raft::Index{load_u64(bytes, 24)},
              .count = load_u64(bytes, 32),
              .filter_bytes = load_u64(bytes, 40),
              .tail_checksum = load_u64(bytes, 48)};
}

class FileRun final : public IdRun {
 public:
  FileRun(File file, const Head& head, std::vector<std::uint64_t> fences, IdFilter filter)
      : file_(std::move(file)), head_(head), fences_(std::move(fences)), filter_(std::move(filter)) {}

  [[nodiscard]] raft::Index first_index() const override { return head_.first; }
  [[nodiscard]] raft::Index last_index() const override { return head_.last; }
  [[nodiscard]] std::uint64_t size() const override { return head_.count; }
  [[nodiscard]] std::size_t memory_bytes() const override {
    return sizeof(*this) + fences_.size() * sizeof(std::uint64_t) + filter_.memory_bytes();
  }
  [[nodiscard]] std::uint64_t disk_bytes() const override {
    return kBlocksBegin + fences_.size() * (kRunBlockBytes + sizeof(std::uint64_t)) + head_.filter_bytes;
  }
  [[nodiscard]] bool may_contain(IdKey key) const override { return filter_.may_contain(key); }
  void add_candidates(std::span<const IdKey> keys, std::vector<std::uint32_t>& numbers) const override {
    filter_.add_candidates(keys, numbers);
  }
  [[nodiscard]] bool is_damaged() const override { return is_damaged_.load(std::memory_order_relaxed); }

  [[nodiscard]] std::expected<void, Error> find(IdKey key, std::vector<IdPlace>& places) const override {
    const std::uint64_t low = key.value << Record::kOrdinalBits;
    const std::uint64_t high = low | Record::kOrdinalMax;
    // Places of one key may begin in the middle of a block and continue in the next.
    auto block = static_cast<std::uint64_t>(std::ranges::lower_bound(fences_, low) - fences_.begin());
    block -= block > 0 ? 1 : 0;
    std::string bytes(kRunBlockBytes, '\0');
    for (; block < fences_.size() && fences_[block] <= high; ++block) {
      if (auto read = read_blocks(block, bytes); !read) { return read; }
      for (std::size_t number = 0; number < records_in(block); ++number) {
        const Record record = record_in(bytes, number);
        if (record.key() == key) { places.push_back(record.place()); }
      }
    }
    return {};
  }

  [[nodiscard]] std::expected<void, Error> verify(
      const std::function<std::expected<void, Error>(std::size_t)>& looked_at) const override {
    std::string bytes;
    for (std::uint64_t block = 0; block < fences_.size(); block += kVerifiedBlocks) {
      bytes.resize(std::min<std::uint64_t>(kVerifiedBlocks, fences_.size() - block) * kRunBlockBytes);
      if (auto read = read_blocks(block, bytes); !read) { return read; }
      if (auto goes_on = looked_at(bytes.size()); !goes_on) { return goes_on; }
    }
    return {};
  }

  [[nodiscard]] std::uint64_t block_count() const { return fences_.size(); }
  [[nodiscard]] std::size_t records_in(std::uint64_t block) const {
    return std::min<std::uint64_t>(kRecordsOfBlock, head_.count - block * kRecordsOfBlock);
  }
  /// Opens the same file for reads past the page cache; nullopt if that is not possible.
  [[nodiscard]] std::optional<File> past_cache() const {
    auto file = File::open(file_.path(), O_RDONLY);
    return file && go_through(Through::disk, file->descriptor()) ? std::optional(*std::move(file)) : std::nullopt;
  }
  /// Reads and verifies as many blocks as fit into `bytes`, through `past_cache` if that works.
  [[nodiscard]] std::expected<void, Error> read_blocks(std::uint64_t first, std::span<char> bytes,
                                                       const std::optional<File>& past_cache = std::nullopt) const {
    const std::uint64_t begin = kBlocksBegin + first * kRunBlockBytes;
    if (!past_cache || !past_cache->read_at(begin, bytes)) {
      if (auto read = file_.read_at(begin, bytes); !read) { return give_up(read.error().text); }
    }
    for (std::size_t at = 0; at < bytes.size(); at += kRunBlockBytes, ++first) {
      const std::string_view block(bytes.data() + at, kRunBlockBytes);
      if (load_u64(block, 0) == checksum_of_block(block, first)) { continue; }
      return give_up("block " + std::to_string(first) + " does not match its checksum");
    }
    return {};
  }

 private:
  /// Checkpoints or packs have the same ids, so this does not make the node damaged. A run that was made again may have
  /// the name of this one, which look-ups under way still read.
  [[nodiscard]] std::unexpected<Error> give_up(const std::string& why) const {
    if (!is_damaged_.exchange(true) && file_.is_in_place()) { static_cast<void>(unlink(file_.path().c_str())); }
    return in_file(file_.path(), {Errc::io, why + "; the file is removed, and made again"});
  }

  const File file_;
  const Head head_;
  const std::vector<std::uint64_t> fences_;  ///< the first key_and_ordinal of each block
  const IdFilter filter_;
  mutable std::atomic<bool> is_damaged_ = false;
};

/// Writes records, which must come in order.
class Writer {
 public:
  /// `count_max`: the most records that will come. It determines the size of the filter.
  static std::expected<Writer, Error> begin(const std::string& path, std::uint64_t count_max) {
    auto file = File::open(path, O_WRONLY | O_CREAT | O_TRUNC, "create the file");
    if (!file) { return std::unexpected(std::move(file.error())); }
    return Writer(*std::move(file), count_max);
  }

  std::expected<void, Error> add(std::span<const Record> records) {
    while (!records.empty()) {
      const auto part = records.first(std::min(records.size(), kRecordsOfBlock - in_block_));
      records = records.subspan(part.size());
      add_to_block(part);
      if (in_block_ > 0 || piece_.size() < kPieceBlocks * kRunBlockBytes) { continue; }
      if (auto written = write_piece(); !written) { return written; }
    }
    return {};
  }

  std::expected<void, Error> finish(raft::Index first, raft::Index last) {
    if (auto written = write_piece(); !written) { return written; }
    go_through(Through::page_cache, file_.descriptor());
    std::string tail(fences_.size() * sizeof(std::uint64_t), '\0');
    for (std::size_t number = 0; number < fences_.size(); ++number) {
      store(tail.data() + number * 8, fences_[number]);
    }
    filter_.append_to(tail);
    if (auto written = file_.write_in_pieces(end_, tail); !written) { return written; }
    const Head head{.first = first,
                    .last = last,
                    .count = count_,
                    .filter_bytes = filter_.memory_bytes(),
                    .tail_checksum = xxh3(tail)};
    if (auto written = file_.write_at(0, encode_head(head)); !written) { return written; }
    return file_.sync();
  }

 private:
  Writer(File file, std::uint64_t count_max) : file_(std::move(file)), filter_(count_max) {
    go_through(Through::disk, file_.descriptor());
  }

  void add_to_block(std::span<const Record> records) {
    if (in_block_ == 0) {
      fences_.push_back(records.front().key_and_ordinal);
      piece_.resize(piece_.size() + kRunBlockBytes, '\0');
    }
    char* at = piece_.data() + piece_.size() - kRunBlockBytes + kChecksumEnd + in_block_ * kRecordBytes;
    for (const Record& record : records) {
      store(at, record.key_and_ordinal);
      store(at + 8, record.log_index);
      at += kRecordBytes;
      filter_.add(record.key());
    }
    count_ += records.size();
    in_block_ = (in_block_ + records.size()) % kRecordsOfBlock;
  }

  /// Writes a piece and flushes it, like File::write_in_pieces.
  std::expected<void, Error> write_piece() {
    for (std::size_t at = 0; at < piece_.size(); at += kRunBlockBytes, ++blocks_) {
      store(piece_.data() + at, checksum_of_block({piece_.data() + at, kRunBlockBytes}, blocks_));
    }
    if (auto written = file_.write_at(end_, {piece_.data(), piece_.size()}); !written) { return written; }
    end_ += piece_.size();
    piece_.clear();
    return file_.sync();
  }

  File file_;
  IdFilter filter_;
  std::vector<std::uint64_t> fences_;
  Piece piece_ = new_piece(kPieceBlocks);
  std::size_t in_block_ = 0;
  std::uint64_t blocks_ = 0;
  std::uint64_t count_ = 0;
  std::uint64_t end_ = kBlocksBegin;
};

/// The records of a run, block by block.
class Reader {
 public:
  explicit Reader(const FileRun& run) : run_(&run), file_(run.past_cache()) {}

  /// Reads ahead, so that a block's worth of records is at hand, unless the run ends before.
  std::expected<void, Error> fill() {
    if (at_hand_.size() >= kRecordsOfBlock || block_ == run_->block_count()) { return {}; }
    if (block_ == piece_end_) {
      const std::uint64_t count = std::min<std::uint64_t>(kMergedBlocks, run_->block_count() - block_);
      piece_.resize(count * kRunBlockBytes);
      piece_begin_ = block_;
      piece_end_ = block_ + count;
      if (auto read = run_->read_blocks(block_, piece_, file_); !read) { return read; }
    }
    const std::string_view block(piece_.data() + (block_ - piece_begin_) * kRunBlockBytes, kRunBlockBytes);
    const std::size_t count = run_->records_in(block_++);
    for (std::size_t number = 0; number < count; ++number) { at_hand_.push_back(record_in(block, number)); }
    return {};
  }
  /// No record that is still on disk is less than this one; nullopt if there is none.
  [[nodiscard]] std::optional<Record> bound() const {
    return block_ == run_->block_count() ? std::nullopt : std::optional(at_hand_.back());
  }
  /// Moves the records up to `last` to the end of `taken`; all that are at hand if it is nullopt.
  void take(const std::optional<Record>& last, std::vector<Record>& taken) {
    const auto end = last ? std::ranges::upper_bound(at_hand_, *last) : at_hand_.end();
    taken.insert(taken.end(), at_hand_.begin(), end);
    at_hand_.erase(at_hand_.begin(), end);
  }

 private:
  const FileRun* run_;
  std::optional<File> file_;
  Piece piece_ = new_piece(kMergedBlocks);
  std::uint64_t piece_begin_ = 0;
  std::uint64_t piece_end_ = 0;
  std::uint64_t block_ = 0;  ///< the next to be read
  std::vector<Record> at_hand_;
};

/// What follows a run's blocks.
struct Tail {
  std::vector<std::uint64_t> fences;
  IdFilter filter;
  std::uint64_t checksum = 0;
};

/// Reads in pieces that fit into the processor's cache, as the filters of a start may have hundreds of MiB.
std::expected<Tail, Error> read_tail(const File& file, std::uint64_t at, std::uint64_t blocks,
                                     std::uint64_t filter_bytes) {
  Xxh3 hash;
  std::string piece;
  const auto read = [&](std::uint64_t bytes) -> std::expected<void, Error> {
    piece.resize(std::min<std::uint64_t>(bytes, kTailPieceBytes));
    if (auto found = file.read_at(at, piece); !found) { return found; }
    at += piece.size();
    hash.add(piece);
    return {};
  };
  Tail tail{.fences = std::vector<std::uint64_t>(blocks), .filter = IdFilter::of_size(filter_bytes)};
  for (std::uint64_t block = 0; block < blocks;) {
    if (auto found = read((blocks - block) * sizeof(std::uint64_t)); !found) { return std::unexpected(found.error()); }
    for (std::size_t from = 0; from < piece.size(); from += sizeof(std::uint64_t)) {
      tail.fences[block++] = load_u64(piece, from);
    }
  }
  for (std::uint64_t from = 0; from < filter_bytes; from += piece.size()) {
    if (auto found = read(filter_bytes - from); !found) { return std::unexpected(found.error()); }
    tail.filter.load(from, piece);
  }
  tail.checksum = hash.value();
  return tail;
}

}  // namespace

std::string id_run_file_name(raft::Index first, raft::Index last, std::string_view chain) {
  return std::string(chain) + "-" + digits_of(first) + "-" + digits_of(last) + ".wid";
}

std::expected<std::shared_ptr<const IdRun>, Error> open_id_run(const std::string& path) {
  auto file = File::open(path, O_RDONLY);
  if (!file) { return std::unexpected(std::move(file.error())); }
  const auto size = file->size();
  if (!size) { return std::unexpected(size.error()); }
  std::array<char, kHeadSize> bytes{};
  if (auto read = file->read_at(0, bytes); !read) { return std::unexpected(std::move(read.error())); }
  const auto head = decode_head({bytes.data(), bytes.size()});
  if (!head) { return in_file(path, head.error()); }
  const std::uint64_t blocks = blocks_for(head->count);
  const std::uint64_t tail = kBlocksBegin + blocks * kRunBlockBytes;
  // Each size is compared with the file's before they are added up, so the sum cannot wrap.
  const bool fits = head->count <= *size && head->filter_bytes <= *size && head->first <= head->last &&
                    IdFilter::is_size(head->filter_bytes) &&
                    tail + blocks * sizeof(std::uint64_t) + head->filter_bytes == *size;
  if (!fits) { return in_file(path, {Errc::damaged, "has another size than its head says"}); }
  auto rest = read_tail(*file, tail, blocks, head->filter_bytes);
  if (!rest) { return std::unexpected(std::move(rest.error())); }
  if (rest->checksum != head->tail_checksum) {
    return in_file(path, {Errc::damaged, "its filter does not match its checksum"});
  }
  return std::make_shared<const FileRun>(*std::move(file), *head, std::move(rest->fences), std::move(rest->filter));
}

std::expected<void, Error> write_id_run(const std::string& path, raft::Index first, raft::Index last,
                                        const IdBuckets& ids) {
  auto writer = Writer::begin(path, ids.size());
  if (!writer) { return std::unexpected(std::move(writer.error())); }
  IdSorter sorter;
  std::vector<Record> bucket;
  for (std::size_t number = 0; number < IdBuckets::kCount; ++number) {
    bucket.clear();
    ids.copy_bucket(number, bucket);
    if (auto added = writer->add(sorter.sorted(bucket)); !added) { return added; }
  }
  return writer->finish(first, last);
}

std::expected<void, Error> merge_id_runs(const std::string& path, const IdRuns& runs, raft::Index first_needed) {
  return merge_id_runs(path, runs.front()->first_index(), runs.back()->last_index(), runs, first_needed);
}

std::expected<void, Error> merge_id_runs(const std::string& path, raft::Index first, raft::Index last,
                                         const IdRuns& runs, raft::Index first_needed) {
  auto step = begin_merge(path, first, last, runs, first_needed);
  if (!step) { return std::unexpected(std::move(step.error())); }
  if (auto merged = (*step)(UINT64_MAX); !merged) { return std::unexpected(std::move(merged.error())); }
  return {};
}

// Each round takes from all runs what is certain to come next, and sorts it. Choosing the least record each time would
// be several times slower, because the processor cannot predict which run has it.
std::expected<MergeStep, Error> begin_merge(const std::string& path, raft::Index first, raft::Index last,
                                            const IdRuns& runs, raft::Index first_needed) {
  std::list<Reader> readers;
  std::uint64_t count_max = 0;
  for (const auto& run : runs) {
    readers.emplace_back(static_cast<const FileRun&>(*run));
    count_max += run->size();
  }
  auto writer = Writer::begin(path, count_max);
  if (!writer) { return std::unexpected(std::move(writer.error())); }
  return [readers = std::move(readers), writer = *std::move(writer), first, last,
          first_needed](std::uint64_t ids) mutable -> std::expected<bool, Error> {
    IdSorter sorter;
    std::vector<Record> taken;
    for (bool has_more = true; has_more;) {
      if (ids == 0) { return false; }
      std::optional<Record> limit;
      for (Reader& reader : readers) {
        if (auto filled = reader.fill(); !filled) { return std::unexpected(std::move(filled.error())); }
        if (const auto bound = reader.bound(); bound && (!limit || *bound < *limit)) { limit = bound; }
      }
      has_more = limit.has_value();
      taken.clear();
      for (Reader& reader : readers) { reader.take(limit, taken); }
      ids -= std::min<std::uint64_t>(ids, taken.size());
      std::erase_if(taken, [first_needed](const Record& record) { return record.log_index < first_needed.value; });
      if (auto added = writer.add(sorter.sorted(taken)); !added) { return std::unexpected(std::move(added.error())); }
    }
    if (auto ended = writer.finish(first, last); !ended) { return std::unexpected(std::move(ended.error())); }
    return true;
  };
}

}  // namespace weir::storage
