// The result of one read while cursors fill it: what the reader wants, where it stands, and the events so far.
// Runs on the core strand. The state outlives it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/direction.hpp"
#include "broker/core/ports/reading.hpp"

namespace weir::broker {

[[nodiscard]] TopicLifecycle lifecycle_of(const Topics& topics, const Selector& selector);
[[nodiscard]] TopicLifecycle lifecycle_of(const Topics& topics, std::optional<TopicId> whole_topic);

class ReadPage {
 public:
  /// A reader decompresses the frames of a page in one turn. This much takes a few milliseconds.
  static constexpr std::size_t kFramedBytesMax = std::size_t{4} << 20U;

  ReadPage(const LocalState& state, Selector selector, ReadState from, ReadLimits limits);

  [[nodiscard]] const Selector& selector() const { return selector_; }
  [[nodiscard]] const ReadLimits& limits() const { return limits_; }
  [[nodiscard]] Direction direction() const { return next().direction; }
  [[nodiscard]] bool is_forward() const { return direction() == Direction::forward; }
  /// Where the next read would continue.
  [[nodiscard]] const ReadState& next() const { return batch_.next; }

  // --- its place
  [[nodiscard]] Position place() const { return batch_.next.after; }
  /// Requires a place that the page has not passed.
  void move_to(Position to) { batch_.next.after = to; }
  /// Does nothing if the page has passed that place.
  void skip_to(Position to) { move_to(is_forward() ? std::max(place(), to) : std::min(place(), to)); }

  // --- its events
  [[nodiscard]] bool is_empty() const { return batch_.events.empty(); }
  [[nodiscard]] bool is_full() const {
    return batch_.events.size() >= limits_.events_max ||
           (!is_empty() && (bytes_ >= limits_.bytes_max || framed_bytes_ >= kFramedBytesMax));
  }
  /// Whether it should end before an entry with so many events and bytes, see BatchEnd.
  [[nodiscard]] bool ends_before(std::size_t count, std::size_t bytes) const;
  /// About so many events will be added.
  void expect(std::size_t count);
  /// Adds a matching event, unless it is removed, compacted or below the reader's floors.
  void add(ReadEvent&& event) {
    const bool may_be_unwanted = event.offset < next().offset_floor || event.time_ms < next().time_floor_ms ||
                                 state_.local_packs().has_compacted();
    if (may_be_unwanted && is_unwanted(event)) { return; }
    if (may_meet_removed() && state_.tables().removed_events.contains(event.position)) { return; }
    bytes_ += event.body_bytes;
    batch_.events.push_back(std::move(event));
  }
  /// An event that is added has its body in a frame of this plain size, and is the first of that frame.
  void count_frame(std::size_t plain_bytes) { framed_bytes_ += plain_bytes; }

  // --- what else the reader learns
  /// Events from before the gap go out first. The next read then reports it.
  void note_gap(RemovedRange gap);
  /// No gap is due at this moment, so the next search can skip all losses so far.
  void note_no_gap();
  void note_fetch() { batch_.fetched = true; }
  void note_end() { batch_.up_to_date = true; }

  /// The last call.
  [[nodiscard]] ReadBatch finish();

 private:
  [[nodiscard]] bool is_unwanted(const ReadEvent& event) const;
  /// Removals from other topics cost a reader one search, and no look-up for each event.
  [[nodiscard]] bool may_meet_removed() {
    if (removed_digest_ != state_.tables().removed_events.digest()) { search_removed(); }
    return may_meet_removed_;
  }
  void search_removed();
  void know_losses_so_far();

  const LocalState& state_;
  Selector selector_;
  ReadLimits limits_;
  ReadBatch batch_;
  std::size_t bytes_ = 0;  ///< of the bodies
  std::size_t framed_bytes_ = 0;
  bool may_meet_removed_ = false;
  std::uint64_t removed_digest_ = 0;  ///< of the table for which that holds
};

}  // namespace weir::broker
