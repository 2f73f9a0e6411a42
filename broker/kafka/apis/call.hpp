// One request while it is being served, and what all handlers need. Runs on the connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/features/kafka/kafka_info.hpp"
#include "broker/kafka/connection.hpp"
#include "broker/kafka/protocol/frame.hpp"
#include "broker/kafka/protocol/refusal.hpp"

namespace weir::broker::kafka {

/// A handler ends without a response only after Connection::leave(): the client then retries.
using Served = boost::asio::awaitable<void>;

struct Call {
  std::shared_ptr<Connection> connection;
  RequestHeader header;

  [[nodiscard]] int version() const { return header.version.number; }
  [[nodiscard]] NetThread& thread() const { return connection->thread(); }
  [[nodiscard]] Gateway& gateway() const { return thread().gateway(); }
  [[nodiscard]] const Caller& caller() const { return connection->session().caller(); }
  [[nodiscard]] bool allows(wire::Verb verb, std::string_view what) const;
  /// The same for a right that the request needs, so a refusal goes into the audit trail.
  [[nodiscard]] bool authorizes(wire::Verb verb, std::string_view what) const;
  /// Whoever may publish to a topic, read it or manage it may know of it.
  [[nodiscard]] bool may_see(std::string_view topic) const;

  /// For the requests that anybody may make.
  template <class Response>
  void respond_to_anybody(Response& response) const {
    connection->respond(connection->expect_response(), encode_response(header, response));
  }
  /// The connection ends instead if its token has ended meanwhile, or there is no memory to queue the response.
  void respond_with(std::string frame) const;
  /// The same for a frame in pieces, which are written one after the other.
  void respond_in_pieces(std::vector<std::string> pieces) const;
  template <class Response>
  void respond(Response& response) const {
    respond_with(encode_response(header, response));
  }
  /// Takes memory for the response. False: there is none, and the connection ends.
  [[nodiscard]] bool reserve(std::size_t bytes) const;
};

/// Which codes a client expects, and retries on, depends on what it has asked for.
enum class Asked : std::uint8_t { produce = 1, group = 2, admin = 3 };
[[nodiscard]] Refusal refusal_of(const Written& refused, Asked asked);

/// Writes through the client's session.
boost::asio::awaitable<Written> write_request(Call call, WriteRequest request);
using Changed = std::expected<wire::Outcome, Refusal>;
/// The same, with Kafka's errors. The value is never a wire::Refused.
boost::asio::awaitable<Changed> write_change(Call call, WriteRequest request, Asked asked);
/// For the audit trail: one item of an administrative request, and what has come of it.
void audit_change(const Call& call, std::string_view request, std::string_view what, const Refusal& outcome,
                  std::string_view details = {});

/// Longer than an election. After that, the client had better ask another node.
inline constexpr std::uint32_t kCatchUpMs = 1000;
/// Applies on this node all that is committed. False: no leader has confirmed that in time.
boost::asio::awaitable<bool> catch_up(const Call& call);

/// weir's name of a topic, if `verb` is allowed for it. Without a verb, any right to the topic will do.
[[nodiscard]] std::expected<std::string, Refusal> topic_for(const Call& call, std::string_view kafka_topic,
                                                            std::optional<wire::Verb> verb);

/// A partition that a request names.
struct Place {
  std::string name = {};  ///< values::partition_name
  Error error = Error::none;
  PartitionInfo info = {};
  bool keeps_copied_ids = false;
  bool is_compacted = false;
  bool has_topic = true;  ///< false if its whole topic was found missing
};
[[nodiscard]] Place place_of(const std::expected<std::string, Refusal>& topic, std::int32_t index);

struct Places {
  std::vector<Place> all;
  Position applied = {};
};
/// Fills in the places, or their errors. A node may be behind, so it catches up before it says that there is no such
/// partition. If it cannot, the error is NOT_LEADER_OR_FOLLOWER.
boost::asio::awaitable<Places> look_up(Call call, std::vector<Place> places);
/// Keeps the names of expired topics from being forgotten. Their offsets would begin again at 0, and the client would
/// skip events. `found` is the result for `names`.
boost::asio::awaitable<void> keep_names(Call call, const std::vector<std::string>& names, const FoundPartitions& found);
/// The same with COORDINATOR_NOT_AVAILABLE, on which the clients of groups and transactions retry.
boost::asio::awaitable<std::vector<Place>> look_up_as_coordinator(Call call, std::vector<Place> places);
/// Creates a missing topic as a first event would, and returns the number of its partitions. The error is
/// LEADER_NOT_AVAILABLE if a retry may succeed, UNKNOWN_TOPIC_OR_PARTITION if topics are not created this way, and
/// otherwise POLICY_VIOLATION, whose reason is logged.
boost::asio::awaitable<std::expected<std::uint32_t, Error>> open_topic(Call call, std::string topic);
/// Gives `error` to the places that have none.
void fail_remaining(std::vector<Place>& places, Error error);

[[nodiscard]] inline std::int32_t index_of(std::int32_t partition) {
  return partition;
}
[[nodiscard]] std::int32_t index_of(const auto& partition) {
  return partition.index;
}

/// All partitions of a request, in its order.
template <class Partition>
[[nodiscard]] std::vector<Place> places_of(const Call& call, const Topics<Partition>& topics,
                                           std::optional<wire::Verb> verb) {
  std::vector<Place> places;
  for (const TopicOf<Partition>& topic : topics) {
    const auto name = topic_for(call, topic.name, verb);
    for (const Partition& partition : topic.partitions) { places.push_back(place_of(name, index_of(partition))); }
  }
  return places;
}

/// The topics of a response, in the shape of the request's. Each partition has its index, and its place's error.
template <class Result, class Partition>
[[nodiscard]] Topics<Result> results_for(const Topics<Partition>& topics, const std::vector<Place>& places) {
  Topics<Result> results;
  auto place = places.begin();
  for (const TopicOf<Partition>& topic : topics) {
    results.push_back({.name = topic.name});
    for (const Partition& partition : topic.partitions) {
      results.back().partitions.push_back({.index = index_of(partition), .error = (place++)->error});
    }
  }
  return results;
}

/// All partitions in a row, like their places.
template <template <class> class Topic, class Partition>
[[nodiscard]] std::vector<Partition*> in_a_row(std::vector<Topic<Partition>>& topics) {
  std::vector<Partition*> row;
  for (Topic<Partition>& topic : topics) {
    for (Partition& partition : topic.partitions) { row.push_back(&partition); }
  }
  return row;
}

/// Visits the topics that the caller may see and Kafka can spell, a page in each turn. `visit` ends that with false.
using TopicVisit = std::function<bool(std::string kafka_topic, const TopicInfo& topic)>;
boost::asio::awaitable<void> visit_topics(Call call, TopicVisit visit);

}  // namespace weir::broker::kafka
