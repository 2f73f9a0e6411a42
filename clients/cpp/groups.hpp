#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/cpp/client.hpp"
#include "clients/cpp/group_view.hpp"

/// Consumer groups, and batches of events and commits in one request (docs/api.md). Any member serves any request.
namespace weir::client {

/// The broker's answer, decoded and as it came.
struct GroupAnswer {
  GroupView group;  ///< after a change: only what the answer names
  std::string json;
  std::string expires;  ///< of a renewed lease
};

/// Creates the group if it does not exist. `from` is where it then begins; empty means earliest. If the group exists
/// with other topics, or with another order than one that is named: errc::refused. `lanes`: 0 = the broker's default.
[[nodiscard]] Result<GroupAnswer> create_group(Client& client, std::string_view group,
                                               const std::vector<std::string>& patterns, std::string_view from,
                                               Order order = Order::none, std::uint64_t lanes = 0);
/// Whether create_group or a claim was refused only because the group reads more topics than were named.
[[nodiscard]] bool has_more_topics(const Error& error);
/// Returns the group's cursor, lag and leases.
[[nodiscard]] Result<GroupAnswer> group_info(Client& client, std::string_view group);
/// Moves the group to a cursor, "earliest", "latest" or a time. This cancels its leases.
[[nodiscard]] Result<GroupAnswer> seek_group(Client& client, std::string_view group, std::string_view cursor);
/// Moves the group to the event at this offset of `topic`, which may be empty if the group reads only one. A
/// topic with several partitions needs `partition`.
[[nodiscard]] Result<GroupAnswer> seek_group_to(Client& client, std::string_view group, std::uint64_t offset,
                                                std::string_view topic, std::optional<std::uint32_t> partition = {});

/// What is not set stays as it is.
struct GroupChange {
  /// Events that were lost or given back `max_deliveries` times go to `topic`. 0 and an empty topic turn that off.
  struct DeadLetters {
    std::uint64_t max_deliveries = 0;
    std::string topic = {};
  };
  std::optional<DeadLetters> dead_letters = {};
  std::optional<Order> order = {};
  std::uint64_t lanes = 0;  ///< only with an order; 0 = the broker's default
  /// The group's topics. If it is past retained events of a new one, that is refused with "conflict", unless `skip`.
  std::vector<std::string> patterns = {};
  std::string from = {};  ///< where the group begins, if `patterns` creates it
  bool skip = false;
};
/// Makes the whole change or none of it. Another order or number of lanes is refused with "conflict" while events are
/// leased or waiting.
[[nodiscard]] Result<GroupAnswer> change_group(Client& client, std::string_view group, const GroupChange& change);

enum class WaitingAction : std::uint8_t {
  retry = 1,        ///< redeliver it now, and those that wait in its range
  dead_letter = 2,  ///< move it to the group's dead-letter topic
  skip = 3,         ///< finish it without a worker
};
/// Acts on an event of GroupView::oldest_waiting, by its `first_cursor`, or by `cursor` if it is gone. Refused with
/// "conflict" if it no longer waits. Not retried after a lost response, but a second call never hits another event.
[[nodiscard]] Result<GroupAnswer> resolve_waiting(Client& client, std::string_view group, std::string_view cursor,
                                                  WaitingAction action);

/// Removes the group, but not its events. Its workers get "not-found".
[[nodiscard]] Result<GroupAnswer> remove_group(Client& client, std::string_view group);

struct ClaimOptions {
  std::vector<std::string> topics = {};  ///< what the group reads; needed if the claim creates it
  std::string from = {};                 ///< where a new group begins
  std::uint64_t max = 10;                ///< events
  std::chrono::milliseconds lease{30'000};
  std::chrono::milliseconds wait{0};  ///< how long to wait if there are no events
  Payload payload = Payload::shown;
  Order order = Order::none;  ///< as for create_group; needs `topics`
  std::uint64_t lanes = 0;
  std::uint64_t max_bytes = 0;  ///< of payload; 0 = the broker's default
};

struct GroupClaim {
  std::string lease;
  std::uint64_t generation = 0;
  std::string expires;
  std::vector<ReceivedEvent> events;
  std::string cursor;  ///< commit this when all events are done
  std::string gap;     ///< events before them that are gone, as JSON; empty = none
  /// How often the event was handed out alone, this time included. 0 = its range was never lost or given back.
  std::uint64_t deliveries = 0;
  std::string gap_detail = {};             ///< `gap` as a sentence that names the topic and the cause
  std::vector<std::string> patterns = {};  ///< what the group reads; empty if the request has named that
};
/// Claims the next events that no other worker has; returns nothing if there were none in time. Check GroupClaim::gap,
/// or use a Worker, which does.
///
/// Claims carry a `claim_id`, which the client keeps until it has received a lease. So if a response is lost, the retry
/// or the next claim returns that lease.
///
/// A client creates a group once. If the group is removed after that, claims are refused with "not-found" until
/// create_group is called, so that nobody processes all events again by accident.
///
/// While the group reads more than ClaimOptions::topics, claims lease nothing, and fail with has_more_topics().
[[nodiscard]] Result<std::optional<GroupClaim>> claim(Client& client, std::string_view group,
                                                      const ClaimOptions& options);

/// Commits up to `cursor`. An empty `lease` works only while nobody holds one. After the lease is lost: errc::refused,
/// "lease-lost". Tried again after a lost answer, because repeating a commit succeeds.
[[nodiscard]] Result<GroupAnswer> commit_group(Client& client, std::string_view group, std::string_view lease,
                                               std::string_view cursor);

/// The claim that follows a commit in the same round trip. It does not wait for events.
struct NextClaim {
  std::uint64_t max = 10;
  std::chrono::milliseconds lease{30'000};
  Payload payload = Payload::shown;
  std::uint64_t max_bytes = 0;
  std::vector<std::string> topics = {};  ///< if the group reads others too, there is no next claim
};
/// Like commit_group, and returns the next claim. Nothing: the commit is stored, and there are no events now;
/// call `claim`.
[[nodiscard]] Result<std::optional<GroupClaim>> commit_and_claim(Client& client, std::string_view group,
                                                                 std::string_view lease, std::string_view cursor,
                                                                 const NextClaim& next);

/// Makes the lease last `span` from now on. After it has ended: errc::refused, "lease-lost". Tried again after a lost
/// answer.
[[nodiscard]] Result<GroupAnswer> renew_group(Client& client, std::string_view group, std::string_view lease,
                                              std::chrono::milliseconds span);

struct NackOptions {
  std::chrono::milliseconds delay{0};  ///< nobody gets the events before that
  std::string reason = {};             ///< its first line is kept for the dead letter
  /// False: the worker stops, and this delivery does not count towards a dead letter.
  bool count = true;
};

/// Gives back what the lease still holds. If the delivery counts, the events come again one at a time. "lease-lost" as
/// for a renewal.
[[nodiscard]] Result<GroupAnswer> nack_group(Client& client, std::string_view group, std::string_view lease,
                                             const NackOptions& options = {});

struct Batch {
  struct Commit {
    std::string group;
    std::string lease;
    std::string cursor;
  };
  struct Expectation {
    std::string topic;
    std::uint64_t next = 0;                       ///< the next offset of that partition
    std::optional<std::uint32_t> partition = {};  ///< required if the topic has several
  };
  std::vector<std::pair<std::string, OutgoingEvent>> publish = {};  ///< topics and events
  std::optional<Commit> commit = {};
  std::vector<Expectation> expect = {};  ///< one for each topic
  std::string key = {};  ///< Idempotency-Key; with it, or ids on all events, the batch is repeated after a lost answer
};

/// Stores the whole batch or nothing, in one log entry. A batch that only commits has no results, and an
/// empty one is not sent.
[[nodiscard]] Result<BatchPublished> publish_batch(Client& client, const Batch& batch);

struct BatchAndClaim {
  BatchPublished published;
  std::optional<GroupClaim> next;  ///< as for commit_and_claim
};
/// Like publish_batch, for a batch with a commit, and returns the next claim of that group.
[[nodiscard]] Result<BatchAndClaim> publish_and_claim(Client& client, const Batch& batch, const NextClaim& next);

}  // namespace weir::client
