// Queries of the Kafka feature that may be too large for one turn of the core strand, and so take as many as they need.
// Callable on any executor. The gateway outlives them.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/core/features/kafka/kafka_info.hpp"
#include "broker/service/gateway.hpp"

namespace weir::broker {

/// Like Kafka::partitions. `applied` is the position at the first turn.
boost::asio::awaitable<FoundPartitions> query_partitions(Gateway* gateway, std::vector<std::string> names);
/// Like Kafka::topic_names.
boost::asio::awaitable<std::vector<std::string>> query_topic_names(Gateway* gateway, std::vector<TopicUuid> ids);
/// The first ones in order of name.
boost::asio::awaitable<std::vector<KafkaGroupInfo>> query_kafka_groups(Gateway* gateway, KafkaGroupQuery query);
/// Like Kafka::await_transactions.
boost::asio::awaitable<std::vector<std::string>> await_transactions(Gateway* gateway,
                                                                    std::vector<std::string> partitions,
                                                                    std::uint32_t timeout_ms);

}  // namespace weir::broker
