#include "storage/packs/pack_check.hpp"

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "storage/file.hpp"
#include "storage/row_format.hpp"

namespace weir::storage::packs {

using Checked = std::expected<void, Error>;

// Not anonymous: PackCheck::Walk has members of these types.
namespace checking {

/// What the blocks of a section add up to.
struct Totals {
  std::uint64_t row_count = 0;
  std::uint64_t digest = 0;

  template <class Row>
  void add(const Rows<Row>& block) {
    row_count += block.rows.size();
    digest = xxh3(block.blocks.front().view(), digest);
  }
  [[nodiscard]] Checked compare(const Section& section) const {
    if (row_count == section.row_count && digest == section.digest) { return {}; }
    return damaged("section " + std::to_string(std::to_underlying(section.kind)) + " does not match its digest");
  }
};

/// Follows the directory through the events. Its slices must cover all rows of all blocks, in order.
class EventWalk {
 public:
  EventWalk(const PackReader& pack, CopiedFrames copied) : pack_(pack), copied_(copied) {}

  [[nodiscard]] Checked add(const Slice& slice) {
    if (next_row_ == rows_.size()) {
      if (auto read = read_next(slice); !read) { return read; }
    }
    if (slice.block != handle_ || slice.id_block != id_handle_ || slice.first_row != next_row_) {
      return damaged("the directory skips events");
    }
    const auto events = events_in(rows_, slice);
    if (!events) { return std::unexpected(events.error()); }
    if (topic_ == slice.topic && !previous_.precedes(events->front())) {
      return damaged("the blocks of a topic are out of order");
    }
    for (const Event& event : *events) {
      const auto bound = timestamp_bound(event);
      if (!bound) { return std::unexpected(bound.error()); }
      if (slice.timestamps_below != 0 && slice.timestamps_below < *bound) {
        return damaged("an event has a larger timestamp than the directory says");
      }
    }
    next_row_ += events->size();
    topic_ = slice.topic;
    previous_ = slice;
    previous_.topic = {};
    return {};
  }

  [[nodiscard]] Checked finish() const {
    const Section& section = pack_.trailer().section(SectionKind::events);
    if (next_row_ != rows_.size() || handle_.end() != section.end) {
      return damaged("the directory ends before the events");
    }
    return totals_.compare(section);
  }

 private:
  [[nodiscard]] Checked read_next(const Slice& slice) {
    if (slice.block.place != handle_.end()) { return damaged("the directory skips a block"); }
    const auto stored = pack_.stored_event_block(slice.block);
    if (!stored) { return std::unexpected(stored.error()); }
    const auto raw = pack_.decompress_events(slice, *stored, copied_);
    if (!raw) { return std::unexpected(raw.error()); }
    const BlockParts parts = parts_of(slice.block, *stored);
    rows_ = {};
    block_ = EventRows(*raw, slice.id_block.raw_size);
    const auto rows = block_.read_all();
    if (!rows) { return std::unexpected(rows.error()); }
    rows_ = *rows;
    handle_ = slice.block;
    id_handle_ = slice.id_block;
    next_row_ = 0;
    totals_.row_count += rows_.size();
    totals_.digest = xxh3(raw->view().substr(0, parts.own_raw_size), totals_.digest);
    if (!parts.copied_frames.empty()) { totals_.digest = xxh3(parts.copied_frames, totals_.digest); }
    return {};
  }

  const PackReader& pack_;
  CopiedFrames copied_;
  BlockHandle handle_;
  BlockHandle id_handle_;
  EventRows block_{raft::Bytes()};
  std::span<const Event> rows_;  ///< of that block
  std::size_t next_row_ = 0;
  std::optional<std::string> topic_;  ///< of `previous_`, whose own text may be gone
  Slice previous_;
  Totals totals_;
};

/// Follows the directory of ids through one section, as EventWalk does.
class IdWalk {
 public:
  IdWalk(const PackReader& pack, SectionKind kind) : pack_(pack), kind_(kind) {}

  [[nodiscard]] Checked add(const IdSlice& slice) {
    if (next_row_ == block_.rows.size()) {
      if (slice.block.place != handle_.end()) { return damaged("the directory of ids skips a block"); }
      auto block = pack_.id_block(slice);
      if (!block) { return std::unexpected(std::move(block.error())); }
      block_ = *std::move(block);
      handle_ = slice.block;
      next_row_ = 0;
      totals_.add(block_);
    }
    if (slice.block != handle_ || slice.first_row != next_row_) { return damaged("the directory of ids skips rows"); }
    const auto ids = ids_in(block_.rows, slice);
    if (!ids) { return std::unexpected(ids.error()); }
    next_row_ += ids->size();
    return {};
  }

