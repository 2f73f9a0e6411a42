#include "broker/core/state/tables/topics/header_sizes.hpp"

#include <algorithm>
#include <iterator>

#include "broker/core/state/saving/schema_row.hpp"

namespace weir::broker {
namespace {

/// A range grows up to this share of its partition's bytes. So a partition has a few dozen ranges, or a few hundred if
/// it keeps everything, and after a floor about that share counts too long.
constexpr std::uint64_t kRangesPerPartition = 16;

}  // namespace

void HeaderRange::compared(ImageWriter& image, const Key& key) const {
  for (const std::uint64_t each : {key.first.value, key.second.value, last.value, bytes}) { image.number(each); }
}

void HeaderRange::save(ImageWriter& image, const Key& key) const {
  RowWriter writer;
  writer.finish(schema::CreateHeaderRange(writer.builder(), static_cast<std::uint32_t>(key.first.value),
                                          key.second.value, last.value, bytes),
                image);
}

HeaderRange::Key HeaderRange::restore(ImageReader& image) {
  RowReader reader;
  const auto* const row = reader.read<schema::HeaderRange>(image);
  if (row == nullptr) { return {}; }
  *this = {.last = Offset{row->last()}, .bytes = row->bytes()};
  return {TopicId{row->topic()}, Offset{row->first()}};
}

void HeaderTotals::remove(const HeaderRange::Key& key, const HeaderRange& range) {
  bytes[key.first] -= range.bytes;
  if (bytes[key.first] == 0) { bytes.erase(key.first); }
}

std::uint64_t HeaderSizes::bytes_of(TopicId partition) const {
  const auto total = index().bytes.find(partition);
  return total == index().bytes.end() ? 0 : total->second;
}

Offset HeaderSizes::boundary_at(TopicId partition, Offset offset) const {
  const auto next = rows().lower_bound(HeaderRange::Key(partition, offset));
  if (next == rows().begin()) { return offset; }
  const auto& [key, range] = *std::prev(next);
  return key.first == partition && range.last >= offset ? key.second : offset;
}

std::uint64_t HeaderSizes::bytes_before(TopicId partition, Offset offset) const {
  std::uint64_t bytes = 0;
  const auto end = rows().lower_bound(HeaderRange::Key(partition, offset));
  for (auto row = rows().lower_bound(HeaderRange::Key(partition, {})); row != end; ++row) {
    bytes += row->second.bytes;
  }
  return bytes;
}

void HeaderSizes::add(TopicId partition, Offset first, HeaderRange added) {
  if (added.bytes == 0) { return; }
  HeaderRange::Key key(partition, first);
  if (const std::uint64_t total = bytes_of(partition); total != 0) {
    const auto& [latest, range] = *std::prev(rows().lower_bound(key));
    if (range.bytes + added.bytes <= std::max(total / kRangesPerPartition, counts_whole() ? kSmallRangeBytes : 0)) {
      key = latest;
      added.bytes += range.bytes;
    }
  }
  put(key, added);
}

void HeaderSizes::drop_before(TopicId partition, Offset floor) {
  auto row = rows().lower_bound(HeaderRange::Key(partition, {}));
  while (row != rows().end() && row->first.first == partition && row->second.last < floor) {
    erase(HeaderRange::Key((row++)->first));
  }
  if (!counts_whole() || row == rows().end() || row->first.first != partition || row->first.second >= floor) { return; }
  const auto [key, range] = *row;
  if (range.bytes > kSmallRangeBytes) { return; }
  const std::uint64_t gone = range.bytes * (floor - key.second) / (range.last.next() - key.second);
  erase(key);
  put({partition, floor}, {.last = range.last, .bytes = range.bytes - gone});
}

}  // namespace weir::broker
