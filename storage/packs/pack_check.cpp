#include "storage/packs/pack_check.hpp"

#include <optional>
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
  explicit EventWalk(const PackReader& pack) : pack_(pack) {}

  [[nodiscard]] Checked add(const Slice& slice) {
    if (next_row_ == block_.rows.size()) {
      if (auto read = read_next(slice.block); !read) { return read; }
    }
    if (slice.block != handle_ || slice.first_row != next_row_) { return damaged("the directory skips events"); }
    const auto events = events_in(block_.rows, slice);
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
    if (next_row_ != block_.rows.size() || handle_.end() != section.end) {
      return damaged("the directory ends before the events");
    }
    return totals_.compare(section);
  }

 private:
  [[nodiscard]] Checked read_next(const BlockHandle& handle) {
    if (handle.place != handle_.end()) { return damaged("the directory skips a block"); }
    auto block = pack_.event_block(handle);
    if (!block) { return std::unexpected(std::move(block.error())); }
    block_ = *std::move(block);
    handle_ = handle;
    next_row_ = 0;
    totals_.add(block_);
    return {};
  }

  const PackReader& pack_;
  BlockHandle handle_;
  Rows<Event> block_;
  std::size_t next_row_ = 0;
  std::optional<std::string> topic_;  ///< of `previous_`, whose own text may be gone
  Slice previous_;
  Totals totals_;
};

std::expected<PackReader, Error> open_numbered(ReadAt read_at, std::uint64_t file_size, std::uint64_t number) {
  auto pack = PackReader::open(std::move(read_at), file_size);
  if (pack && pack->trailer().name.number != number) {
    return damaged("is pack " + std::to_string(pack->trailer().name.number) + ", not " + std::to_string(number));
  }
  return pack;
}

}  // namespace checking

/// Goes through the directory slice by slice, and then through the ids block by block.
class PackCheck::Walk {
 public:
  Walk(PackReader pack, SortedReader<Slice> directory, SortedReader<Id> ids)
      : pack_(std::move(pack)), directory_(std::move(directory)), ids_(std::move(ids)), events_(pack_) {}

  [[nodiscard]] bool is_done() const { return is_done_; }

  [[nodiscard]] Checked step() {
    if (next_slice_ < slices_.rows.size()) { return events_.add(slices_.rows[next_slice_++]); }
    if (next_directory_block_ < directory_.block_count()) {
      auto block = directory_.block(next_directory_block_++);
      if (!block) { return std::unexpected(std::move(block.error())); }
      directory_totals_.add(*block);
      slices_ = *std::move(block);
      next_slice_ = pack_.eviction() ? slices_.rows.size() : 0;
      return {};
    }
    if (next_id_block_ < ids_.block_count()) {
      const auto block = ids_.block(next_id_block_++);
      if (!block) { return std::unexpected(block.error()); }
      id_totals_.add(*block);
      return {};
    }
    is_done_ = true;
    if (auto ok = directory_totals_.compare(pack_.trailer().section(SectionKind::directory)); !ok) { return ok; }
    if (auto ok = pack_.eviction() ? Checked() : events_.finish(); !ok) { return ok; }
    return id_totals_.compare(pack_.trailer().section(SectionKind::ids));
  }

 private:
  const PackReader pack_;
  const SortedReader<Slice> directory_;
  const SortedReader<Id> ids_;
  checking::EventWalk events_;
  Rows<Slice> slices_;  ///< of the directory's block that was read last
  std::size_t next_slice_ = 0;
  std::size_t next_directory_block_ = 0;
  std::size_t next_id_block_ = 0;
  checking::Totals directory_totals_;
  checking::Totals id_totals_;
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

std::expected<PackCheck, Error> PackCheck::begin(const PackReader& pack) {
  auto directory = pack.directory();
  if (!directory) { return std::unexpected(std::move(directory.error())); }
  auto ids = pack.ids();
  if (!ids) { return std::unexpected(std::move(ids.error())); }
  return PackCheck(std::make_unique<Walk>(pack, *std::move(directory), *std::move(ids)));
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
  const auto directory = pack->directory();
  if (!directory) { return std::unexpected(directory.error()); }
  BlockHandle last;
  for (std::size_t block = 0; block < directory->block_count(); ++block) {
    const auto slices = directory->block(block);
    if (!slices) { return std::unexpected(slices.error()); }
    for (const Slice& slice : slices->rows) {
      if (pack->eviction() || std::exchange(last, slice.block) == slice.block) { continue; }
      if (auto verified = pack->verify(SectionKind::events, slice.block); !verified) { return verified; }
    }
  }
  const auto ids = pack->ids();
  if (!ids) { return std::unexpected(ids.error()); }
  for (std::size_t block = 0; block < ids->block_count(); ++block) {
    if (auto verified = pack->verify(SectionKind::ids, ids->handle(block)); !verified) { return verified; }
  }
  return {};
}

std::expected<CheckedPack, Error> CheckedPack::of(std::uint64_t number, raft::Bytes bytes) {
  if (auto checked = check_pack(reading(bytes.view()), bytes.size(), number); !checked) {
    return in_file("pack " + std::to_string(number), std::move(checked.error()));
  }
  return CheckedPack(number, std::move(bytes));
}

}  // namespace weir::storage::packs
