#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "clients/cpp/cluster_socket.hpp"
#include "clients/cpp/process_local.hpp"
#include "clients/cpp/request_size.hpp"

namespace weir::client {

/// How one batch ended.
struct BatchOutcome {
  std::uint64_t number = 0;  ///< as `publish` gave it
  Result<BatchPublished> published;
};

/// Publishes batches over weir.bin.v1 without waiting for each: the fastest way to publish. One thread at a time; calls
/// block, up to their deadline. No batch is lost silently: `next` returns each one that `publish` took, once.
///
/// Batches are stored in the order of the calls, also through retries and a change of leader. For that, one request is
/// in flight, and the batches that queue up behind it leave together as the next. A refused batch fails alone. There is
/// no background thread: the queue moves during `publish` and `next`.
///
/// When the connection is lost, or a broker cannot take a request, it is retried as Tries says. A batch is given up
/// when ClientOptions::deadline has passed since `publish` and since a broker last decided one. A batch whose response
/// was lost is sent again only if every event of it has an id, because the broker then recognises it; otherwise its
/// outcome is errc::outcome_unknown. Only a batch with that outcome may be stored after later ones.
///
/// It slows down to the token's rate limit and to the link: fewer batches share a request. The wait that a rate limit
/// imposes for the batches before does not count against a deadline.
///
/// A cluster below feature level 9 gets nothing: at the deadline, the outcome is errc::unreachable.
///
/// After fork(), the batches under way stay the parent's: the child starts with none, on a connection of its own.
class BatchPublisher {
 public:
  /// Batches whose outcome `next` has not returned yet: enough to fill requests with batches of one event.
  static constexpr std::size_t kUnderWayMax = 16'384;
  /// The encoded size of the batches without an outcome. Several of the largest fit.
  static constexpr std::size_t kQueuedBytesMax = std::size_t{64} << 20U;

  /// Connects at the first call of `next`, or when `publish` has to wait.
  explicit BatchPublisher(ClientOptions options);
  ~BatchPublisher();
  BatchPublisher(BatchPublisher&&) = delete;
  BatchPublisher& operator=(BatchPublisher&&) = delete;

  /// Queues one atomic batch of up to 65,536 events and returns its number. Waits only while kQueuedBytesMax is
  /// reached, and for one connection attempt when it changes its member or token. Fails with errc::bad_argument if the
  /// batch cannot be built, with the problem `too-large` if that is why, or if kUnderWayMax are under way. The events
  /// are encoded before it returns. An empty batch is not sent, and has an empty outcome. An event without a content
  /// type is text/plain if its data is UTF-8, else application/octet-stream.
  [[nodiscard]] Result<std::uint64_t> publish(std::string_view topic, std::span<const OutgoingEvent> events);

  /// Returns the next outcome, in order of arrival, or nothing if none arrived within `timeout` (one connection
  /// attempt may make it longer).
  [[nodiscard]] std::optional<BatchOutcome> next(std::chrono::milliseconds timeout);

  /// The number of batches whose outcome `next` has not returned yet.
  [[nodiscard]] std::size_t under_way() const;

 private:
  struct Batch;
  struct InFlight;

  void leave_parents_batches();
  void step(Deadline deadline);
  void send_request(Deadline until);
  [[nodiscard]] bool connect(Deadline until);
  [[nodiscard]] bool is_broker_too_old();
  void learn_rate();
  void transmit(std::unique_ptr<InFlight> flight);
  [[nodiscard]] std::unique_ptr<InFlight> merge_batches();
  void await_response(Deadline deadline);
  void on_ack(const std::string& message);
  void on_error(std::string_view frame);
  void on_unknown_outcome(const Error& why);
  void lost(std::string_view why);
  void give_up_late();
  [[nodiscard]] Deadline deadline_of(const Batch& batch) const;
  void give_up_first(Error why);
  void finish_first(Result<BatchPublished> result);

  ClusterSocket socket_;
  Creator creator_;
  RequestSize request_size_;
  std::optional<std::uint64_t> level_;  // as a member has last reported it
  bool knows_rate_ = false;             // of the socket's token
  bool may_owe_ = false;                // batches were stored since the last wait for a rate limit
  std::uint64_t next_number_ = 1;
  std::list<Batch> queue_;  // in the order of the calls; at most kUnderWayMax with ready_
  std::size_t queued_bytes_ = 0;
  std::unique_ptr<InFlight> in_flight_;  // of the first batches in queue_
  std::size_t window_ = kUnderWayMax;    // the most batches in a request; shrinks to isolate a refused one
  Clock::time_point decided_at_;         // when a broker last stored or refused a batch, or a wait for its debt ends
  std::deque<BatchOutcome> ready_;
};

}  // namespace weir::client
