// Compares and copies the settings of topics, and the defaults of patterns. Errors name the cluster that they are
// about. The thread rule is that of the clients.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/client.hpp"

namespace weir::cli {

/// Gives the target the source's settings of this topic or pattern. A topic that the source has removed stays as it is.
[[nodiscard]] client::Result<void> copy_settings(client::Client& source, client::Client& target, std::string_view name);
/// The same for all topics and patterns within `pattern` whose settings differ.
[[nodiscard]] client::Result<void> copy_all_settings(client::Client& source, client::Client& target,
                                                     std::string_view pattern);

/// The error does not name the cluster.
[[nodiscard]] client::Result<std::vector<std::string>> topics_within(client::Client& broker, std::string_view pattern);

/// By the name of a topic.
using PartitionCounts = std::map<std::string, std::uint32_t, std::less<>>;
/// The topics within `pattern` that have several partitions, and as many in both clusters.
[[nodiscard]] client::Result<PartitionCounts> equal_partitions(client::Client& source, client::Client& target,
                                                               std::string_view pattern);

}  // namespace weir::cli
