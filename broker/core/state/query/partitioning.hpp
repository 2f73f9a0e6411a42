// Which partition an event goes to if its client has not chosen one (docs/design/kafka.md#partitions).
// Runs on the core strand. Deterministic.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/state/tables/topics/topics.hpp"
#include "wire/outcome.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// The choice of Kafka's Java client: MurmurHash2 with its seed, without the sign.
[[nodiscard]] std::uint32_t partition_of_key(std::string_view key, std::uint32_t partitions);

/// Whether any event of the entry or request may belong to a topic with several partitions.
[[nodiscard]] bool may_be_partitioned(const wire::PublishView& events, const Topics& topics);

/// "topic 'T'", or "partition k of topic 'T'".
[[nodiscard]] std::string partition_text(std::string_view name);

/// Whether the topic that `name` is, or is a partition of, has several partitions.
[[nodiscard]] bool has_partitions(const Topics& topics, std::string_view name);

/// For a request that has an offset of such a topic, but no partition.
[[nodiscard]] wire::Refused needs_partition(std::string_view topic);

/// Makes the request expect `next` as the next offset of the partition that its client has named, if any.
void expect_next(wire::PublishBuilder& builder, std::string_view topic, std::optional<std::uint16_t> partition,
                 Offset next);

/// An expectation guards only its own partition. So the refusal if a request has one for a topic, and events in another
/// partition of it.
[[nodiscard]] std::optional<wire::Refused> check_expected_partitions(const wire::PublishView& events,
                                                                     const wire::RequestView& request);

/// The request with each event in its partition: by its key, else the one that the request has an expectation for, else
/// by its id, else by the request's id, else by `turn`, which each request of a bundle advances. A request that was
/// placed before is placed anew, but for the events that its client has placed.
[[nodiscard]] std::expected<wire::PublishView, wire::Refused> in_partitions(const wire::PublishView& request,
                                                                            const Topics& topics, std::uint32_t turn);

}  // namespace weir::broker
