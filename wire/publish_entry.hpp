// PUBLISH and BATCH entries: FlatBuffers built once, sent, stored and read in place (wire/entry.fbs).
// Values only; views are safe to read from any thread.
//
// A publish request and a PUBLISH entry have the same format: a request is an entry that holds one request. The node
// that gets it from the client builds it, and it is forwarded unchanged. The leader stamps log time into it and, if
// several requests wait, merges them.
//
// Between brokers, bodies may be in compressed frames (wire/framer.hpp). A view reads them all the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "raft/entry.hpp"
#include "wire/error.hpp"
#include "wire/event.hpp"
#include "wire/group.hpp"
#include "wire/kafka.hpp"

namespace weir::wire {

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

/// Of a request whose events another cluster has accepted. No id refuses them (docs/api/cluster.md#storing-copies).
struct CopyTerms {
  bool stores_duplicates = false;
  bool passes_quotas = false;
};

class PublishView;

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
  /// Makes each event a request of its own. Requires that nothing but add() is used.
  void separate_events();
  [[nodiscard]] std::size_t event_count() const;
  /// False once finish() can only return too_large. From then on, nothing more is stored.
  [[nodiscard]] bool fits() const;
  /// The finished FlatBuffer, time 0. too_large above kEntryBytesMax or kBatchEventsMax; malformed if it breaks a rule
  /// of the format (no event, a topic not of 1 to 255 bytes, an id above 256 bytes, an offset of 2^62 or more).
  [[nodiscard]] std::expected<raft::Bytes, Error> finish();
  /// The same, ready to be read. It costs less than PublishView::verify, as finish() has checked the rules.
  [[nodiscard]] std::expected<PublishView, Error> finish_view();

 private:
  struct Columns;
  std::unique_ptr<Columns> columns_;
};

/// False if PublishBuilder::finish() would refuse a request with this event as malformed.
[[nodiscard]] bool is_well_formed(const EventView& event);

struct RequestView {
  std::uint32_t first_event = 0;
  std::uint32_t event_count = 0;
  std::vector<Expectation> expectations;
  std::string_view request_id;                 ///< empty = none
  std::vector<GroupPosition> commits;          ///< only in a batch
  std::vector<Take> takes = {};                ///< from Level::schedule on; only leaders write them
  std::optional<ProducerBatch> producer = {};  ///< from Level::kafka on; only the Kafka port writes it
  std::optional<CopyTerms> copy = {};          ///< from Level::standby_copies on
  std::uint64_t principal = 0;                 ///< who has sent the batch with this key; 0 = unknown
};

struct PublishColumns;

/// False unless the frame fills `out` exactly. It is passed in, so that clients need no zstd.
using DecompressFrame = bool (*)(std::string_view frame, std::span<char> out);

/// A verified PUBLISH entry or request, read in place. Keeps its bytes alive; copies share them. Ordinals and request
/// numbers must be in range.
class PublishView {
 public:
  /// Runs the FlatBuffers verifier (depth and table limits) and every rule of the format: columns of equal length, ends
  /// ascending and inside their blobs, topic and content type numbers in range, requests that add up to all events.
  /// Nothing is read before that. Bytes that are not at an address divisible by 8 are copied first. Frames and digests
  /// are refused, as nobody could trust those of a client.
  [[nodiscard]] static std::expected<PublishView, Error> verify(raft::Bytes data);
  /// The same for what a broker has written, which may have frames and digests. Nothing is decompressed yet.
  [[nodiscard]] static std::expected<PublishView, Error> verify_framed(raft::Bytes data);

