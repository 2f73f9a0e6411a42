// The kinds of rows in a pack's blocks, and their columns (storage/README.md#rows). All texts are views into bytes
// that are owned elsewhere. Values and pure functions: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.hpp"
#include "storage/error.hpp"
#include "storage/packs/block.hpp"
#include "storage/packs/columns.hpp"

namespace weir::storage::packs {

/// The longest topic, source or id. The broker's own limits are lower.
inline constexpr std::size_t kNameBytesMax = 4096;

struct Event {
  std::string_view topic{};
  Offset offset{};
  Position position{};
  std::uint64_t time_ms = 0;
  /// The first offset that its log entry gave to this topic. Retention removes the events of an entry together.
  Offset entry_offset{};
  std::string_view source{};
  std::string_view id{};
  std::string_view key{};
  std::string_view content_type{};
  std::string_view headers{};  ///< see encode_headers()
  std::string_view body{};
  friend bool operator==(const Event&, const Event&) = default;
};

/// Events of one topic that follow each other in a log entry, as a pack of version 2 takes them.
struct EventSpan {
  std::string_view topic{};
  std::uint32_t count = 1;
  Offset offset{};      ///< of the first; the others count on
  Position position{};  ///< likewise
  std::uint64_t time_ms = 0;
  Offset entry_offset{};
  Texts source{};
  Texts id{};
  Texts key{};
  Texts content_type{};
  Texts headers{};
  Texts body{};  ///< if they are framed, it has ends and no bytes
  // --- if the bodies are compressed already
  bool is_framed = false;
  /// A zstd frame that begins with these bodies, and goes on with those of the next spans that have none.
  std::string_view frame{};
  // --- if their ids are remembered
  std::string_view content_digests{};  ///< back to back; empty = they are not
  raft::Index log_index{};
  std::uint64_t request_number = 0;
};

using Header = std::pair<std::string_view, std::string_view>;  ///< name and value
void append_header(std::string& encoded, const Header& header);
[[nodiscard]] std::string encode_headers(std::span<const Header> headers);
[[nodiscard]] std::expected<std::vector<Header>, Error> decode_headers(std::string_view encoded);
/// Takes the first header off the front; nullopt if it is cut off.
[[nodiscard]] std::optional<Header> take_header(std::string_view& encoded);
/// The least value that Slice::timestamps_below may have with this event; never 0. Fails as decode_headers() does.
[[nodiscard]] std::expected<std::uint64_t, Error> timestamp_bound(const Event& event);
[[nodiscard]] std::expected<std::uint64_t, Error> timestamp_bound(const EventSpan& span);

/// `replaced`, only in version 2, is the id of a delayed event that another has replaced.
enum class IdKind : std::uint8_t { event = 0, claim = 1, release = 2, batch_key = 3, replaced = 4 };

/// What apply needs to answer a duplicate without the event's body.
struct Id {
  std::string_view topic{};  ///< empty for the key of a batch
  std::string_view source{};
  std::string_view id{};
  IdKind kind = IdKind::event;
  raft::Index log_index{};  ///< of the entry that stored it
  Offset offset{};          ///< of an event
  Position position{};      ///< of an event
  std::uint64_t time_ms = 0;
  std::uint64_t request_number = 0;
  std::string_view content_digest{};
  std::string_view detail{};  ///< a claim's owner, or a batch's results; not interpreted here
  friend bool operator==(const Id&, const Id&) = default;
};

/// The event alone, with the id that is remembered of it, if any.
[[nodiscard]] EventSpan span_of(const Event& event, const Id* id);

/// A row of the directory: the events that one topic has in one block.
struct Slice {
  std::string_view topic{};
  Offset first_offset{};
  Offset last_offset{};
  Position first_position{};
  Position last_position{};
  std::uint64_t first_time_ms = 0;
  std::uint64_t last_time_ms = 0;
  std::uint64_t count = 0;  ///< fewer than its offsets, if there are holes
  std::uint64_t body_bytes = 0;
  std::uint64_t first_row = 0;  ///< in the block
  BlockHandle block{};
  /// Above the timestamps that Kafka's consumers get for its events; 0 = not known, as in packs of earlier releases.
  std::uint64_t timestamps_below = 0;
  /// Has the remembered ids of the events of `block`; all zero if there are none. Its place counts within its section.
  BlockHandle id_block{};

