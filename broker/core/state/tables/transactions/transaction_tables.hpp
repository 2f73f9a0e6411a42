// The tables of Kafka's transactions (docs/design/kafka.md#transactions). A transaction's number is the stamp that
// opened it. TransactionRules changes them. Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "broker/core/ports/transaction_info.hpp"
#include "broker/core/state/saving/indexed_table.hpp"
#include "broker/core/state/tables/ids/dedup_index.hpp"
#include "wire/event.hpp"
#include "wire/kafka.hpp"

namespace weir::broker {

/// About 30 MiB. Flink takes a new id for each checkpoint, so the one that was used longest ago makes room.
inline constexpr std::size_t kTransactionalIdsMax = 100'000;
/// Kafka's own default.
inline constexpr std::uint64_t kTransactionalIdKeptMs = std::uint64_t{7} * 24 * 60 * 60 * 1000;
/// Partitions and offsets of one transaction. They end in one turn of the core strand.
inline constexpr std::size_t kTransactionPartsMax = 10'000;
/// Those of all transactions, as they are saved.
inline constexpr std::size_t kTransactionPartBytesMax = std::size_t{16} << 20U;

struct StagedSize {
  std::uint64_t batches = 0;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
};
/// For all transactions; one may take half of it. The rows take about 120 MiB, and a purge may have to copy the bytes.
inline constexpr StagedSize kStagedMax{.batches = 500'000, .bytes = std::uint64_t{4} << 30U};

/// The elements of an ordered container of pairs whose first member is `first`.
template <class Ordered, class First>
[[nodiscard]] auto starting_with(const Ordered& ordered, First first) {
  using Key = typename Ordered::key_type;
  return std::ranges::subrange(ordered.lower_bound(Key{first, {}}), ordered.lower_bound(Key{first + 1, {}}));
}

struct TransactionalId {
  struct Producer {
    std::uint64_t id = 0;
    std::uint16_t epoch = 0;
    friend bool operator==(const Producer&, const Producer&) = default;
  };

  Producer producer;
  Producer previous = {};  ///< if that one has raised its own epoch, and may retry that
  std::uint32_t timeout_ms = 0;
  TransactionState state = TransactionState::empty;
  std::uint64_t since_ms = 0;  ///< log time at which its transaction was opened, or it became idle
  std::uint32_t parts = 0;     ///< partitions and offsets of its transaction
  // The last such changes in this epoch.
  wire::Stamp opened = 0;
  wire::Stamp decided = 0;
  wire::Stamp aborted = 0;
  wire::Stamp sent_offsets = 0;

  [[nodiscard]] bool is_active() const {
    return state == TransactionState::open || state == TransactionState::publishing;
  }
  void save(ImageWriter& image, const std::string& name) const;
  std::string restore(ImageReader& image);

  struct Index {
    std::map<wire::Stamp, std::string> active;                  ///< by the number of the transaction
    std::map<wire::Stamp, wire::Stamp> publishing;              ///< numbers, by their decision
    std::set<std::pair<std::uint64_t, wire::Stamp>> deadlines;  ///< of those that are open
    std::set<std::pair<std::uint64_t, std::string>> idle;

    void add(const std::string& name, const TransactionalId& row);
    void remove(const std::string& name, const TransactionalId& row);
  };
};
using TransactionalIds = IndexedTable<std::string, TransactionalId, TransactionalId::Index>;

struct TransactionPartition {
  /// A transaction's number, and a values::partition_name.
  using Key = std::pair<wire::Stamp, std::string>;

  std::uint32_t first_sequence = 0;
  std::uint64_t records = 0;  ///< that were staged, also if they are published
  wire::Stamp decided = 0;

  void save(ImageWriter& image, const Key& key) const;
  Key restore(ImageReader& image);

  struct Index {
    /// Partition, decision and number of each that has records.
    std::set<std::tuple<std::string, wire::Stamp, wire::Stamp>> writers;

    void add(const Key& key, const TransactionPartition& row);
    void remove(const Key& key, const TransactionPartition& row);
  };
};
using TransactionPartitions =
    IndexedTable<TransactionPartition::Key, TransactionPartition, TransactionPartition::Index>;

struct StagedOffset {
  /// A group and a partition.
  using Subject = std::pair<std::string, std::string>;
  using Key = std::pair<wire::Stamp, Subject>;

  Offset offset;
  std::string metadata;
  std::int32_t leader_epoch = -1;
  wire::Stamp sent = 0;  ///< 0 = one that was sent later is stored

  void save(ImageWriter& image, const Key& key) const;
  Key restore(ImageReader& image);

  struct Index {
    std::set<std::pair<Subject, wire::Stamp>> by_subject;

    void add(const Key& key, const StagedOffset& /*row*/) { by_subject.emplace(key.second, key.first); }
    void remove(const Key& key, const StagedOffset& /*row*/) { by_subject.erase({key.second, key.first}); }
  };
};
using StagedOffsets = IndexedTable<StagedOffset::Key, StagedOffset, StagedOffset::Index>;

/// Its key is the position of its envelope.
struct StagedBatch {
  wire::Stamp transaction = 0;
  Position order;               ///< where its first envelope was
  Offset offset;                ///< of its envelope
  std::uint64_t stored_ms = 0;  ///< likewise
  TopicId partition;
  std::uint32_t records = 0;
  std::uint32_t bytes = 0;

  void save(ImageWriter& image, Position position) const;
  Position restore(ImageReader& image);

  struct Index {
    std::map<std::pair<wire::Stamp, Position>, Position> in_order;  ///< by transaction and order
    std::set<std::pair<TopicId, Position>> by_partition;
    std::map<wire::Stamp, StagedSize> transaction_sizes;
    std::map<TopicId, StagedSize> partition_sizes;
    std::uint64_t bytes = 0;

    [[nodiscard]] StagedSize size_of(wire::Stamp transaction) const;
    [[nodiscard]] StagedSize size_of(TopicId partition) const;
    void add(Position position, const StagedBatch& row);
    void remove(Position position, const StagedBatch& row);
  };
};
using StagedBatches = IndexedTable<Position, StagedBatch, StagedBatch::Index>;

/// Of all transactions. The rows take about 200 MiB.
inline constexpr std::size_t kStagedIdsMax = 1'000'000;

/// The id of a staged record. It goes with its batch. Equal hashes of different ids would fail a commit, and lose
/// nothing.
struct StagedId {
  /// StagedBatch::order, and the hash of the id.
  using Key = std::pair<Position, storage::IdHash>;

  wire::Stamp transaction = 0;
  wire::Hash128 content;
  bool is_overtaken = false;  ///< a claim or another event has taken the id, so the transaction cannot commit

  void compared(ImageWriter& image, const Key& key) const;
  void save(ImageWriter& image, const Key& key) const;
  Key restore(ImageReader& image);

  struct Index {
    std::set<std::pair<storage::IdHash, Position>> reserved;  ///< those that are not overtaken
    std::map<wire::Stamp, std::size_t> overtaken;             ///< by transaction; none is 0

    void add(const Key& key, const StagedId& row);
    void remove(const Key& key, const StagedId& row);
  };
};
using StagedIds = IndexedTable<StagedId::Key, StagedId, StagedId::Index>;

}  // namespace weir::broker
