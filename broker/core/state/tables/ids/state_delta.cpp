#include "broker/core/state/tables/ids/state_delta.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>
#include <utility>

#include "broker/core/state/saving/state_image.hpp"
#include "values/little_endian.hpp"

namespace weir::broker {
namespace {

/// The size that stands before each delta.
constexpr std::size_t kSizeBytes = 8;
/// A delta of this size is full. Its last record may make it larger.
constexpr std::size_t kDeltaBytes = std::size_t{1} << 20U;
constexpr std::size_t kDeltaRoom = kDeltaBytes + (std::size_t{64} << 10U);

/// Kinds of records, beside those of DeltaWriter::Kind.
constexpr char kRow = 1;
constexpr char kIdsOf = 2;
constexpr char kForeverId = 5;
constexpr char kForeverIdInPartition = 6;

/// The least that a skipped ordinal, a topic's part and an id take: counts are checked against it.
constexpr std::size_t kOrdinalBytes = 4;
constexpr std::size_t kPartBytesMin = 20;
constexpr std::size_t kIdBytes = 8 + 8;

}  // namespace

std::size_t DeltaWriter::bytes() const {
  return full_bytes_ + image_.size() - kSizeBytes - kImageHeadBytes;
}

void DeltaWriter::add(const EntryRow& row) {
  make_room();
  begin_record(kRow);
  little_endian::append(image_, row.log_index.value);
  little_endian::append(image_, row.first_position.value);
  little_endian::append(image_, row.time_ms);
  little_endian::append(image_, row.stored_count);
  little_endian::append(image_, static_cast<std::uint32_t>(row.skipped.size()));
  for (const std::uint32_t ordinal : row.skipped) { little_endian::append(image_, ordinal); }
  little_endian::append(image_, static_cast<std::uint32_t>(row.topics.size()));
  for (const auto& part : row.topics) {
    // At once, because a row may have 65,536 of them.
    const std::array<std::uint32_t, 4> numbers{static_cast<std::uint32_t>(part.topic.value), part.count, part.bytes,
                                               part.last};
    std::array<char, sizeof numbers + sizeof part.first_offset.value> record;
    for (std::size_t i = 0; i < numbers.size(); ++i) {
      little_endian::store(record.data() + i * sizeof numbers[i], numbers[i]);
    }
    little_endian::store(record.data() + sizeof numbers, part.first_offset.value);
    image_.append(record.data(), record.size());
  }
}

void DeltaWriter::add(std::span<const DedupIndex::Id> ids, Kind kind) {
  const auto is_apart = [](const DedupIndex::Id& one, const DedupIndex::Id& next) {
    return next.place.log_index != one.place.log_index || next.place.ordinal != one.place.ordinal + 1;
  };
  while (!ids.empty()) {
    const auto last = std::ranges::adjacent_find(ids, is_apart);
    ids = ids.subspan(add_run({ids.begin(), last == ids.end() ? last : std::next(last)}, kind));
  }
}

std::size_t DeltaWriter::add_run(std::span<const DedupIndex::Id> ids, Kind kind) {
  const storage::IdPlace place = ids.front().place;
  make_room();
  if (place.log_index != ids_of_) {
    ids_of_ = place.log_index;
    begin_record(kIdsOf);
    little_endian::append(image_, ids_of_.value);
  }
  if (!run_ || run_->kind != kind || run_->next != place.ordinal) {
    begin_record(static_cast<char>(kind));
    little_endian::append(image_, place.ordinal);
    run_ = Run{.kind = kind, .begin = image_.size(), .next = place.ordinal, .count = 0};
    little_endian::append(image_, run_->count);
  }
  const std::size_t begin = image_.size();
  const std::size_t room = std::max(kDeltaBytes, begin + 1) - begin;
  ids = ids.first(std::min(ids.size(), (room + kIdBytes - 1) / kIdBytes));
  image_.resize(begin + ids.size() * kIdBytes);
  char* at = image_.data() + begin;
  for (const DedupIndex::Id& id : ids) {
    little_endian::store(at, id.hash.high);
    little_endian::store(at + sizeof id.hash.high, id.hash.low);
    at += kIdBytes;
  }
  run_->next += static_cast<std::uint32_t>(ids.size());
  run_->count += static_cast<std::uint32_t>(ids.size());
  little_endian::store(image_.data() + run_->begin, run_->count);
  return ids.size();
}

void DeltaWriter::add(TopicId topic, const EventId& id, const ForeverRow& row) {
  make_room();
  begin_record(row.partition == 0 ? kForeverId : kForeverIdInPartition);
  if (row.partition != 0) { little_endian::append(image_, row.partition); }
  little_endian::append(image_, static_cast<std::uint32_t>(topic.value));
  little_endian::append(image_, row.log_index.value);
  little_endian::append(image_, row.offset.value);
  little_endian::append(image_, row.position.value);
  little_endian::append(image_, row.time_ms);
  little_endian::append(image_, row.content.high);
  little_endian::append(image_, row.content.low);
  little_endian::append(image_, static_cast<std::uint16_t>(id.source.size()));
  little_endian::append(image_, static_cast<std::uint16_t>(id.id.size()));
  image_ += id.source;
  image_ += id.id;
}

/// Always reserves the same size, so that the allocator returns memory that was used before.
void DeltaWriter::begin() {
  image_.clear();
  image_.reserve(kDeltaRoom);
  image_.resize(kSizeBytes + kImageHeadBytes);
  ids_of_ = {};
  run_.reset();
}

void DeltaWriter::begin_record(char kind) {
  run_.reset();
  image_ += kind;
}

void DeltaWriter::make_room() {
  if (image_.size() >= kDeltaBytes) {
    full_.push_back(finish());
    full_bytes_ += full_.back().size();
  }
}

std::string DeltaWriter::finish() {
  const std::span<char> image = std::span(image_).subspan(kSizeBytes);
  finish_image(image, kDeltaMagic, kDeltaVersion);
  little_endian::store(image_.data(), std::uint64_t{image.size()});
  std::string finished = std::move(image_);
  begin();
  return finished;
}

std::string DeltaWriter::take() {
  if (full_.empty()) { return finish(); }
  std::string oldest = std::move(full_.front());
  full_.pop_front();
  full_bytes_ -= oldest.size();
  return oldest;
}

// --- reading

namespace {

[[nodiscard]] std::expected<ImageReader, std::string> open_delta(std::string_view delta) {
  if (delta.size() < kSizeBytes) { return std::unexpected("cut short"); }
  const auto size = little_endian::take<std::uint64_t>(delta);
  if (size != delta.size()) { return std::unexpected("of another size than it says"); }
  return ImageReader::open(delta, kDeltaMagic);
}

[[nodiscard]] EntryRow read_row(ImageReader& image) {
  EntryRow row;
  row.log_index = raft::Index{image.u64()};
  row.first_position = Position{image.u64()};
  row.time_ms = image.u64();
  row.stored_count = image.u32();
  for (std::uint32_t left = image.count(kOrdinalBytes); left > 0; --left) { row.skipped.push_back(image.u32()); }
  for (std::uint32_t left = image.count(kPartBytesMin); left > 0; --left) {
    const TopicId topic{image.u32()};
    const std::uint32_t count = image.u32();
    const std::uint32_t bytes = image.u32();
    const std::uint32_t last = image.u32();
    row.topics.push_back(
        {.topic = topic, .first_offset = Offset{image.u64()}, .count = count, .bytes = bytes, .last = last});
  }
  return row;
}

/// Replaces `ids` with those of a record of kind event or claim.
void read_ids(ImageReader& image, raft::Index log_index, std::vector<DedupIndex::Id>& ids) {
  std::uint32_t ordinal = image.u32();
  std::string_view hashes = image.text(image.count(kIdBytes) * kIdBytes);
  ids.resize(hashes.size() / kIdBytes);
  for (DedupIndex::Id& id : ids) {
    id.hash.high = little_endian::take<std::uint64_t>(hashes);
    id.hash.low = little_endian::take<std::uint64_t>(hashes);
    id.place.log_index = log_index;
    id.place.ordinal = ordinal++;
  }
}

void read_forever_id(ImageReader& image, std::uint16_t partition, const ForeverIds::Visit& take) {
  const TopicId topic{image.u32()};
  ForeverRow row;
  row.partition = partition;
  row.log_index = raft::Index{image.u64()};
  row.offset = Offset{image.u64()};
  row.position = Position{image.u64()};
  row.time_ms = image.u64();
  row.content.high = image.u64();
  row.content.low = image.u64();
  const std::size_t source_size = image.u16();
  const std::size_t id_size = image.u16();
  EventId id;
  id.source = image.text(source_size);
  id.id = image.text(id_size);
  if (take) { take(topic, id, row); }
}

[[nodiscard]] std::unexpected<std::string> unusable(const std::string& why) {
  return std::unexpected("the saved delta cannot be used: " + why);
}

}  // namespace

std::expected<void, std::string> read_delta(std::string_view delta, const DeltaRecords& records) {
  auto image = open_delta(delta);
  if (!image) { return unusable(image.error()); }
  raft::Index ids_of;
  std::vector<DedupIndex::Id> ids;
  while (!image->at_end()) {
    const std::uint8_t kind = image->u8();
    if (kind == kRow) {
      const EntryRow row = read_row(*image);
      if (records.row && !records.row(row)) {
        return unusable("a row that does not go on where the one before it ended");
      }
    } else if (kind == kIdsOf) {
      ids_of = raft::Index{image->u64()};
    } else if (kind == static_cast<std::uint8_t>(DeltaWriter::Kind::event) ||
               kind == static_cast<std::uint8_t>(DeltaWriter::Kind::claim)) {
      read_ids(*image, ids_of, ids);
      if (records.ids && !ids.empty()) { records.ids(ids, static_cast<DeltaWriter::Kind>(kind)); }
    } else if (kind == kForeverId || kind == kForeverIdInPartition) {
      read_forever_id(*image, kind == kForeverId ? std::uint16_t{0} : image->u16(), records.forever_id);
    } else {
      return unusable("a record of an unknown kind");
    }
  }
  return image->whole() ? std::expected<void, std::string>{} : unusable("cut short");
}

std::expected<void, std::string> ids_in_delta(std::string_view delta, std::vector<storage::KeyedPlace>& ids) {
  const auto take = [&ids](std::span<const DedupIndex::Id> found, DeltaWriter::Kind /*kind*/) {
    std::ranges::transform(found, std::back_inserter(ids), [](const DedupIndex::Id& id) {
      return storage::KeyedPlace{.key = key_of(id.hash), .place = id.place};
    });
  };
  return read_delta(delta, {.ids = take});
}

}  // namespace weir::broker
