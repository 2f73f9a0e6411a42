// What readers ask for and get, as the core and its clients' sessions exchange it. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "broker/core/names/topic.hpp"
#include "broker/core/ports/direction.hpp"
#include "broker/core/ports/retraction.hpp"
#include "raft/types.hpp"
#include "wire/known_losses.hpp"
#include "wire/publish_entry.hpp"
#include "wire/topic.hpp"

namespace weir::broker {

/// The topics that a reader wants: those that match any of the patterns. Never empty.
struct Selector {
  std::vector<Pattern> patterns;
  /// A topic that is left out although a pattern with a wildcard matches it; empty = none. No pattern is this name.
  std::string except = {};
  [[nodiscard]] bool matches(std::string_view topic) const;
  /// The name of the topic, if only one can match. All its partitions do, unless the pattern names one.
  [[nodiscard]] std::optional<std::string_view> single_topic() const;
  /// The patterns, each followed by a space, and what is left out. Equal selectors have equal texts.
  [[nodiscard]] std::string text() const;
  /// No pattern contains a wildcard.
  [[nodiscard]] bool names_topics() const;
};

/// Expects patterns that were checked before. An invalid one is left out.
[[nodiscard]] Selector selector_of(const std::vector<std::string>& patterns);

/// `from=` (docs/api/reading.md).
struct FromEarliest {};
struct FromLatest {};
struct FromOffset {
  Offset offset;  ///< for a single topic only
};
struct FromLast {
  std::uint64_t count = 0;  ///< the last `count` matching events
};
struct FromTime {
  std::uint64_t time_ms = 0;  ///< events with this log time or a later one
};
/// The last `count` events with this key.
struct FromKey {
  std::string key;
  std::uint64_t count = 1;
  bool wants_tombstone = true;         ///< false: the read may begin at the end if the key is deleted
  std::size_t reads_max = SIZE_MAX;    ///< after so many reads, the search returns what is left of it (ReadStart::rest)
  std::optional<Position> up_to = {};  ///< where such a search resumes
};
/// The latest event of each key, and then all that follow.
struct FromState {};

/// What a reader remembers of the moment at which it began. It needs no tombstone up to `position`.
struct Baseline {
  Position position = {};
  bool is_state = false;  ///< up to there, it only gets the events that were the latest of their keys then
  friend bool operator==(const Baseline&, const Baseline&) = default;
};

struct FromCursor {
  std::string epoch;
  Position position;  ///< the read starts after it
  wire::KnownLosses known_losses = {};
  Baseline baseline = {};
  std::uint64_t told = 0;  ///< RetractionMark::number
};
/// The position of a consumer group. It is resolved before the core is asked, which only knows cursors.
struct FromGroup {
  std::string name;
};
using From =
    std::variant<FromEarliest, FromLatest, FromOffset, FromLast, FromTime, FromCursor, FromGroup, FromKey, FromState>;

/// Where a read continues: with everything that matches after `after`, except what is below the two floors. They hold
/// events back when `from` named an offset or a time that does not exist yet.
struct ReadState {
  Position after = {};
  Offset offset_floor = {};
  std::uint64_t time_floor_ms = 0;
  wire::KnownLosses known_losses = {};
  Baseline baseline = {};
  Direction direction = Direction::forward;  ///< backward, it continues with what matches up to `after`
  /// Only of a reader that follows removals. It needs no record up to this one, and none from before `after`.
  std::optional<RetractionMark> told = {};

  /// A loss up to here is no gap. Events that are gone are no part of a state.
  [[nodiscard]] Position needs_after() const { return baseline.is_state ? std::max(after, baseline.position) : after; }
  friend bool operator==(const ReadState&, const ReadState&) = default;
};

enum class StartError : std::uint8_t {
  epoch_changed = 1,  ///< the cursor belongs to another life of the log
  /// The cursor's position, or a loss that it knows, is not applied here. Either this node is behind the one that
  /// issued the cursor or, if that is still so after a barrier, the cursor is from another log or made up.
  beyond_log = 2,
  unreadable = 3,          ///< the start lies in a pack that cannot be read here at the moment: try again in a while
  bucket_unavailable = 4,  ///< as that of ReadError
};

/// Why events are gone. `unknown`: the topic was deleted once and came back, and either that or retention took them.
/// `compaction`: the tombstone of a deleted key is gone. `expired`: a topic was removed for being idle.
/// `removals`: no events, but records of removals are gone.
enum class LossCause : std::uint8_t {
  retention = 1,
  deleted = 2,
  unknown = 3,
  compaction = 4,
  expired = 5,
  removals = 6,
};

/// What one topic has lost.
struct TopicLoss {
  std::string topic = {};
  LossCause cause = LossCause::retention;
  Offset first_offset = {};  ///< of what is left
  Position to = {};          ///< of the last event that is gone
  /// Only a pattern remembers the loss, and `topic` is that pattern. The reader may have missed nothing.
  bool is_forgotten = false;
};

/// Whether the single topic of a read has ended. All is 0 for a pattern, and for a name that is unused or forgotten.
struct TopicLifecycle {
  bool is_known = false;  ///< it exists, or was removed and keeps its offsets
  bool is_live = false;
  LossCause removal = LossCause::deleted;  ///< or `expired`: the cause of the one at `removed_at`
  raft::Index created_at = {};             ///< if this changes, the name was forgotten and has begun again at offset 0
  Position created_after = {};
  raft::Index removed_at = {};  ///< the entry that last removed it; 0 = none
  Position closed_at = {};      ///< of the event that has closed it; 0 = it is open

