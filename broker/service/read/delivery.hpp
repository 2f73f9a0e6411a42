// Selects the events that one reader gets: applies its filter, stops at limits and ends, and detects gaps. Shared by
// pull, ndjson, SSE and WebSocket. Does no I/O and never waits. Used by one coroutine at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/reading/live_router.hpp"
#include "broker/service/quota/memory_budget.hpp"
#include "broker/service/read/cursor.hpp"
#include "broker/service/read/read_plan.hpp"

namespace weir::broker {

/// Requested events that are gone: either the offsets [from, to] of one topic, or, for cursors and
/// patterns, the matching events between two positions.
struct Gap {
  std::string topic;
  Offset from;
  Offset to;
  std::optional<RemovedRange> positions = {};  ///< if set, the two offsets are unused
  /// With `context`, the cursor that continues behind the gap.
  Position after = {};
  LossCause cause = LossCause::retention;  ///< for `topic`, which lost the last of the events
  CursorContext context = {};
  bool has_partitions = false;  ///< the offsets are those of one of several
};

/// The record of a removal, with the cursor that continues behind it.
struct RetractionNotice {
  Retraction what;
  std::optional<Position> after;  ///< as Delivery::position
  CursorContext context;
};

/// What to deliver from one batch, in this order: the notices, the removal, the gap, the events, the end.
struct Step {
  std::optional<Gap> gap;
  std::span<const ReadEvent> events;
  std::shared_ptr<const void> owner;  ///< of the events; null for those that were pushed
  bool full = false;                  ///< there was no room for the next event, which will be read again
  bool caught_up = false;             ///< this node has applied no further event that matches
  bool finished = false;              ///< limit or until was reached
  /// The single topic of a stream was deleted, or has expired. A gap for its unread events came in an earlier step.
  std::optional<LossCause> removal = {};
  bool renews_cursor = false;  ///< the client should get `caught-up` even if it has had one since it last lagged
  bool needs_credit = false;   ///< the next event is wanted, but exceeds the credit. It will be read again
  std::vector<RetractionNotice> notices = {};
};

class Delivery {
 public:
  Delivery(const ReadPlan& plan, const ReadStart& start);

  /// The gap between the requested start and the first retained event, if it is known before anything is read.
  /// Null if there is none.
  [[nodiscard]] const Gap* gap_at_start() const { return gap_at_start_.get(); }
  /// How much to read next, at most `events` and `bytes`, if `credit` events may be sent.
  [[nodiscard]] ReadLimits limits(std::uint64_t events, std::size_t bytes, std::uint64_t credit = kNoLimit) const;
  [[nodiscard]] const ReadState& state() const { return state_; }
  /// For the cursors of the last step, and of position(). It counts the step's gap as reported.
  [[nodiscard]] CursorContext context() const;
  [[nodiscard]] const ReadScope& plan() const { return plan_; }
  /// The read began at a cursor.
  /// The position for cursors: the reader has seen everything up to it. nullopt if no position can express what is
  /// still wanted: the read waits for a future offset or time, or began in the middle of a log entry.
  /// Backward, the reader has seen everything from it on.
  [[nodiscard]] std::optional<Position> position() const {
    if (plan_.is_backward()) { return state_.after.next(); }
    return is_placed_ ? std::optional(position_) : std::nullopt;
  }
  /// How many events are left until the plan's limit, if it has one.
  [[nodiscard]] std::optional<std::uint64_t> left() const;
  /// All events are of one partition of one topic, so they have one sequence of offsets.
  [[nodiscard]] bool has_offsets() const { return single_; }
  /// The offset at which reading continues. Only meaningful if has_offsets().
  [[nodiscard]] Offset next_offset() const { return next_offset_; }
  /// False until a reader that began at a cursor or a time has seen an event or the end. next_offset() may be too low.
  [[nodiscard]] bool knows_next_offset() const { return next_is_known_; }
  [[nodiscard]] bool finished() const { return finished_; }
  /// The read has ended before its limit, so nothing more belongs to it.
  [[nodiscard]] bool is_complete() const { return finished_ && left_ > 0; }
  /// Whether the single topic was closed at the last read.
  [[nodiscard]] bool is_closed() const { return lifecycle_.is_closed(); }

