// What Kafka's clients add to the replicated state: producers, groups and their offsets, and notes on topics
// (docs/design/kafka.md). From Level::kafka on. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "raft/types.hpp"

namespace weir::wire {

/// Of groups, members, clients, protocols and configs. Spark makes group names of about 80 bytes.
inline constexpr std::size_t kKafkaNameBytesMax = 255;
inline constexpr std::size_t kKafkaMembersMax = 1000;
/// Kafka's own default for what a client stores with an offset. Values of configs have the same limit.
inline constexpr std::size_t kKafkaNoteBytesMax = 4096;
/// Kafka has about 40.
inline constexpr std::size_t kTopicConfigsMax = 64;
/// Leaves room for an entry's own tables below kEntryBytesMax.
inline constexpr std::size_t kKafkaChangeBytesMax = std::size_t{10} << 20U;
/// Epochs are an int16 in Kafka's protocol.
inline constexpr std::uint64_t kEpochLimit = std::uint64_t{1} << 15U;
/// Sequence numbers wrap here.
inline constexpr std::uint64_t kSequenceLimit = std::uint64_t{1} << 31U;

/// Marks a publish request as a Kafka record batch: its client has chosen the partition.
struct ProducerBatch {
  std::uint64_t id = 0;  ///< 0 = the producer is not idempotent
  std::uint16_t epoch = 0;
  std::uint32_t sequence = 0;  ///< of the first record
  /// An earlier batch of this producer and partition came over the same connection, and was not known to be stored. So
  /// the sequence cannot be resumed with this one. It has an effect from Level::producer_resume on.
  bool follows = false;
  friend bool operator==(const ProducerBatch&, const ProducerBatch&) = default;
};

struct NamedBytes {
  std::string name;
  std::string bytes;
  friend bool operator==(const NamedBytes&, const NamedBytes&) = default;
};

struct KafkaMember {
  std::string id = {};
  std::string instance_id = {};  ///< of a static member
  std::string client_id = {};
  std::string client_host = {};
  std::uint32_t session_ms = 0;
  std::uint32_t rebalance_ms = 0;
  std::vector<NamedBytes> protocols = {};  ///< with their metadata, the preferred one first
  std::string assignment = {};             ///< opaque
  friend bool operator==(const KafkaMember&, const KafkaMember&) = default;

  /// At least what it takes in an entry or in the saved state.
  [[nodiscard]] std::size_t bytes() const;
};

/// A group as a rebalance has left it.
struct KafkaGeneration {
  std::int32_t number = 0;
  std::string protocol_type = {};
  std::string protocol = {};
  std::string leader = {};  ///< a member's id
  std::vector<KafkaMember> members = {};
  friend bool operator==(const KafkaGeneration&, const KafkaGeneration&) = default;
};

struct KafkaOffset {
  std::string partition;  ///< values::partition_name
  Offset offset = {};     ///< from Level::kafka_commits on, a commit may have any number, also a negative one
  std::string metadata = {};
  std::int32_t leader_epoch = -1;  ///< from Level::kafka_commits on; weir only keeps it
  friend bool operator==(const KafkaOffset&, const KafkaOffset&) = default;

  /// False for numbers such as -2, which KafkaJS commits to mean "the earliest".
  [[nodiscard]] bool is_in_range() const { return offset.value < kNumberLimit; }
};

/// Numbers are in the log: never re-used.
enum class KafkaAction : std::uint8_t {
  new_producer = 1,    ///< gives out a producer id
  rebalance = 2,       ///< replaces the group's generation. Only the leader of `term` can
  commit = 3,          ///< stores offsets, if `committer` is a member of the generation or there are no members
  forget_offsets = 4,  ///< of a group without members
  remove_group = 5,    ///< likewise
  configure = 6,       ///< replaces the configs of a topic
  truncate = 7,        ///< the events before the only offset may go
  open_topic = 8,      ///< creates the topic as a first event would, unless it exists
  // --- from Level::transactions on
  init_transactions = 9,    ///< gives the transactional id its next epoch, and aborts what is open
  extend_transaction = 10,  ///< opens one if need be, and adds the partitions of `offsets`
  stage_offsets = 11,       ///< as `commit`, once the transaction is published
  commit_transaction = 12,
  abort_transaction = 13,
  cancel_transaction = 14,  ///< a timeout or an operator aborts it, and fences its producer
  revoke_producer = 15,     ///< a restore aborts what is open, and fences every epoch of the producer id
  // --- from Level::lifecycle on
  keep_name = 16,  ///< a consumer still uses the name of this expired topic, so it is not forgotten for a while
};

/// The place of a KafkaChange in the log. Later ones have higher stamps; 0 lies before all.
using Stamp = std::uint64_t;

/// An entry has a few thousand changes at most.
[[nodiscard]] constexpr Stamp stamp_of(raft::Index index, std::size_t ordinal = 0) {
  return (index.value << 16U) + ordinal;
}

/// Who asks for a change of a transaction.
struct Transactor {
  std::string id = {};            ///< the transactional id
  std::uint64_t producer_id = 0;  ///< 0 if no client asks, and in the first init_transactions of a client
  std::uint16_t epoch = 0;
  std::uint32_t timeout_ms = 0;  ///< for init_transactions
  /// The request was sent after this change. For cancel_transaction: the transaction's number; 0 = whichever is open.
  Stamp observed = 0;
  friend bool operator==(const Transactor&, const Transactor&) = default;
};

struct KafkaCommitter {
  std::int32_t generation = -1;  ///< negative: no member
  std::string member_id = {};
  std::string instance_id = {};
  friend bool operator==(const KafkaCommitter&, const KafkaCommitter&) = default;
};

/// Fields that an action does not use are empty.
struct KafkaChange {
  KafkaAction action = KafkaAction::new_producer;
  std::string name = {};  ///< of the group or the topic
  raft::Term term = {};
  KafkaGeneration generation = {};
  KafkaCommitter committer = {};
  std::vector<KafkaOffset> offsets = {};
  std::vector<NamedBytes> configs = {};
  std::uint16_t partitions = 0;  ///< from Level::topic_configs on: of a topic that open_topic creates; 0 = one
  Transactor transactor = {};
  friend bool operator==(const KafkaChange&, const KafkaChange&) = default;

  [[nodiscard]] bool is_of_group() const {
    return action >= KafkaAction::rebalance && action <= KafkaAction::remove_group;
  }
  [[nodiscard]] bool is_of_transaction() const {
    return action >= KafkaAction::init_transactions && action <= KafkaAction::revoke_producer;
  }
  /// At least what it takes in an entry.
  [[nodiscard]] std::size_t bytes() const;
  /// The first rule of the format that it breaks, or nullptr. An entry with such a change could not be decoded.
  [[nodiscard]] const char* broken_rule() const;
};

/// Numbers are on the wire: never re-used.
enum class KafkaResult : std::uint8_t {
  done = 1,
  deposed = 2,  ///< the coordinator no longer led when the entry was written
  unknown_member = 3,
  fenced_instance = 4,  ///< another member has taken the instance id
  old_generation = 5,
  rebalancing = 6,  ///< the generation has no assignment yet
  has_members = 7,
};

struct KafkaChanged {
  KafkaResult result = KafkaResult::done;
  /// The new producer's id, the first offset of the truncated partition, or, if open_topic names partitions, how many
  /// the topic has. In a transaction, the Stamp of the change; of cancel_transaction, the transaction's number.
  std::uint64_t number = 0;
  std::uint16_t epoch = 0;  ///< of init_transactions
  friend bool operator==(const KafkaChanged&, const KafkaChanged&) = default;
};

}  // namespace weir::wire
