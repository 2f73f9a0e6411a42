// Partitions and Kafka groups, as far as the node has applied them. Runs on the core strand, within one call.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/core/features/kafka/coordinator.hpp"
#include "broker/core/features/kafka/kafka_info.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

[[nodiscard]] FoundPartitions find_partitions(const StateView& state, std::span<const std::string> names);
/// Completes the outcome of a record batch for its producer (Kafka::produce).
void add_first_offset(const StateView& state, std::string_view partition, wire::Outcome& outcome);
/// The name is empty if no topic has that id.
[[nodiscard]] std::vector<std::string> find_topic_names(const StateView& state, std::span<const TopicUuid> ids);

/// One for each of the partitions, in their order.
[[nodiscard]] std::vector<FoundOffset> find_offsets(const StateView& state, const std::string& group,
                                                    std::span<const std::string> partitions);
/// The next partitions by name in which the group has an offset, committed or unstable. Empty: there are no more.
[[nodiscard]] std::vector<std::string> list_offset_partitions(const StateView& state, const std::string& group,
                                                              const std::string& after, std::size_t count_max);
/// Whether a transaction has sent offsets for the group, and has not ended.
[[nodiscard]] bool has_staged_offsets(const StateView& state, const std::string& group);

/// A group in its first rebalance is only known to the leader.
[[nodiscard]] std::optional<KafkaGroupInfo> describe_kafka_group(const StateView& state, const Coordinator& coordinator,
                                                                 std::string_view name, Lags lags);

/// In order of name. The page ends once it has looked at `looks` groups and offsets.
[[nodiscard]] KafkaGroupPage list_kafka_groups(const StateView& state, const Coordinator& coordinator,
                                               const KafkaGroupQuery& query, std::size_t looks);

}  // namespace weir::broker