  /// Takes as many events as there is room and credit for. Those that the filter rejects need neither.
  [[nodiscard]] Step take(std::shared_ptr<const ReadBatch> batch, std::uint64_t now_ms, Room room = {},
                          std::uint64_t credit = kNoLimit);
  /// The same for a live reader, which is offered only what it wants. The step is empty if an event lies below its
  /// floors: only a read can pass over those.
  [[nodiscard]] Step take(const Pushed& pushed, std::uint64_t now_ms, Room room);
  /// Whether events may be pushed to this reader once it has caught up. One that has an end must know that it has seen
  /// all before that, which only a read can tell.
  [[nodiscard]] bool may_be_pushed() const { return plan_.mode == Mode::stream && !plan_.has_until(); }
  /// Moves a live reader to a position up to which it wants nothing. `last_match`: as LiveRouter's.
  void pass_to(Position position, Position last_match);
  /// Whether the filter has passed over events behind the client's cursor or, if it follows removals, the log has. If
  /// so, the caller sends it a new one.
  [[nodiscard]] bool take_renewal();

 private:
  /// Events that may come next.
  struct Offer {
    std::span<const ReadEvent> events;
    const EventFilter* filter = nullptr;  ///< that they have yet to pass; the router has applied it to pushed ones
    Room room;
    std::uint64_t credit = kNoLimit;
  };

  [[nodiscard]] Step advance(const ReadBatch& batch, const Offer& offer, std::uint64_t now_ms);
  /// Notes what has become of the single topic. False: the batch is void, and has to be read again.
  bool follow_lifecycle(const ReadBatch& batch, std::span<const ReadEvent> events);
  void take_retractions(const ReadBatch& batch, Step& step);
  /// Drops all that was known of the offsets of a topic that is forgotten.
  void reset_offsets();
  /// Sets Step::renews_cursor.
  void renew_cursor(Position stale_before, Step& step);
  /// Moves past events until one has no room or credit, lies beyond the end, or follows a gap that has to wait for the
  /// next step. Sets Step::events to those that it passed, wanted or not. False: the reader has to read the others
  /// again.
  bool pass(const Offer& offer, Step& step);
  /// Moves to where the batch ends, after all of its events.
  void pass_end(const ReadBatch& batch, std::span<const ReadEvent> events, std::uint64_t now_ms);
  bool beyond_end(const ReadEvent& event) const;
  bool end_reached(const ReadBatch& batch, std::uint64_t now_ms) const;
  Gap offsets_lost(Offset from, Offset first, const TopicLoss& loss) const;
  /// The gap that a batch without events reports, unless the reader has heard of it.
  std::optional<Gap> pass_removed(const RemovedRange& removed);
  std::optional<Gap> gap_before(const ReadEvent& event) const;
  /// For a backward reader that has seen a part of a topic which has expired since.
  std::optional<Gap> gap_below(const ReadBatch& batch) const;
  /// For the cursor that continues behind a gap.
  CursorContext context_behind_gap() const;

  // Idle subscriptions consist mostly of this object, so its flags stand together.
  ReadScope plan_;
  ReadState state_;
  Baseline baseline_;
  wire::KnownLosses known_losses_;  ///< as in `state_`, which forgets them sooner
  Position position_;
  Position applied_at_start_;  ///< where a replay ends
  Offset next_offset_;
  Offset end_at_start_;     ///< the topic's next offset when the read began
  std::uint64_t left_ = 0;  ///< events until plan_.limit
  std::unique_ptr<Gap> gap_at_start_;
  TopicLifecycle lifecycle_;
  Position wanted_after_;             ///< forgotten topics up to here had expired before the read began
  Position client_position_;          ///< a client that has caught up has a cursor from here on
  Position filtered_to_;              ///< of the last event that the filter has rejected
  std::uint32_t passed_count_ = 0;    ///< events in the last step, wanted or not
  std::optional<LossCause> removal_;  ///< yet to be reported
  bool is_placed_;                    ///< see position()
  bool has_resumed_;
  bool has_one_topic_;   ///< as the selector says, which a push then need not fetch from memory
  bool has_partitions_;  ///< the single topic had several when the read began
  bool single_ = false;
  bool next_is_known_ = false;  ///< next_offset_ must come next: a later offset means a gap
  bool has_holes_ = false;      ///< offsets may be missing without a gap
  bool finished_ = false;
};

}  // namespace weir::broker
