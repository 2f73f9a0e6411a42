#include "broker/core/state/query/stored_entry.hpp"

#include <algorithm>
#include <utility>

#include "raft/check.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

StoredEntry::StoredEntry(DecodedEntryPtr entry, const Topics& topics)
    : entry_(std::move(entry)), row_(topics.events().find(entry_->index)) {
  if (!row_ || row_->topics.size() == 1) { return; }
  const wire::PublishView& events = *entry_->publish();
  // A topic may be forgotten, so its name does not lead to its part. Both know where its last event is.
  std::vector<const TopicPart*> by_last(row_->stored_count);
  for (const TopicPart& part : row_->topics) { by_last[part.last] = &part; }
  std::vector<Offset> ends(events.topics().size());
  offsets_.resize(events.event_count());
  auto skip = row_->skipped.rbegin();
  auto ending = by_last.rbegin();
  for (std::uint32_t i = events.event_count(); i-- > 0;) {
    if (skip != row_->skipped.rend() && *skip == i) {
      ++skip;
      continue;
    }
    Offset& end = ends[events.topic_number(i)];
    if (const TopicPart* const part = *ending++) { end = part->first_offset + part->count; }
    end = end.prev();
    offsets_[i] = end;
  }
}

std::optional<wire::EventResult> StoredEntry::find(std::uint32_t ordinal) const {
  const bool is_stored = row_ && !std::ranges::binary_search(row_->skipped, ordinal);
  return is_stored ? std::optional(at(ordinal)) : std::nullopt;
}

wire::EventResult StoredEntry::at(std::uint32_t ordinal) const {
  WEIR_CHECK(row_.has_value(), entry_->index);
  const wire::PublishView& events = *entry_->publish();
  const auto skipped_before =
      static_cast<std::uint32_t>(std::ranges::lower_bound(row_->skipped, ordinal) - row_->skipped.begin());
  const std::string_view name = events.topics()[events.topic_number(ordinal)];
  return {
      .offset = offsets_.empty() ? row_->topics.front().first_offset + (ordinal - skipped_before) : offsets_[ordinal],
      .position = row_->first_position + (ordinal - skipped_before),
      .time_ms = row_->time_ms,
      .storing = wire::Storing::duplicate,
      .partition = values::split_partition(name).number};
}

}  // namespace weir::broker