  [[nodiscard]] Checked finish() const {
    const Section& section = pack_.trailer().section(kind_);
    if (next_row_ != block_.rows.size() || handle_.end() != section.end - section.begin) {
      return damaged("the directory of ids ends before the ids");
    }
    return totals_.compare(section);
  }

 private:
  const PackReader& pack_;
  SectionKind kind_;
  BlockHandle handle_;
  Rows<Id> block_;
  std::size_t next_row_ = 0;
  Totals totals_;
};

/// Goes through a sorted section, block by block.
template <class Row>
class SortedWalk {
 public:
  explicit SortedWalk(SortedReader<Row> reader) : reader_(std::move(reader)) {}

  /// The next row of the block at hand; null if there is none.
  [[nodiscard]] const Row* next_row() { return next_row_ < block_.rows.size() ? &block_.rows[next_row_++] : nullptr; }
  [[nodiscard]] bool has_next_block() const { return next_block_ < reader_.block_count(); }
  [[nodiscard]] Checked read_next_block() {
    auto block = reader_.block(next_block_++);
    if (!block) { return std::unexpected(std::move(block.error())); }
    block_ = *std::move(block);
    next_row_ = 0;
    totals_.add(block_);
    return {};
  }
  [[nodiscard]] Checked finish(const Section& section) const { return totals_.compare(section); }

 private:
  SortedReader<Row> reader_;
  Rows<Row> block_;
  std::size_t next_row_ = 0;
  std::size_t next_block_ = 0;
  Totals totals_;
};

/// Calls `verify` with the first of the slices that share a block.
template <class AnySlice>
Checked each_block(const std::expected<SortedReader<AnySlice>, Error>& directory, auto verify) {
  if (!directory) { return std::unexpected(directory.error()); }
  for (std::size_t block = 0; block < directory->block_count(); ++block) {
    const auto slices = directory->block(block);
    if (!slices) { return std::unexpected(slices.error()); }
    for (const AnySlice& slice : slices->rows) {
      if (auto verified = slice.first_row == 0 ? verify(slice) : Checked(); !verified) { return verified; }
    }
  }
  return {};
}

std::expected<PackReader, Error> open_numbered(ReadAt read_at, std::uint64_t file_size, std::uint64_t number) {
  auto pack = PackReader::open(std::move(read_at), file_size);
  if (pack && pack->trailer().name.number != number) {
    return damaged("is pack " + std::to_string(pack->trailer().name.number) + ", not " + std::to_string(number));
  }
  return pack;
}

}  // namespace checking

/// Goes through the directory slice by slice, through the sorted ids, and then through the directory of ids.
class PackCheck::Walk {
 public:
  Walk(PackReader pack, SortedReader<Slice> directory, SortedReader<Id> ids, CopiedFrames copied)
      : pack_(std::move(pack)), directory_(std::move(directory)), ids_(std::move(ids)), events_(pack_, copied) {}
  void add(SortedReader<IdSlice> id_directory) { id_directory_.emplace(std::move(id_directory)); }

  [[nodiscard]] bool is_done() const { return is_done_; }

  [[nodiscard]] Checked step() {
    if (const Slice* const slice = pack_.eviction() ? nullptr : directory_.next_row()) { return events_.add(*slice); }
    if (directory_.has_next_block()) { return directory_.read_next_block(); }
    if (ids_.has_next_block()) { return ids_.read_next_block(); }
    if (const IdSlice* const slice = id_directory_ ? id_directory_->next_row() : nullptr) {
      return (slice->is_loose ? loose_ids_ : event_ids_).add(*slice);
    }
    if (id_directory_ && id_directory_->has_next_block()) { return id_directory_->read_next_block(); }
    is_done_ = true;
    return finish();
  }

 private:
  [[nodiscard]] Checked finish() const {
    const Trailer& trailer = pack_.trailer();
    if (auto ok = directory_.finish(trailer.section(SectionKind::directory)); !ok) { return ok; }
    if (auto ok = pack_.eviction() ? Checked() : events_.finish(); !ok) { return ok; }
    if (auto ok = ids_.finish(trailer.section(SectionKind::ids)); !ok || !id_directory_) { return ok; }
    if (auto ok = id_directory_->finish(trailer.section(SectionKind::id_directory)); !ok) { return ok; }
    if (auto ok = event_ids_.finish(); !ok) { return ok; }
    return loose_ids_.finish();
  }

