// The outcome of a publish, a claim, or a change of a topic, group or token. Apply decides it on the leader, and it
// travels back to the node that the client asked. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "raft/types.hpp"
#include "values/reason.hpp"
#include "wire/group.hpp"
#include "wire/kafka.hpp"
#include "wire/token.hpp"
#include "wire/topic.hpp"

namespace weir::wire {

/// Numbers are on the wire: never re-used.
enum class Storing : std::uint8_t {
  stored = 1,
  duplicate = 2,
  // --- from Level::schedule on
  scheduled = 3,
  scheduled_before = 4,
};

/// For a duplicate, these are the original's offset, position and time. A delayed event has no offset and position
/// yet, and its time is when it is due.
struct EventResult {
  Offset offset;
  Position position;
  std::uint64_t time_ms = 0;
  Storing storing = Storing::stored;
  std::uint16_t partition = 0;  ///< to which the offset belongs
  /// Its topic has several. The node that the client asked fills it in, so it is never sent to a peer.
  bool has_partitions = false;
  friend bool operator==(const EventResult&, const EventResult&) = default;

  [[nodiscard]] bool is_duplicate() const {
    return storing == Storing::duplicate || storing == Storing::scheduled_before;
  }
  [[nodiscard]] bool is_scheduled() const { return storing >= Storing::scheduled; }
  /// What a retry gets.
  [[nodiscard]] EventResult as_duplicate() const {
    return {offset,    position,      time_ms, is_scheduled() ? Storing::scheduled_before : Storing::duplicate,
            partition, has_partitions};
  }
};

/// One result per event of the request, in its order.
struct Published {
  std::vector<EventResult> results;
  /// Of a record batch's partition. The node that the client asked fills it in, so it is never sent to a peer.
  Offset first_offset = {};
  bool has_other_writer = false;  ///< likewise, of a staged batch: its offset is no forecast to rely on
  friend bool operator==(const Published&, const Published&) = default;
};

/// Numbers are on the wire: never re-used.
enum class ClaimState : std::uint8_t {
  claimed_now = 1,
  claimed_before = 2,
  published_before = 3,
  // --- from Level::owned_ids on
  released = 4,
  unclaimed = 5,  ///< there was nothing to release
  // --- from Level::schedule on: of a delayed event, which is due at the time of `original`
  scheduled = 6,
  cancelled = 7,
  replaced = 8,  ///< from Level::lasting_ids on: it will not be delivered, and its retry is a duplicate
};
struct Claimed {
  ClaimState state = ClaimState::claimed_now;
  EventResult original;          ///< for published_before: the event's place; for claims: only time_ms
  std::string owner = {};        ///< of the claim; empty = it has none, or nobody knows it any more
  std::uint64_t expires_ms = 0;  ///< the last moment of the claim's lease, by log time; 0 = it has none
  friend bool operator==(const Claimed&, const Claimed&) = default;
};

/// Numbers are on the wire: never re-used.
enum class RefusalKind : std::uint8_t {
  id_reuse = 1,             ///< 422; `offset` of the original, `event` = ordinal in the request
  expectation_failed = 2,   ///< 412; `offset` = the topic's next offset
  id_claimed = 3,           ///< 409
  no_topic = 4,             ///< 404: topics are not created by publishing here
  not_leader = 5,           ///< between brokers only: nothing was appended; try the leader
  no_leader = 6,            ///< 503
  overloaded = 7,           ///< 503
  draining = 8,             ///< 503
  disk_full = 9,            ///< 507
  too_large = 10,           ///< 413
  outcome_unknown = 11,     ///< 504: may or may not be stored; repeat the same request with its ids
  malformed = 12,           ///< 400
  unfit = 13,               ///< 503: the replicas disagree; no member takes writes until an operator acts
  conflict = 14,            ///< 409: what is named exists with other settings, or its settings do not allow this
  no_group = 15,            ///< 404
  lease_lost = 16,          ///< 409: the lease has expired, or its range is no longer held
  quota = 17,               ///< 429: the limit for groups, leases, tokens or ids kept for ever is reached
  moved_on = 18,            ///< only inside a broker: the state has changed since a claim or a delivery was planned
  level_too_low = 19,       ///< 503: this needs a feature level that some member does not know yet
  no_token = 20,            ///< 404
  bucket_unavailable = 21,  ///< 503; from Level::packs on: it needs evicted events, which the bucket does not give
  // --- from Level::kafka on: of a ProducerBatch
  out_of_sequence = 22,  ///< it does not follow the producer's last one
  old_epoch = 23,
  unknown_producer = 24,  ///< the producer's last batch may have been forgotten
  // --- from Level::marks on
  topic_closed = 25,    ///< 409; `event` = ordinal in the request
  quota_exceeded = 26,  ///< 429: a quota of a pattern, which `detail` names; `event` = ordinal in the request
  // --- from Level::transactions on. A fenced producer gets old_epoch.
  no_transactional_id = 27,  ///< it is unknown, or belongs to another producer id
  no_transaction = 28,       ///< none is open, it lacks that partition, or it has ended the other way
  transaction_busy = 29,     ///< the last one is still being published
  maybe_late = 30,           ///< it may belong to an earlier transaction; `offset` = the Stamp for its retry
};

struct Refused {
  RefusalKind kind = RefusalKind::no_leader;
  std::uint32_t event = 0;
  Offset offset;
  std::string detail;
  /// Of id_reuse: what has the id is no stored event, and `offset` means nothing. Of quota: it is that of delayed
  /// events.
  bool names_no_event = false;
  values::Reason reason = values::Reason::none;
  // --- of id_reuse: as in EventResult
  std::uint16_t partition = 0;
  bool has_partitions = false;
  friend bool operator==(const Refused&, const Refused&) = default;
};

[[nodiscard]] inline Refused refusal(RefusalKind kind, std::string detail,
                                     values::Reason reason = values::Reason::none) {
  return {.kind = kind, .event = 0, .offset = {}, .detail = std::move(detail), .reason = reason};
}

using Outcome = std::variant<Published, Claimed, Refused, TopicChanged, GroupChanged, TokenChanged, KafkaChanged>;

}  // namespace weir::wire
