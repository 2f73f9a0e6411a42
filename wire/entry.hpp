// The data of log entries: FlatBuffers built once, sent, stored and read in place (wire/entry.fbs).
// Values only; views are safe to read from any thread.
//
// A publish request and a PUBLISH entry have the same format: a request is an entry that holds one request. The node
// that gets it from the client builds it, and it is forwarded unchanged. The leader stamps log time into it and, if
// several requests wait, merges them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/event.hpp"
#include "wire/group.hpp"
#include "wire/kafka.hpp"
#include "wire/level.hpp"
#include "wire/pack_copy.hpp"
#include "wire/position_set.hpp"
#include "wire/token.hpp"
#include "wire/topic.hpp"

namespace weir::wire {

/// docs/design/publishing.md#sizes
inline constexpr std::size_t kEntryBytesMax = std::size_t{12} << 20U;
inline constexpr std::size_t kBatchEventsMax = 65'536;
/// For a record batch, from Level::large_batches on. Kafka's largest has 1 MiB, and a record takes 7 bytes or
/// more. Merged entries have always had so many events.
inline constexpr std::size_t kRecordBatchEventsMax = 4 * kBatchEventsMax;
inline constexpr std::size_t kBatchBytesMax = std::size_t{8} << 20U;
inline constexpr std::size_t kEventBytesMax = std::size_t{1} << 20U;
/// The most that PublishView::verify accepts: as much as a frame can carry. A merged entry may be larger than the sum
/// of its requests (PublishView::merged_bytes_max), and what is in the log must never be refused for its size.
inline constexpr std::size_t kMergedBytesMax = std::size_t{16} << 20U;

/// XXH3-64 of `data`, seeded with the command's number: the value of raft::Entry::checksum. 0 for noop and hollow
/// entries.
[[nodiscard]] std::uint64_t entry_checksum(raft::Command command, std::string_view data);
/// Whether entry.checksum matches entry.data.
[[nodiscard]] bool checksum_holds(const raft::Entry& entry);

/// "The topic's next offset is `next`", checked at apply before the request has any effect.
struct Expectation {
  std::string_view topic;
  Offset next;
};

/// "This event replaces the delayed event that waits at `position`": it delivers that one, or keeps it anew.
struct Take {
  std::uint32_t ordinal = 0;
  Position position;
};

/// Builds one publish request. Use it once: add events, then finish().
class PublishBuilder {
 public:
  PublishBuilder();
  ~PublishBuilder();
  PublishBuilder(PublishBuilder&&) noexcept;
  PublishBuilder& operator=(PublishBuilder&&) noexcept;

  /// Copies the event's data.
  void add(const EventView& event);
  /// The event that was added last takes the delayed event at this position.
  void take(Position position);
  /// The event that was added last stays in the partition that its topic names. From Level::standby on.
  void place();
  void expect(std::string_view topic, Offset next);
  void commit(const GroupPosition& commit);
  /// The client's Idempotency-Key of the batch, at most 256 bytes.
  void set_request_id(std::string_view request_id);
  /// Before any event is added, if there may be more than kBatchEventsMax.
  void set_producer(const ProducerBatch& batch);
  [[nodiscard]] std::size_t event_count() const;
  /// False once finish() can only return too_large. From then on, nothing more is stored.
  [[nodiscard]] bool fits() const;
  /// The finished FlatBuffer, time 0. too_large above kEntryBytesMax or kBatchEventsMax; malformed if it breaks a rule
  /// of the format (no event, a topic not of 1 to 255 bytes, an id above 256 bytes, an offset of 2^62 or more).
  [[nodiscard]] std::expected<raft::Bytes, Error> finish();

 private:
  struct Columns;
  std::unique_ptr<Columns> columns_;
};

struct RequestView {
  std::uint32_t first_event = 0;
  std::uint32_t event_count = 0;
  std::vector<Expectation> expectations;
  std::string_view request_id;                 ///< empty = none
  std::vector<GroupPosition> commits;          ///< only in a batch
  std::vector<Take> takes = {};                ///< from Level::schedule on; only leaders write them
  std::optional<ProducerBatch> producer = {};  ///< from Level::kafka on; only the Kafka port writes it
};

struct PublishColumns;

/// A verified PUBLISH entry or request, read in place. Keeps its bytes alive; copies share them. Ordinals and request
/// numbers must be in range.
class PublishView {
 public:
  /// Runs the FlatBuffers verifier (depth and table limits) and every rule of the format: columns of equal length, ends
  /// ascending and inside their blobs, topic and content type numbers in range, requests that add up to all events.
  /// Nothing is read before that. Bytes that are not at an address divisible by 8 are copied first.
  [[nodiscard]] static std::expected<PublishView, Error> verify(raft::Bytes data);