  const PackReader pack_;
  checking::SortedWalk<Slice> directory_;
  checking::SortedWalk<Id> ids_;
  std::optional<checking::SortedWalk<IdSlice>> id_directory_;
  checking::EventWalk events_;
  checking::IdWalk event_ids_{pack_, SectionKind::event_ids};
  checking::IdWalk loose_ids_{pack_, SectionKind::loose_ids};
  bool is_done_ = false;
};

PackCheck::PackCheck(std::unique_ptr<Walk> walk) : walk_(std::move(walk)) {}
PackCheck::PackCheck(PackCheck&&) noexcept = default;
PackCheck& PackCheck::operator=(PackCheck&&) noexcept = default;
PackCheck::~PackCheck() = default;

std::expected<PackCheck, Error> PackCheck::begin(ReadAt read_at, std::uint64_t file_size, std::uint64_t number) {
  const auto pack = checking::open_numbered(std::move(read_at), file_size, number);
  if (!pack) { return std::unexpected(pack.error()); }
  return begin(*pack);
}

std::expected<PackCheck, Error> PackCheck::begin(const PackReader& pack, CopiedFrames copied) {
  auto directory = pack.directory();
  if (!directory) { return std::unexpected(std::move(directory.error())); }
  auto ids = pack.ids();
  if (!ids) { return std::unexpected(std::move(ids.error())); }
  auto walk = std::make_unique<Walk>(pack, *std::move(directory), *std::move(ids), copied);
  if (pack.trailer().version == PackVersion::spans) {
    auto id_directory = pack.id_directory();
    if (!id_directory) { return std::unexpected(std::move(id_directory.error())); }
    walk->add(*std::move(id_directory));
  }
  return PackCheck(std::move(walk));
}

bool PackCheck::is_done() const {
  return walk_->is_done();
}

std::expected<void, Error> PackCheck::step() {
  return walk_->step();
}

std::expected<void, Error> PackCheck::finish() {
  while (!is_done()) {
    if (auto checked = step(); !checked) { return checked; }
  }
  return {};
}

std::expected<void, Error> check_pack(const PackReader& pack) {
  auto check = PackCheck::begin(pack);
  if (!check) { return std::unexpected(std::move(check.error())); }
  return check->finish();
}

std::expected<void, Error> check_pack(ReadAt read_at, std::uint64_t file_size, std::uint64_t number) {
  auto check = PackCheck::begin(std::move(read_at), file_size, number);
  if (!check) { return std::unexpected(std::move(check.error())); }
  return check->finish();
}

std::expected<void, Error> check_checksums(ReadAt read_at, std::uint64_t file_size, std::uint64_t number) {
  const auto pack = checking::open_numbered(std::move(read_at), file_size, number);
  if (!pack) { return std::unexpected(pack.error()); }
  const auto verify_events = [&pack](const Slice& slice) {
    return pack->eviction() ? Checked() : pack->verify(SectionKind::events, slice.block);
  };
  if (auto verified = checking::each_block(pack->directory(), verify_events); !verified) { return verified; }
  const auto ids = pack->ids();
  if (!ids) { return std::unexpected(ids.error()); }
  for (std::size_t block = 0; block < ids->block_count(); ++block) {
    if (auto verified = pack->verify(SectionKind::ids, ids->handle(block)); !verified) { return verified; }
  }
  if (pack->trailer().version == PackVersion::rows) { return {}; }
  return checking::each_block(pack->id_directory(), [&pack](const IdSlice& slice) { return pack->verify(slice); });
}

std::expected<CheckedPack, Error> CheckedPack::of(std::uint64_t number, PackBytes bytes, CopiedFrames copied) {
  const auto pack = checking::open_numbered(std::bind_front(&PackBytes::read_at, &bytes), bytes.size(), number);
  auto check = pack ? PackCheck::begin(*pack, copied) : std::unexpected(pack.error());
  if (auto checked = check ? check->finish() : std::unexpected(check.error()); !checked) {
    return in_file("pack " + std::to_string(number), std::move(checked.error()));
  }
  return CheckedPack(number, std::move(bytes));
}

}  // namespace weir::storage::packs
