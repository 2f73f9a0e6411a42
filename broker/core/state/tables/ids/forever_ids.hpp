// Ids that outlive their events (docs/design/publishing.md#ids-kept-forever). Exact: a row contains the whole source
// and id or, from level 9 on, their cryptographic digest. A hash only says where to look.
// Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "raft/types.hpp"
#include "storage/ids/id_run.hpp"
#include "wire/event.hpp"

namespace weir::broker {

/// The limit for the rows of all topics. All nodes decide by it, so it cannot be a setting of a node. It is as much
/// memory as dedup.memory_bytes gives to all other ids.
inline constexpr std::size_t kForeverBytesMax = std::size_t{256} << 20U;

/// An id within its topic.
struct EventId {
  std::string_view source;
  std::string_view id;
};

struct ForeverRow {
  raft::Index log_index;  ///< of the entry that stored or claimed the id
  Offset offset;
  Position position;  ///< 0 = a claim, which has neither offset nor content
  std::uint64_t time_ms = 0;
  wire::Hash128 content{};  ///< wire::content_digest of the event
  std::uint16_t partition = 0;
};

class ForeverIds {
 public:
  explicit ForeverIds(std::size_t bytes_max = kForeverBytesMax);
  ~ForeverIds();
  ForeverIds(ForeverIds&&) noexcept;
  ForeverIds& operator=(ForeverIds&&) noexcept;

  /// How much a row counts towards the limit, which is about what it costs.
  [[nodiscard]] static std::size_t bytes_of(const EventId& id) { return kRowBytes + id.source.size() + id.id.size(); }
  /// Whether rows of this total size fit.
  [[nodiscard]] bool has_room(std::size_t bytes) const { return bytes_ + bytes <= bytes_max_; }

  /// `hash` is that of topic, source and id.
  [[nodiscard]] std::optional<ForeverRow> find(TopicId topic, storage::IdHash hash, const EventId& id) const;
  /// Requires that the id is not there yet. Never pauses for longer than an allocation of 2 MiB takes.
  void add(TopicId topic, storage::IdHash hash, const EventId& id, const ForeverRow& row);
  /// Adds a row from a delta, in which the same id may occur several times.
  void restore(TopicId topic, storage::IdHash hash, const EventId& id, const ForeverRow& row);
  using Visit = std::function<void(TopicId, const EventId&, const ForeverRow&)>;
  /// Replaces all sources and ids by their digests. Requires that no row is concealed yet. resume_concealing() must
  /// finish before the entry is applied.
  void begin_concealing() { concealing_ = Walk{}; }
  /// False: `budget` did not suffice.
  [[nodiscard]] bool resume_concealing(std::size_t budget);
  /// Forgets all ids of a topic at once.
  void clear(TopicId topic);

  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  /// Covers all rows, in whatever order they were added; 0 while there are none.
  [[nodiscard]] std::uint64_t digest() const { return digest_; }

  /// How far a walk over all rows has come. It begins at {}.
  struct Walk {
    std::size_t topic = 0;
    std::size_t row = 0;
  };
  /// Continues the walk with rows of `bytes` in total. True at the end. Visits every row that is there from the
  /// beginning of the walk to its end.
  bool visit(Walk& walk, std::size_t bytes, const Visit& found) const;

 private:
  /// Its slot in its table, and about its place there (docs/design/publishing.md#limit-and-cost).
  static constexpr std::size_t kRowBytes = 80;
  class Table;

  std::size_t bytes_max_;
  std::map<TopicId, std::unique_ptr<Table>> tables_;  ///< of the topics that have rows
  std::uint64_t size_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t digest_ = 0;
  std::optional<Walk> concealing_;
};

}  // namespace weir::broker
