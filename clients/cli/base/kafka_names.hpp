// Kafka's clients reach `orders/new` as `orders.new`. A command that is given the latter means another topic, which
// they cannot reach, and says so. Main thread only.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {

/// The topic or pattern of a right such as `sub:orders`; empty for a right that has none.
[[nodiscard]] std::string topic_in_right(std::string_view right);

/// Says it of the first few such names, if the cluster has a Kafka port. It passes over a topic that has events, unless
/// Kafka's exists too. Failures are left to the command itself.
void tell_of_kafka_names(client::Client& broker, std::span<const std::string> names);
/// The same for the arguments of a command that is about to run.
void tell_of_kafka_names(const CLI::App& verb, const Invocation& invocation);

}  // namespace weir::cli