  /// Log time, ms since 1970; 0 in a request that no leader has stamped.
  [[nodiscard]] std::uint64_t time_ms() const;
  [[nodiscard]] std::uint32_t request_count() const;
  [[nodiscard]] RequestView request(std::uint32_t number) const;
  /// The number that this request got from the node that the client asked (request_number()); 0 = none.
  [[nodiscard]] std::uint64_t number_of(std::uint32_t request) const;
  /// The request that this event belongs to.
  [[nodiscard]] std::uint32_t request_of(std::uint32_t ordinal) const;
  [[nodiscard]] std::uint32_t event_count() const;
  /// The event with this ordinal. Headers are decoded; everything else is a view.
  [[nodiscard]] EventView event(std::uint32_t ordinal) const;
  /// The same over an earlier event, whose memory for headers is used again.
  void read_event(std::uint32_t ordinal, EventView& event) const;
  /// The topic's number within this entry, 0 <= n < topics().size(), without decoding the event.
  [[nodiscard]] std::uint32_t topic_number(std::uint32_t ordinal) const;
  /// Distinct names, in order of first appearance.
  [[nodiscard]] const std::vector<std::string_view>& topics() const;
  [[nodiscard]] std::string_view id(std::uint32_t ordinal) const;
  [[nodiscard]] std::string_view source(std::uint32_t ordinal) const;
  [[nodiscard]] std::string_view key(std::uint32_t ordinal) const;
  /// Whether its key is empty and not null, as that of a Kafka record can be.
  [[nodiscard]] bool has_empty_key(std::uint32_t ordinal) const;
  /// The timestamp that Kafka's consumers get for it, if it was stored at this log time.
  [[nodiscard]] std::int64_t timestamp(std::uint32_t ordinal, std::uint64_t log_time_ms) const;
  /// False: the timestamp of each event is its log time.
  [[nodiscard]] bool has_timestamps() const;
  /// Whether an event has one of values/event_marks.hpp.
  [[nodiscard]] bool has_marks() const;
  /// The value of this mark; nothing if the event does not have it.
  [[nodiscard]] std::optional<std::string_view> mark(std::uint32_t ordinal, std::string_view name) const;
  [[nodiscard]] std::size_t body_size(std::uint32_t ordinal) const;
  [[nodiscard]] bool every_event_has_id() const;
  [[nodiscard]] bool has_takes() const;
  [[nodiscard]] bool has_producers() const;
  /// See PublishBuilder::place.
  [[nodiscard]] bool has_placed() const;
  [[nodiscard]] bool is_placed(std::uint32_t ordinal) const;
  /// Whether an event has EventView::may_differ.
  [[nodiscard]] bool has_differing() const;
  /// Requests with an Idempotency-Key or with commits of groups form BATCH entries; all others form PUBLISH entries.
  [[nodiscard]] bool is_batch() const;
  [[nodiscard]] const raft::Bytes& bytes() const;
  /// See wire/publish_columns.hpp. They break no rule.
  [[nodiscard]] const PublishColumns& columns() const;
  /// The most bytes that this request adds to a merged entry. Columns are all or nothing: one event with a key gives
  /// every event in the entry a slot for one, so an entry can be larger than its requests together.
  [[nodiscard]] std::size_t merged_bytes_max() const;

 private:
  friend raft::Bytes merge(std::span<const PublishView> requests, std::uint64_t time_ms,
                           std::span<const std::uint64_t> numbers);
  friend raft::Bytes excerpt(const PublishView& entry, std::uint32_t first, std::uint32_t count, std::uint64_t time_ms);
  friend raft::Bytes with_topics(const PublishView& request, std::span<const std::string_view> topics);
  PublishView() = default;
  struct State;
  std::shared_ptr<const State> state_;
};

/// Merges several requests into one entry, in order and with their boundaries, and stamps it with log time. A lone
/// request keeps its bytes except for the time. Requires a non-empty span whose sizes add up to at most kEntryBytesMax.
/// To keep the result within kEntryBytesMax too, let the requests' merged_bytes_max() add up to no more than that; a
/// lone request always fits. `numbers`: the request numbers from Level::request_numbers on, one each, or none. Numbers
/// that stand in the requests themselves are ignored.
[[nodiscard]] raft::Bytes merge(std::span<const PublishView> requests, std::uint64_t time_ms,
                                std::span<const std::uint64_t> numbers = {});

/// An entry of one request with `count` consecutive events of another, and nothing else of it: the same bytes as if the
/// events were added to a PublishBuilder one by one, without `may_differ`. Requires at least one event.
[[nodiscard]] raft::Bytes excerpt(const PublishView& entry, std::uint32_t first, std::uint32_t count,
                                  std::uint64_t time_ms);

/// The same request with other topics, one for each event. Requires names of 1 to 255 bytes. It may be too large.
[[nodiscard]] raft::Bytes with_topics(const PublishView& request, std::span<const std::string_view> topics);

/// A number that differs for each request and each run of a node; never 0.
[[nodiscard]] std::uint64_t request_number(std::uint64_t boot_nonce, std::uint64_t number);

/// The name of a worker, such as its host and process: it is kept with each id that it claims.
inline constexpr std::size_t kOwnerBytesMax = 128;
/// The limit for the source of an id that is claimed with a lease, as clients have it for all ids (docs/api/limits.md).
inline constexpr std::size_t kLeasedSourceBytesMax = 1024;

/// Numbers are in the log: never re-used.
enum class ClaimAction : std::uint8_t {
  claim = 0,
  release = 1,  ///< from Level::owned_ids on: the owner gives the id back. Without an owner: cancels a delayed event
};

/// DEDUP: ids claimed without events.
struct IdClaim {
  std::string topic;
  std::string source;
  std::string id;
  // --- from Level::owned_ids on
  std::string owner = {};      ///< the only one who can release the id, or renew its lease; empty = nobody
  std::uint64_t lease_ms = 0;  ///< how long the id is claimed, by log time; 0 = for good
  ClaimAction action = ClaimAction::claim;
  friend bool operator==(const IdClaim&, const IdClaim&) = default;

