// A client's write on its way into the log. Runs on the core strand.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "wire/dedup_entry.hpp"
#include "wire/outcome.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// Whether the same write may be handed over twice. This requires that every event has an id that is remembered: then
/// the second try changes nothing.
enum class Repeatable : std::uint8_t { yes = 1, no = 2 };

/// Where the client sent its request: here, or to another node that forwarded it. `pipeline`: here, and this job is a
/// single attempt, after which Pipelines decides what follows.
enum class Origin : std::uint8_t { local = 1, forwarded = 2, pipeline = 3 };

/// Stands for a connection whose writes must keep their order. Any thread may create one and pass it on; only Pipelines
/// uses its members.
struct Pipeline {
  std::uint64_t key = 0;  ///< 0 before its first write
  bool is_cut = false;    ///< all further writes are refused, so the connection must end
};
using SharedPipeline = std::shared_ptr<Pipeline>;

/// Names a write that an Observer follows on its way through this node; 0 = none does.
using TraceId = std::uint32_t;
/// A node sets this bit in the number of a write that it hands over, if the leader is to follow the write as well.
inline constexpr std::uint64_t kFollowedNumber = std::uint64_t{1} << 63U;

/// Single events that travel together, each a request of its own (writing/bundle.hpp).
struct Bundle;
/// Splitting a bundle of this many takes the core about a millisecond.
inline constexpr std::uint32_t kBundleEventsMax = 512;
/// Gets the outcome of one event of a bundle.
using EventDone = std::function<void(std::uint32_t ordinal, wire::Outcome)>;

/// How a write came to this node.
struct HandOver {
  Origin origin = Origin::local;
  std::uint64_t log_number = 0;  ///< WriteJob::log_number
  bool again = false;            ///< WriteJob::again
  TraceId trace = 0;
  raft::NodeId peer = raft::kNobody;         ///< that forwarded it
  SharedPipeline pipeline = nullptr;         ///< if it must keep its place among the writes of its connection
  std::shared_ptr<Bundle> bundle = nullptr;  ///< WriteJob::bundle
};

/// The answer for a write that was handed to a leader whose own answer is missing.
inline constexpr const char* kHandedOver =
    "the leader was lost after the write was handed over; it may or may not be stored";

/// Each kind describes itself in writing/commands.cpp.
using WriteRequest = std::variant<wire::PublishView, wire::IdClaim, wire::TopicChange, wire::GroupChange,
                                  wire::TokenChange, wire::KafkaChange>;

using OutcomeDone = std::move_only_function<void(wire::Outcome)>;
/// Node::write, for the features that write by themselves.
using OwnWrite = std::function<void(WriteRequest request, std::uint32_t timeout_ms, OutcomeDone done)>;

/// `request` is the result of a PublishBuilder, with one request. The error is the answer to anything else.
[[nodiscard]] inline std::expected<WriteRequest, wire::Refused> to_write_request(raft::Bytes request) {
  auto events = wire::PublishView::verify(std::move(request));
  if (!events || events->request_count() != 1) {
    return std::unexpected(wire::Refused{.kind = wire::RefusalKind::malformed,
                                         .event = 0,
                                         .offset = {},
                                         .detail = events ? "not one request" : events.error().text});
  }
  return *std::move(events);
}

struct WriteJob {
  WriteRequest request;
  Repeatable repeatable = Repeatable::no;
  Origin origin = Origin::local;
  std::uint64_t deadline_us = 0;  ///< steady clock
  /// How often the write was handed to another node and not answered. Each of those nodes may still store it.
  std::uint32_t open_hand_overs = 0;
  /// Assigned when the write first reaches the forwarder of the node that the client asked, and kept from then on; 0 =
  /// it never did.
  std::uint64_t number = 0;
  std::uint64_t log_number = 0;  ///< its number in a log entry: wire::request_number of that node and `number`
  bool again = false;            ///< the forwarder that sent it had handed it over before
  TraceId trace = 0;
  raft::NodeId peer = raft::kNobody;         ///< that forwarded it
  std::shared_ptr<Bundle> bundle = nullptr;  ///< null unless `request` is one
  std::uint32_t request_count = 1;           ///< more in a bundle
  OutcomeDone done;

  /// An earlier try may have been stored.
  [[nodiscard]] bool is_tried_again() const { return again || open_hand_overs > 0; }
  /// FAULTS 65: a refusal means that the write will never be stored. While another node may still store it, only
  /// refusals that hold on every node are passed on. All others become an unknown outcome.
  void answer(wire::Outcome outcome) {
    const auto* refused = std::get_if<wire::Refused>(&outcome);
    if (refused != nullptr && open_hand_overs > 0 && !is_final(*refused)) {
      outcome =
          wire::Refused{.kind = wire::RefusalKind::outcome_unknown, .event = 0, .offset = {}, .detail = kHandedOver};
    }
    done(std::move(outcome));
  }
  void refuse(wire::RefusalKind kind, std::string detail) {
    answer(wire::Refused{.kind = kind, .event = 0, .offset = {}, .detail = std::move(detail)});
  }

 private:
  /// Nothing about ids is final: the other node may have stored the write while its id was free.
  [[nodiscard]] static bool is_final(const wire::Refused& refused) {
    return refused.kind == wire::RefusalKind::too_large || refused.kind == wire::RefusalKind::malformed ||
           refused.kind == wire::RefusalKind::lease_lost;
  }
};

}  // namespace weir::broker