  /// Log time, ms since 1970; 0 in a request that no leader has stamped.
  [[nodiscard]] std::uint64_t time_ms() const;
  [[nodiscard]] std::uint32_t request_count() const;
  [[nodiscard]] RequestView request(std::uint32_t number) const;
  /// The number that this request got from the node that the client asked (request_number()); 0 = none.
  [[nodiscard]] std::uint64_t number_of(std::uint32_t request) const;
  /// The request that this event belongs to.
  [[nodiscard]] std::uint32_t request_of(std::uint32_t ordinal) const;
  [[nodiscard]] std::uint32_t event_count() const;
  /// The event with this ordinal. Headers are decoded; everything else is a view. It costs what body() does.
  [[nodiscard]] EventView event(std::uint32_t ordinal) const;
  /// The same over an earlier event, whose memory for headers is used again.
  void read_event(std::uint32_t ordinal, EventView& event) const;
  /// The topic's number within this entry, 0 <= n < topics().size(), without decoding the event.
  [[nodiscard]] std::uint32_t topic_number(std::uint32_t ordinal) const;
  /// Distinct names, in order of first appearance.
  [[nodiscard]] const std::vector<std::string_view>& topics() const;
  [[nodiscard]] std::string_view topic(std::uint32_t ordinal) const;
  [[nodiscard]] std::string_view content_type(std::uint32_t ordinal) const;
  [[nodiscard]] bool is_tombstone(std::uint32_t ordinal) const;
  /// See EventView::may_differ.
  [[nodiscard]] bool may_differ(std::uint32_t ordinal) const;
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
  /// The first read of a body that is not empty decompresses its frame, if it has one. The result lives as long as the
  /// view or a copy of it. A frame that cannot be decompressed is a broken invariant.
  [[nodiscard]] std::string_view body(std::uint32_t ordinal) const { return bodies(ordinal, 1); }
  /// The same for consecutive events, back to back. Requires that one frame has them all, or that none is in a frame.
  [[nodiscard]] std::string_view bodies(std::uint32_t first, std::uint32_t count) const;
  /// Decompresses this frame now. False: it is not the frame that the entry describes.
  [[nodiscard]] bool decompress(std::uint32_t frame) const;
  [[nodiscard]] bool is_decompressed(std::uint32_t frame) const;
  [[nodiscard]] bool has_frames() const;
  /// The normal_content_digest() that came with the event, so that apply and packing need not decompress it.
  [[nodiscard]] std::optional<Hash128> carried_digest(std::uint32_t ordinal) const;
  /// See values::HeaderSize.
  [[nodiscard]] std::size_t counted_header_size(std::uint32_t ordinal) const;
  [[nodiscard]] bool every_event_has_id() const;
  /// Whether each request is one event that PublishBuilder::add() describes in full.
  [[nodiscard]] bool has_only_single_events() const;
  [[nodiscard]] bool has_takes() const;
  [[nodiscard]] bool has_producers() const;
  [[nodiscard]] bool has_copies() const;
  /// See PublishBuilder::place.
  [[nodiscard]] bool has_placed() const;
  [[nodiscard]] bool is_placed(std::uint32_t ordinal) const;
  /// Requests with an Idempotency-Key or with commits of groups form BATCH entries; all others form PUBLISH entries.
  [[nodiscard]] bool is_batch() const;
  [[nodiscard]] const raft::Bytes& bytes() const;
  /// The size of bytes() if its frames were replaced by their bodies. All limits count this.
  [[nodiscard]] std::size_t plain_bytes() const;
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
  friend class PublishBuilder;
  /// Requires an aligned FlatBuffer of this schema, with a time. Checks nothing.
  explicit PublishView(raft::Bytes data);
  struct State;
  explicit PublishView(std::shared_ptr<const State> state);
  /// Null refuses frames and digests.
  [[nodiscard]] static std::expected<PublishView, Error> verify_with(raft::Bytes data,
                                                                     DecompressFrame decompress_frame);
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
/// events were added to a PublishBuilder one by one, without `may_differ`. So it has no frames. Requires an event.
[[nodiscard]] raft::Bytes excerpt(const PublishView& entry, std::uint32_t first, std::uint32_t count,
                                  std::uint64_t time_ms);

/// The same request with other topics, one for each event. Requires names of 1 to 255 bytes. It may be too large.
[[nodiscard]] raft::Bytes with_topics(const PublishView& request, std::span<const std::string_view> topics);

/// The same request as a copy. It may be too large.
[[nodiscard]] raft::Bytes as_copy(const PublishView& request, CopyTerms terms);

/// The same request with this RequestView::principal. It may be too large.
[[nodiscard]] raft::Bytes with_principal(const PublishView& request, std::uint64_t principal);

/// The carried digest, or else the one that is computed from the event. Members must remember and pack only this one.
[[nodiscard]] Hash128 normal_content_digest(const PublishView& entry, std::uint32_t ordinal);

/// A number that differs for each request and each run of a node; never 0.
[[nodiscard]] std::uint64_t request_number(std::uint64_t boot_nonce, std::uint64_t number);

}  // namespace weir::wire
