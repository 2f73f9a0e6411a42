#include "broker/core/reading/retraction_reads.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/query/partitioning.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// A batch takes no further record once their text has about this size.
constexpr std::size_t kRetractionTextBytesMax = std::size_t{32} << 10U;

[[nodiscard]] std::size_t retraction_text_bytes(const Retraction& retraction) {
  constexpr std::size_t kMembersBytes = 128;
  constexpr std::size_t kEventBytes = 24;
  return kMembersBytes + retraction.topic.size() + (retraction.offsets.size() * kEventBytes);
}

[[nodiscard]] bool concerns(const Retraction& retraction, const Selector& selector) {
  const auto single = retraction.kind == Retraction::Kind::events ? std::nullopt : selector.single_topic();
  return single ? values::whole_topic(*single) == retraction.topic : selector.matches(retraction.topic);
}

/// A reader that has passed a position was told of all that was removed before the event there.
[[nodiscard]] bool is_told(const RetractionMark& mark, const ReadState& reader) {
  return mark.number <= reader.told.value_or(RetractionMark{}).number || mark.at < reader.needs_after();
}

[[nodiscard]] Retractions::Rows::const_iterator first_untold(const Retractions::Rows& rows, const ReadState& reader) {
  if (rows.empty() || is_told(rows.rbegin()->second.mark, reader)) { return rows.end(); }
  std::uint64_t low = rows.begin()->first;
  for (std::uint64_t high = rows.rbegin()->first; low < high;) {
    const std::uint64_t middle = low + ((high - low) / 2);
    if (is_told(rows.at(middle).mark, reader)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return rows.find(low);
}

[[nodiscard]] std::optional<RemovedRange> missed_retractions(const Tables& tables, const Selector& selector,
                                                             const ReadState& reader) {
  for (const Pattern& pattern : selector.patterns) {
    const RetractionMark dropped = last_dropped(tables.dropped_retractions, retraction_bucket(pattern.text()));
    if (is_told(dropped, reader)) { continue; }
    return RemovedRange{.from = reader.needs_after(),
                        .to = last_dropped(tables.dropped_retractions).at,
                        .last = {.topic = pattern.text(), .cause = LossCause::removals}};
  }
  return std::nullopt;
}

/// Records from before this position precede all else in the batch.
[[nodiscard]] Position first_content(const Selector& selector, const ReadBatch& batch) {
  if (!batch.events.empty()) { return batch.events.front().position; }
  // The cursor behind the gap of a single topic may skip to the gap's end.
  const bool may_skip = batch.removed && selector.single_topic();
  return std::max(batch.next.after.next(), may_skip ? batch.removed->to : Position{});
}

/// Leaves only the batch's records.
void take_back_content(const ReadState& from, ReadBatch& batch) {
  const auto told = batch.next.told;
  batch.events.clear();
  batch.removed.reset();
  batch.up_to_date = false;
  batch.next = from;
  batch.next.told = told;
}

void end_batch_at(Position last, ReadBatch& batch) {
  batch.events.erase(std::ranges::upper_bound(batch.events, last, {}, &ReadEvent::position), batch.events.end());
  batch.up_to_date = false;
  batch.next.after = last;
}

}  // namespace

std::optional<RetractionMark> told_at_start(const Tables& tables, const From& from) {
  const RetractionMark last = last_retraction(tables.retractions, tables.dropped_retractions);
  const RetractionMark dropped = last_dropped(tables.dropped_retractions);
  // An offset does not say when its reader left, so it gets the records that are kept, and no gap.
  if (std::holds_alternative<FromOffset>(from)) { return dropped; }
  const auto* const cursor = std::get_if<FromCursor>(&from);
  if (cursor == nullptr) { return last; }
  if (cursor->told > last.number) { return std::nullopt; }
  const RetractionRow* const row = tables.retractions.find(cursor->told);
  return RetractionMark{.number = cursor->told, .at = row == nullptr ? dropped.at : row->mark.at};
}

void add_retractions(const StateView& state, const Selector& selector, const ReadState& from, std::size_t looks,
                     ReadBatch& batch) {
  const Tables& tables = state.tables();
  const auto since = state.level_since(wire::Level::retractions);
  const raft::Index removed_at = batch.lifecycle.removed_at;
  batch.is_removal_recorded = since && (removed_at == raft::Index{} || removed_at > *since);
  batch.next.told = from.told;
  if (auto gap = missed_retractions(tables, selector, from)) {
    take_back_content(from, batch);
    batch.removed = std::move(gap);
    batch.next.told = last_dropped(tables.dropped_retractions);
    return;
  }
  const Position content = first_content(selector, batch);
  const Retractions::Rows& rows = tables.retractions.rows();
  std::size_t bytes = 0;
  for (auto next = first_untold(rows, from); next != rows.end(); ++next, --looks) {
    const RetractionRow& row = next->second;
    const bool is_due = row.mark.at < content;
    if (!is_due && row.mark.at > batch.next.after) { return; }
    // The records of an entry that is applied in steps wait for its end.
    if (row.index > state.applied_index()) { return; }
    const bool is_wanted = concerns(row, selector);
    if (looks == 0 || (is_wanted && (!is_due || bytes >= kRetractionTextBytesMax))) {
      return is_due ? take_back_content(from, batch) : end_batch_at(row.mark.at, batch);
    }
    batch.next.told = row.mark;
    if (!is_wanted) { continue; }
    batch.retractions.emplace_back(row).has_partitions = has_partitions(state.topics(), row.topic);
    bytes += retraction_text_bytes(row);
  }
}

}  // namespace weir::broker
