// What Kafka's clients ask of a node besides writes and reads, and what they get. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "wire/kafka.hpp"

namespace weir::broker {

// --- members of groups

enum class ConsumerAction : std::uint8_t { join = 1, sync = 2, heartbeat = 3, leave = 4 };

struct ConsumerCall {
  ConsumerAction action = ConsumerAction::heartbeat;
  std::string group = {};
  /// All of it for a join, in which a new member has no id. Otherwise only its two ids.
  wire::KafkaMember member = {};
  std::int32_t generation = -1;    ///< for a sync and a heartbeat
  std::string protocol_type = {};  ///< for a join
  /// For a join: the client can take an id first and then join with it, so that its retries add no members.
  bool takes_id_first = false;
  std::vector<wire::NamedBytes> assignments = {};  ///< for the sync of the group's leader: by member id
};

enum class ConsumerError : std::uint8_t {
  none = 0,
  not_coordinator,
  unavailable,  ///< this node leads, but cannot serve the group at the moment
  unknown_member,
  id_required,  ///< join again, with ConsumerReply::member_id
  old_generation,
  rebalancing,
  other_protocol,
  invalid_timeout,
  fenced_instance,
  full,          ///< the group has no room for this member, or for the assignments
  invalid_name,  ///< or that of one of weir's own groups
  table_full,    ///< there are too many groups, or they are too large together
};

struct ConsumerReply {
  ConsumerError error = ConsumerError::none;
  std::string member_id = {};
  /// Has members only for the group's leader, each with the chosen protocol alone.
  wire::KafkaGeneration generation = {.number = -1};
  /// For a join: a static member has returned, and all keep what they were assigned.
  bool keeps_assignments = false;
  std::string assignment = {};  ///< for a sync
};
using ConsumerDone = std::move_only_function<void(ConsumerReply)>;

// --- listings

enum class KafkaPhase : std::uint8_t { empty = 1, preparing = 2, completing = 3, stable = 4 };
/// In Kafka's words, such as "PreparingRebalance".
[[nodiscard]] std::string_view to_string(KafkaPhase phase);

struct CommittedOffset {
  wire::KafkaOffset commit;
  std::uint64_t lag = 0;  ///< offsets from there to the partition's end, without those that retention has removed
};

/// A partition that is assigned to a member, and in which the group has no offset, or one such as -2.
struct UncommittedPartition {
  std::string partition;  ///< values::partition_name
  std::uint64_t lag = 0;  ///< all its offsets
};

struct KafkaGroupInfo {
  std::string name;
  KafkaPhase phase = KafkaPhase::empty;  ///< only the leader knows of a rebalance in progress
  /// The last finished rebalance. In a list of groups, it has no members.
  wire::KafkaGeneration generation = {};
  std::size_t member_count = 0;
  std::vector<CommittedOffset> offsets = {};           ///< in partitions that exist; none in a list of groups
  std::uint64_t lag = 0;                               ///< of all of them, and of `uncommitted`
  std::vector<UncommittedPartition> uncommitted = {};  ///< none in a list of groups
  /// Since this log time, some partition has had a lag and no commit that moved; 0 = none has, or that is not known.
  std::uint64_t waiting_since_ms = 0;
};

/// Lags cost a visit of each partition of a group. Without them, KafkaGroupInfo ends with `member_count`.
enum class Lags : std::uint8_t { omitted = 1, computed = 2 };

struct KafkaGroupQuery {
  Lags lags = Lags::omitted;
  std::size_t count_max = SIZE_MAX;
  std::string from = {};
  std::function<bool(std::string_view name)> includes = nullptr;  ///< runs on the core strand; null = all
};

/// One page. Ask again from `next` unless that is empty.
struct KafkaGroupPage {
  std::vector<KafkaGroupInfo> groups;
  std::string next;
};

/// What a group has in one partition.
struct FoundOffset {
  std::optional<wire::KafkaOffset> commit = {};  ///< none in a partition that does not exist
  bool is_unstable = false;                      ///< a transaction has sent an offset for it, and has not ended
};

/// A partition as Kafka's clients see it: its first offset follows DeleteRecords at once.
struct FoundPartition {
  std::uint32_t count = 0;  ///< the partitions of its topic; 0 = there is no such topic
  bool exists = false;
  PartitionInfo info = {};
  TopicUuid topic = {};  ///< only if it exists
  bool keeps_copied_ids = false;
  bool is_compacted = false;
  /// Of a topic that has expired and will be forgotten: when Kafka's clients last kept its name; 0 = never.
  std::optional<std::uint64_t> name_kept_ms = {};
};
struct FoundPartitions {
  std::vector<FoundPartition> partitions;  ///< in the order of the names
  Position applied;
};

}  // namespace weir::broker
