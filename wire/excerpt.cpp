// Makes entries from others column by column, without decoding each event.
#include <algorithm>
#include <array>
#include <string>

#include "raft/check.hpp"
#include "wire/dictionary.hpp"
#include "wire/publish_columns.hpp"

namespace weir::wire {
namespace {

/// Rows [first, end) of a column.
struct Cut {
  std::uint32_t first = 0;
  std::uint32_t end = 0;

  [[nodiscard]] std::span<const std::uint32_t> of(std::span<const std::uint32_t> column) const {
    return column.subspan(first, end - first);
  }
};

/// Whether a column is written if all of its values are empty.
enum class IfEmpty : std::uint8_t { leave_out, keep };

/// Owns the numbers that the columns of an excerpt view.
class Cutter {
 public:
  [[nodiscard]] BlobColumn bodies(const PublishView& entry, Cut cut) {
    const BodyColumn& column = entry.columns().body;
    const auto ends = lowered(cut.of(column.ends), column.begin(cut.first));
    if (!entry.has_frames()) { return {ends, entry.bodies(cut.first, cut.end - cut.first)}; }
    bodies_.reserve(ends.back());
    for (std::uint32_t ordinal = cut.first; ordinal < cut.end; ++ordinal) { bodies_ += entry.body(ordinal); }
    return {ends, bodies_};
  }

  [[nodiscard]] BlobColumn blob(const BlobColumn& column, Cut cut, IfEmpty if_empty = IfEmpty::leave_out) {
    if (!column.present() || cut.first == cut.end) { return {}; }
    const std::uint32_t begin = cut.first == 0 ? 0 : column.ends[cut.first - 1];
    const std::uint32_t size = column.ends[cut.end - 1] - begin;
    if (size == 0 && if_empty == IfEmpty::leave_out) { return {}; }
    return {lowered(cut.of(column.ends), begin), column.blob.substr(begin, size)};
  }

  /// Keeps only the names that are used, in order of first use.
  [[nodiscard]] NameColumn names(const NameColumn& column, Cut cut) {
    if (cut.first == cut.end) { return {}; }
    if (column.numbers.empty()) { return column; }
    Dictionary used;
    std::vector<std::uint32_t>& numbers = owned_.emplace_back(cut.end - cut.first);
    std::ranges::transform(cut.of(column.numbers), numbers.begin(),
                           [&](std::uint32_t number) { return used.add(column.names[number]); });
    return {used.names(), numbers};
  }

  [[nodiscard]] std::span<const std::uint32_t> lowered(std::span<const std::uint32_t> numbers, std::uint32_t by) {
    std::vector<std::uint32_t>& lower = owned_.emplace_back(numbers.size());
    std::ranges::transform(numbers, lower.begin(), [by](std::uint32_t number) { return number - by; });
    return lower;
  }

 private:
  std::vector<std::vector<std::uint32_t>> owned_;  ///< their elements stay in place when this one grows
  std::string bodies_;
};

}  // namespace

raft::Bytes excerpt(const PublishView& entry, std::uint32_t first, std::uint32_t count, std::uint64_t time_ms) {
  WEIR_CHECK(count > 0 && first < entry.event_count() && count <= entry.event_count() - first, first, count);
  const PublishColumns& all = entry.state_->columns;
  const Cut events{.first = first, .end = first + count};
  const auto headers_before = [&all](std::uint32_t ordinal) {
    return static_cast<std::uint32_t>(std::ranges::lower_bound(all.header_event, ordinal) - all.header_event.begin());
  };
  const Cut headers{.first = headers_before(events.first), .end = headers_before(events.end)};
  const std::array request_end{count};
  Cutter cutter;
  PublishColumns part;
  part.request_end = request_end;
  part.body = cutter.bodies(entry, events);
  part.topic = cutter.names(all.topic, events);
  part.id = cutter.blob(all.id, events);
  part.source = cutter.blob(all.source, events);
  part.key = cutter.blob(all.key, events);
  part.content_type = cutter.names(all.content_type, events);
  part.header_event = cutter.lowered(headers.of(all.header_event), first);
  part.header_name = cutter.names(all.header_name, headers);
  part.header_value = cutter.blob(all.header_value, headers, IfEmpty::keep);
  const PublishColumns* const only = &part;
  return write_publish({&only, 1}, time_ms);
}

raft::Bytes with_topics(const PublishView& request, std::span<const std::string_view> topics) {
  WEIR_CHECK(topics.size() == request.event_count());
  Dictionary used;
  std::vector<std::uint32_t> numbers(topics.size());
  std::ranges::transform(topics, numbers.begin(), [&used](std::string_view topic) { return used.add(topic); });
  PublishColumns part = request.state_->columns;
  part.topic = {used.names(), numbers};
  const PublishColumns* const only = &part;
  return write_publish({&only, 1}, request.time_ms());
}

}  // namespace weir::wire
