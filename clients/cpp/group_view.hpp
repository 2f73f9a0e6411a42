// What a broker says of a consumer group (docs/api/groups.md). Values only: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/error.hpp"

namespace weir::client {

/// Which events a group hands out only after their predecessors are finished.
enum class Order : std::uint8_t {
  none = 0,
  key = 1,    ///< those of one topic and key
  topic = 2,  ///< those of one topic
};
/// "none", "key" or "topic".
[[nodiscard]] std::string_view order_name(Order order);
/// The reverse; any other text is Order::none.
[[nodiscard]] Order order_named(std::string_view name);

struct GroupLeaseView {
  std::string lease;
  std::string from;
  std::string to;
  std::string expires;
  std::uint64_t deliveries = 0;              ///< how often its event was handed out alone
  std::optional<std::uint64_t> events = {};  ///< how many it holds
};

/// A range of events that was given back, or whose lease has expired.
struct WaitingView {
  std::string cursor;  ///< of its last event
  std::uint64_t events = 0;
  std::uint64_t deliveries = 0;
  std::string reason;  ///< a worker's text: escape it for a terminal
  std::string due;     ///< when it is redelivered; empty: it is on its way to the dead-letter topic
  std::optional<std::uint64_t> lane;
  std::uint64_t blocked = 0;  ///< events behind it in its lane
  /// These describe its first event. Lists of groups leave them out, and so does a group if the event is gone.
  std::string topic;
  std::optional<std::uint64_t> offset;
  std::string id;
  std::string key;
  std::string time;
  std::uint32_t partition = 0;
  std::string first_cursor = {};  ///< what resolve_waiting() takes
  bool has_partitions = false;
};

/// What a group of Kafka's clients has committed in one partition.
struct KafkaOffsetView {
  std::string topic;
  std::uint32_t partition = 0;
  std::uint64_t offset = 0;
  std::uint64_t lag = 0;
};

struct KafkaGroupView {
  std::string state;  ///< in Kafka's words, such as "Stable"
  std::uint64_t member_count = 0;
  std::vector<KafkaOffsetView> offsets;           ///< none in a list of groups
  std::vector<KafkaOffsetView> uncommitted = {};  ///< assigned partitions without a commit, so without `offset`
  std::string waiting_since = {};  ///< when a partition with a lag last made progress; empty = none has a lag
};

struct GroupView {
  std::string group;
  std::vector<std::string> patterns;
  std::string cursor;  ///< everything up to here is finished
  std::uint64_t generation = 0;
  std::uint64_t lag = 0;  ///< events after `cursor`, finished or not
  std::vector<GroupLeaseView> leases;
  std::string oldest;                ///< the time of the oldest event that is not finished; empty = there is none
  std::uint64_t max_deliveries = 0;  ///< 0 = events are handed out again for ever
  std::string dead_letter;           ///< the topic for events that no worker can process; empty = none
  std::uint64_t dead = 0;            ///< events that wait to be stored there
  Order order = Order::none;
  std::uint64_t lanes = 0;  ///< 0 without an order
  /// Events that are left to do.
  std::optional<std::uint64_t> unfinished = {};
  std::uint64_t waiting = 0;                     ///< events that wait for a redelivery
  std::uint64_t blocked = 0;                     ///< events in lanes behind a waiting or dead event
  std::string last_commit = {};                  ///< its time; empty = there was none
  std::vector<WaitingView> oldest_waiting = {};  ///< up to 10
  std::optional<KafkaGroupView> kafka = {};      ///< set for a group of Kafka's clients, which has no cursor or leases
};
/// Decodes a response that describes one group.
[[nodiscard]] Result<GroupView> decode_group(std::string_view body);
/// Decodes the response to GET /v1/groups.
[[nodiscard]] Result<std::vector<GroupView>> decode_groups(std::string_view body);

}  // namespace weir::client