  [[nodiscard]] bool is_closed() const { return closed_at != Position{}; }
};

/// What is known when a read starts.
struct ReadStart {
  ReadState state;
  /// For a single topic: whether it exists, and its offsets.
  bool topic_exists = false;
  Offset first_offset;
  Offset next_offset;
  Position last_position;  ///< of the whole log, as applied here
  TopicLoss loss = {};     ///< for a single topic that is read from an offset below its first
  /// Of a single topic. If a read is of several, the two offsets are those of the first.
  std::uint32_t partitions = 1;
  TopicLifecycle lifecycle = {};
  /// The offset to start from lies beyond the topic's end, and may be one of a forgotten topic of the same name.
  bool may_be_stale_offset = false;
  raft::Index incarnation = {};      ///< StateView::incarnation of a single topic
  std::optional<FromKey> rest = {};  ///< of a search that has paused; `state` then covers what it has found so far
  RetractionMark told = {};          ///< for ReadState::told, if the reader follows removals
};

/// Where a batch may end at its limits.
enum class BatchEnd : std::uint8_t {
  anywhere = 1,
  /// A batch that is half full ends before an entry that it could only take a part of. For readers that go on anyway:
  /// both halves of a cut entry cost as much as the whole.
  between_entries = 2,
};

struct ReadLimits {
  std::size_t events_max = 1000;
  std::size_t bytes_max = std::size_t{1} << 20U;  ///< of bodies; a batch may always have one event
  BatchEnd end = BatchEnd::anywhere;

  friend bool operator==(const ReadLimits&, const ReadLimits&) = default;
};

/// One event. It can be read for as long as this object lives; `view()` decodes it.
struct ReadEvent {
  std::shared_ptr<const wire::PublishView> entry;
  std::uint32_t ordinal = 0;
  std::uint32_t body_bytes = 0;
  Offset offset;
  Position position;
  std::uint64_t time_ms = 0;
  bool has_partitions = false;  ///< its topic has several now
  [[nodiscard]] wire::EventView view() const { return entry->event(ordinal); }
};

/// Between these positions, matching events were removed.
struct RemovedRange {
  Position from;
  Position to;
  TopicLoss last = {};  ///< of the topic whose event was at `to`
};

struct ReadBatch {
  /// If set, the batch has no events, and the next read continues behind the range.
  std::optional<RemovedRange> removed;
  std::vector<ReadEvent> events;  ///< in order of position
  ReadState next;                 ///< for the next read; already past everything that did not match
  bool up_to_date = false;        ///< no further events match in what is applied here
  bool fetched = false;           ///< some of it was read from disk
  Position applied;               ///< this node's applied position at the time
  bool has_holes = false;         ///< Topic::has_holes of the single topic: missing offsets are no gap
  bool spans_partitions = false;  ///< the single topic is read in several partitions, each with its own offsets
  /// For a read of the state: some keys may have no event before this position any more.
  Position complete_at = {};
  raft::Index last_loss = {};  ///< Topics::last_loss
  TopicLifecycle lifecycle = {};
  raft::Index read_at = {};  ///< the applied index at the time, for the wait that follows
  /// Topics are expiring, so a cursor before this position may soon get a needless gap.
  Position stale_before = {};
  /// Backward, of a single topic: its events up to here have expired.
  Position expired_to = {};
  // --- for a reader that follows removals
  std::vector<Retraction> retractions = {};  ///< they precede the gap or the events
  bool is_removal_recorded = false;          ///< a record reports the end of its topic, so `lifecycle` need not
};

enum class ReadError : std::uint8_t {
  damaged = 1,        ///< the disk returned bytes with a wrong checksum: this node is unfit
  stopping = 2,       ///< the node is shutting down
  mending = 3,        ///< a pack, or ids on disk, are being repaired: try again in a while
  too_many_keys = 4,  ///< the keys of a state do not fit into the memory for them
  /// The events are evicted, and the bucket is down or has a bad object (BucketStatus): try again in a while.
  bucket_unavailable = 5,
};

/// For a start that could not be read.
[[nodiscard]] inline StartError start_error_of(ReadError error) {
  return error == ReadError::bucket_unavailable ? StartError::bucket_unavailable : StartError::unreadable;
}

struct PartitionInfo {
  Offset first_offset = {};
  Offset next_offset = {};
  std::uint64_t bytes = 0;  ///< of the bodies that are retained
};

/// What Kafka's clients know a topic by (docs/design/kafka.md#topic-ids). Both are 0 for no topic.
struct TopicUuid {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  friend bool operator==(const TopicUuid&, const TopicUuid&) = default;
};

struct TopicInfo {
  std::string name;
  Offset first_offset;  ///< both are those of its first partition
  Offset next_offset;
  std::uint64_t last_time_ms = 0;              ///< 0 = no event yet
  wire::TopicSettings settings;                ///< as they were set
  std::uint64_t bytes = 0;                     ///< of the bodies that are retained, in all partitions
  std::vector<PartitionInfo> partitions = {};  ///< empty if it has only one
  TopicUuid uuid = {};
  bool is_closed = false;
  std::uint64_t delayed = 0;   ///< events that wait
  std::uint64_t since_ms = 0;  ///< when it was created or came back; 0 = unknown
  // --- not in a list of topics
  wire::TopicSettings in_force = {};                 ///< with the defaults of patterns
  std::vector<wire::NamedBytes> kafka_configs = {};  ///< as they were given
};

/// Selects the topics to list. They are listed in order of name.
struct TopicQuery {
  std::string prefix = {};  ///< their names begin with this
  std::string after = {};   ///< only names after this one; empty = from the first
  std::size_t count_max = 1000;
};

struct TopicPage {
  std::vector<TopicInfo> topics;
  /// Ask again with this name as `after`, as more topics may follow; empty = this was the last page.
  std::string next_after;
};

}  // namespace weir::broker
