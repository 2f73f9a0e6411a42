// Merges the single events of one connection that pipelines many into few requests, which costs every node far less
// than a request for each (docs/design/publishing.md#merging-single-events). Each event still gets its own outcome, and
// writes reach the log in the order of the calls. Runs on the connection's net thread. Must be owned by a shared_ptr.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/service/write/publish_lane.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

/// The size of all its texts.
[[nodiscard]] std::size_t unencoded_bytes(const wire::EventView& event);

class EventMerger : public std::enable_shared_from_this<EventMerger> {
 public:
  using Done = PublishLane::Done;
  /// Hands a write to the core. `done` runs later.
  using Submit = std::function<void(WriteRequest, WriteOptions, Done)>;

  /// A connection with fewer writes in flight waits for the log more than for a processor.
  static constexpr std::size_t kInFlightMin = 128;

  EventMerger(boost::asio::any_io_executor net, Submit submit) : net_(std::move(net)), submit_(std::move(submit)) {}

  /// Whether this event should go to publish(), for a connection that has so many writes in flight.
  [[nodiscard]] bool wants(const wire::EventView& event, std::size_t in_flight) const;
  /// Copies the event, which must be valid.
  void publish(const wire::EventView& event, WriteOptions options, Done done);
  /// Any other write of the connection. It keeps its place among the events.
  void write(WriteRequest request, WriteOptions options, Done done);

 private:
  using Clock = std::chrono::steady_clock;

  /// Consecutive events, or one other write.
  struct Queued {
    std::optional<WriteRequest> other;
    wire::PublishBuilder events;
    std::size_t bytes = 0;
    bool has_ids = false;
    WriteOptions options;
    std::vector<Done> dones;
  };
  /// Bounded by the session's limits on writes in flight.
  using Queue = std::deque<Queued>;

  /// Submits what is queued, up to the first merged request.
  void submit_queued(std::shared_ptr<Queue> queue);
  void submit_merged(const wire::PublishView& events, Queued merged, std::shared_ptr<Queue> rest);
  void submit_singly(const wire::PublishView& events, Queued& queued);
  void measure(std::size_t event_count, Clock::time_point submitted);

  boost::asio::any_io_executor net_;
  Submit submit_;
  /// The task or the write that it waits for owns it. If that never ends, the queue is destroyed with it.
  std::weak_ptr<Queue> queue_;
  Clock::duration time_lost_{};  ///< by merging, since it last paid
  Clock::time_point paused_until_;
};

}  // namespace weir::broker