  /// The level from which on all members understand the claim.
  [[nodiscard]] Level level() const {
    if (action == ClaimAction::release && owner.empty()) { return Level::schedule; }
    return owner.empty() && lease_ms == 0 ? Level::first : Level::owned_ids;
  }
};
struct DedupEntry {
  std::uint64_t time_ms = 0;
  std::vector<IdClaim> claims;           ///< each a request of its own
  std::vector<std::uint64_t> numbers{};  ///< as in merge(): one per claim, or none
  friend bool operator==(const DedupEntry&, const DedupEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const DedupEntry& entry);
[[nodiscard]] std::expected<DedupEntry, Error> decode_dedup(const raft::Bytes& data);

/// TOPIC: settings of topics, and topics that are removed.
struct TopicEntry {
  std::uint64_t time_ms = 0;
  std::vector<TopicChange> changes;  ///< each a request of its own
  friend bool operator==(const TopicEntry&, const TopicEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const TopicEntry& entry);
[[nodiscard]] std::expected<TopicEntry, Error> decode_topic(const raft::Bytes& data);

/// TOKEN: tokens that are created or removed.
struct TokenEntry {
  std::uint64_t time_ms = 0;
  std::vector<TokenChange> changes;  ///< each a request of its own
  friend bool operator==(const TokenEntry&, const TokenEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const TokenEntry& entry);
[[nodiscard]] std::expected<TokenEntry, Error> decode_token(const raft::Bytes& data);

/// KAFKA: what Kafka clients change besides events and settings.
struct KafkaEntry {
  std::uint64_t time_ms = 0;
  std::vector<KafkaChange> changes;  ///< each a request of its own
  friend bool operator==(const KafkaEntry&, const KafkaEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const KafkaEntry& entry);
[[nodiscard]] std::expected<KafkaEntry, Error> decode_kafka(const raft::Bytes& data);

/// GROUP: consumer groups, their claims and commits.
struct GroupEntry {
  std::uint64_t time_ms = 0;
  std::vector<GroupChange> changes;  ///< each a request of its own
  friend bool operator==(const GroupEntry&, const GroupEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const GroupEntry& entry);
[[nodiscard]] std::expected<GroupEntry, Error> decode_group(const raft::Bytes& data);

/// RETAIN: new retention floors.
struct Floor {
  std::string topic;
  Offset first_offset;  ///< events below are gone
  // --- from Level::packs on
  Offset from = {};          ///< where the topic begins until then
  Position removed_to = {};  ///< of the last event that goes; 0 = none of these three is given
  std::uint64_t bytes = 0;   ///< of the bodies that go
  friend bool operator==(const Floor&, const Floor&) = default;
};
struct RetainEntry {
  std::uint64_t time_ms = 0;
  std::vector<Floor> floors;           ///< at most kFloorsMax
  raft::Index claims_before;           ///< claims made by earlier entries are forgotten
  std::uint64_t claims_before_ms = 0;  ///< from Level::packs on: so are claims with an earlier log time
  // --- from Level::expiry on: numbers of topics, at most kFloorsMax of each kind
  std::vector<std::uint32_t> expired = {};    ///< each is removed if it is still idle
  std::vector<std::uint32_t> forgotten = {};  ///< each loses its row if it is still expired
  friend bool operator==(const RetainEntry&, const RetainEntry&) = default;
};
/// The most floors that one entry raises. Further ones follow in the next entry.
inline constexpr std::size_t kFloorsMax = 1024;
[[nodiscard]] raft::Bytes encode(const RetainEntry& entry);
[[nodiscard]] std::expected<RetainEntry, Error> decode_retain(const raft::Bytes& data);

/// PACK: old events move into packs (docs/design/packs.md). Numbers are in the log: never re-used.
enum class PackAction : std::uint8_t {
  cut = 1,    ///< what the unpacked entries up to `last` retain becomes a pack
  merge = 2,  ///< the packs from `first` to `last` become one, with what they retain
  drop = 3,   ///< the packs from `first` to `last` retain nothing, and go
  mark = 4,   ///< changes nothing; a member needs an entry to take a checkpoint
  erase = 5,  ///< what was removed up to entry `last` must leave all disks
  store = 6,  ///< the pack from `first` to `last` has a verified copy in the bucket
  // --- from Level::upload_bound on
  archive = 7,  ///< no entry behind `last` was uploaded to the bucket; 0 = this entry's leader may upload any
};

/// The last tombstone of a deleted key that a topic loses.
struct LostTombstone {
  std::string topic;
  Position position;
  friend bool operator==(const LostTombstone&, const LostTombstone&) = default;
};
inline constexpr std::size_t kLostTombstonesMax = 4096;

/// What a merge leaves out besides what retention has ended (docs/design/keys.md#compaction).
struct Compaction {
  PositionSet events = {};
  std::vector<LostTombstone> tombstones = {};  ///< among those events
  Position cleaned_to = {};  ///< keys that were deleted up to here have no older event left; 0 = no news
  friend bool operator==(const Compaction&, const Compaction&) = default;
};

struct PackEntry {
  std::uint64_t time_ms = 0;
  PackAction action = PackAction::mark;
  raft::Index first = {};
  raft::Index last = {};
  Compaction compaction = {};
  PackCopy copy = {};  ///< of `store`
  friend bool operator==(const PackEntry&, const PackEntry&) = default;
};

[[nodiscard]] raft::Bytes encode(const PackEntry& entry);
[[nodiscard]] std::expected<PackEntry, Error> decode_pack(const raft::Bytes& data);

/// DIGEST: the digests of members' states at one index.
struct Report {
  raft::NodeId node;
  std::uint64_t digest = 0;
  friend bool operator==(const Report&, const Report&) = default;
};
struct DigestEntry {
  std::uint64_t time_ms = 0;
  raft::Index index;
  std::vector<Report> reports;  ///< nodes ascending
  friend bool operator==(const DigestEntry&, const DigestEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const DigestEntry& entry);
[[nodiscard]] std::expected<DigestEntry, Error> decode_digest(const raft::Bytes& data);

/// LEVEL: all members know this feature level.
struct LevelEntry {
  std::uint64_t time_ms = 0;
  Level level = Level::first;
  friend bool operator==(const LevelEntry&, const LevelEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const LevelEntry& entry);
/// Refuses a level above kLevelKnown, as this build cannot understand what follows it.
[[nodiscard]] std::expected<LevelEntry, Error> decode_level(const raft::Bytes& data);

/// CONFIG: the cluster's members.
enum class MemberKind : std::uint8_t {
  voter = 0,
  learner = 1,  ///< receives the log but has no vote
  joining = 2,  ///< a learner that the leader makes a voter as soon as it has caught up
  awaited = 3,  ///< lost its data folder: not a member until it returns empty, then joining
};
struct Member {
  raft::NodeId node;
  std::string name;
  std::string raft_address;  ///< host:port
  std::string http_address;
  std::uint64_t incarnation = 0;  ///< random per data folder: a wiped disk is another member
  MemberKind kind = MemberKind::voter;
  friend bool operator==(const Member&, const Member&) = default;
};
/// An epoch of the log that this one was restored or recovered from.
struct Ancestor {
  std::string epoch;
  Position position;  ///< both have the same events up to here
  friend bool operator==(const Ancestor&, const Ancestor&) = default;
};
inline constexpr std::size_t kAncestorsMax = 16;
struct ConfigEntry {
  std::string cluster_id;
  std::string epoch;  ///< 'e' + 8 base32 characters; the first half of every cursor
  std::vector<Member> members;
  std::vector<Ancestor> ancestors = {};  ///< oldest first
  friend bool operator==(const ConfigEntry&, const ConfigEntry&) = default;
};
[[nodiscard]] raft::Bytes encode(const ConfigEntry& entry);
[[nodiscard]] std::expected<ConfigEntry, Error> decode_config(const raft::Bytes& data);

/// A member's number: XXH3-64 of its name, never 0.
[[nodiscard]] raft::NodeId node_id(std::string_view name);

}  // namespace weir::wire