  /// None of its events has a larger timestamp.
  [[nodiscard]] std::int64_t largest_timestamp() const;
  /// Extends the slice by the topic's next event. It leaves the timestamps alone, which only the headers tell.
  void add(const Event& event);
  void add(const EventSpan& span);
  /// Whether a topic's event may follow the slice: offsets and positions rise, and time does not fall.
  [[nodiscard]] bool precedes(const Event& event) const;
  friend bool operator==(const Slice&, const Slice&) = default;
};

/// A row of the directory of ids: the ids of events that one topic has in one block, in the order of the log.
struct IdSlice {
  std::string_view topic{};
  bool is_loose = false;  ///< their events are not in the pack
  raft::Index first_index{};
  raft::Index last_index{};
  Offset first_offset{};
  Offset last_offset{};
  std::uint64_t first_time_ms = 0;
  std::uint64_t last_time_ms = 0;
  std::uint64_t count = 0;
  std::uint64_t first_row = 0;  ///< in the block
  BlockHandle block{};          ///< its place counts within its section

  /// Extends the slice by so many ids of one entry, whose offsets begin with that of `first`.
  void add(const Id& first, std::uint64_t ids = 1);
  /// As Slice::precedes.
  [[nodiscard]] bool precedes(const Id& id) const;
  friend bool operator==(const IdSlice&, const IdSlice&) = default;
};

/// A row of an index: one block of a sorted section.
struct IndexRow {
  std::string_view last_key{};
  BlockHandle block{};
  friend bool operator==(const IndexRow&, const IndexRow&) = default;
};

/// Sorted sections are in the bytewise order of these keys. Rows may share a key. The partitions of a
/// topic share their ids, so the key of an id has the whole topic.
void write_sort_key(std::string& key, const Id& id);
void append_sort_key(std::string& keys, const Id& id);
void write_sort_key(std::string& key, const Slice& slice);
void write_sort_key(std::string& key, const IdSlice& slice);
/// Allocates. For many rows, write their keys over one another.
template <class Row>
[[nodiscard]] std::string sort_key(const Row& row) {
  std::string key;
  write_sort_key(key, row);
  return key;
}

/// The most rows in a block. Only an index gets near its limit, as other blocks are full much earlier.
template <class Row>
inline constexpr std::size_t kRowsMax = std::size_t{1} << 16U;
template <>
inline constexpr std::size_t kRowsMax<IndexRow> = std::size_t{1} << 19U;

/// For ColumnWriter::size_with.
[[nodiscard]] std::size_t text_bytes(const Event& event);
[[nodiscard]] std::size_t text_bytes(const Id& id);
[[nodiscard]] std::size_t text_bytes(const Slice& slice);
[[nodiscard]] std::size_t text_bytes(const IdSlice& slice);
/// Without the topic and the content types, which mostly repeat.
[[nodiscard]] std::size_t text_bytes(const EventSpan& span);

void write_row(ColumnWriter& block, const Event& event);
void write_row(ColumnWriter& block, const Id& id);
void write_row(ColumnWriter& block, const Slice& slice);
void write_row(ColumnWriter& block, const IdSlice& slice);
void write_row(ColumnWriter& block, const IndexRow& row);
/// Adds a row for each event, and one to `ids` for each remembered id. Its text and source are then only there.
void write_rows(ColumnWriter& events, ColumnWriter& ids, const EventSpan& span);
/// Ends a block of events with the head of its last column, whose bytes are what the copied frames decompress to.
void append_framed_column(RawBlock& events, std::uint64_t body_bytes);

/// The rows point into `block`. Any bytes are safe. Errors: damaged, version.
template <class Row>
[[nodiscard]] std::expected<std::vector<Row>, Error> read_rows(std::string_view block);

/// Decodes only those events of a block that are asked for. It is fastest if they are asked for in their order.
/// One thread at a time.
class EventRows {
 public:
  /// The last `id_bytes` of `block` are the block of its ids.
  explicit EventRows(raft::Bytes block, std::size_t id_bytes = 0) : block_(std::move(block)), id_bytes_(id_bytes) {}

  /// Valid until the next call; their texts point into block(). Any bytes are safe. Errors as read_rows.
  [[nodiscard]] std::expected<std::span<const Event>, Error> read(std::uint64_t first_row, std::uint64_t count);
  [[nodiscard]] std::expected<std::span<const Event>, Error> read_all();
  [[nodiscard]] const raft::Bytes& block() const { return block_; }

 private:
  [[nodiscard]] std::expected<void, Error> rewind();
  void skip(std::uint64_t rows);
  /// Gives events_ their framed bodies, and what the block of ids has of them.
  [[nodiscard]] std::expected<void, Error> complete_events();

  raft::Bytes block_;
  std::size_t id_bytes_;
  std::optional<ColumnReader> columns_;
  std::optional<ColumnReader> ids_;
  std::uint64_t next_row_ = 0;  ///< of columns_
  std::vector<Event> events_;
};

}  // namespace weir::storage::packs
