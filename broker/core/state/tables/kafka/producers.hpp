// Idempotent producers: their ids, and the last batches that each has stored in each partition
// (docs/design/kafka.md#producers). Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/state/saving/saved_table.hpp"
#include "wire/level.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// About 30 MiB. Beyond it, the row that was used longest ago goes.
inline constexpr std::size_t kProducerRowsMax = 100'000;
/// Kafka's own default.
inline constexpr std::uint64_t kProducerKeptMs = std::uint64_t{24} * 60 * 60 * 1000;
/// Clients have at most this many batches in flight.
inline constexpr std::size_t kBatchesKept = 5;

/// The offset with which a batch is answered. A client adds each record's ordinal to it, so there is none if duplicates
/// make that wrong.
[[nodiscard]] std::optional<Offset> base_offset(std::span<const wire::EventResult> results, std::uint16_t partition);

class Producers {
 public:
  struct Batch {
    std::uint32_t sequence = 0;
    std::uint32_t count = 0;
    std::optional<Offset> offset;
  };
  /// A producer's id, and a partition.
  using Key = std::pair<std::uint64_t, TopicId>;
  struct Partition {
    TopicId id;
    raft::Index removed_at = {};  ///< the entry that removed its topic last; 0 = none has
  };
  struct Row {
    std::uint16_t epoch = 0;
    std::uint64_t used_ms = 0;
    raft::Index removed_at;      ///< Partition::removed_at then
    std::vector<Batch> batches;  ///< 1 to kBatchesKept, oldest first

    void save(ImageWriter& image, const Key& key) const;
    Key restore(ImageReader& image);
  };

  /// Ids rise with log time, so a cluster that was restored from a backup gives out none twice.
  [[nodiscard]] std::uint64_t new_id(std::uint64_t time_ms);
  /// The refusal, or the batch if it was stored before, or null if it is to be stored. `partition` is empty while it
  /// has never had an event.
  [[nodiscard]] std::expected<const Batch*, wire::Refused> check(const wire::ProducerBatch& batch, std::uint32_t count,
                                                                 std::optional<Partition> partition,
                                                                 wire::Level level) const;
  /// False: check() may take an old batch of this producer for a new one.
  [[nodiscard]] bool remembers(std::uint64_t id, std::optional<Partition> partition) const;
  /// Requires that check() returned null.
  void stored(const wire::ProducerBatch& producer, Partition partition, const Batch& batch, std::uint64_t time_ms);
  /// Forgets a few of the rows whose time is over.
  void expire(std::uint64_t time_ms);
  /// The topic is forgotten. Its producers may continue in a new one of that name.
  void forget(TopicId topic);

  /// Whether expire() would forget a row.
  [[nodiscard]] bool has_expired(std::uint64_t time_ms) const {
    return !by_use_.empty() && by_use_.begin()->first + kProducerKeptMs < time_ms;
  }
  [[nodiscard]] const SavedTable<Key, Row>::Rows& rows() const { return table_.rows(); }
  /// 0 until there has been a producer.
  [[nodiscard]] std::uint64_t digest() const { return table_.digest() ^ last_id_ ^ (forgotten_to_ << 1U); }

  // --- checkpoints, as in SavedTable
  void save(ImageWriter& image) const;
  void begin_saving();
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  [[nodiscard]] std::size_t saved_bytes() const { return table_.saved_bytes(); }
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  void forget_oldest();
  void forget(Key key);
  void save_ids(ImageWriter& image) const;

  SavedTable<Key, Row> table_;
  std::set<std::pair<std::uint64_t, Key>> by_use_;
  std::set<std::pair<TopicId, std::uint64_t>> by_topic_;
  std::uint64_t last_id_ = 0;
  std::uint64_t forgotten_to_ = 0;  ///< the highest id that has lost a row
  std::string unsaved_ids_;         ///< while saving in steps: those two, as they were
};

}  // namespace weir::broker
