#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "clients/cpp/groups.hpp"

namespace weir::client {

/// What a Worker reports while it runs.
struct WorkerNotice {
  enum class Kind : std::uint8_t {
    connection_lost = 1,  ///< no member serves it; it keeps trying
    resumed = 2,          ///< a member serves it again
    lease_lost = 3,       ///< the lease ended before the commit, so another worker may get the events again
    handler_failed = 4,   ///< the event was given back
    held_up = 5,  ///< the group has too many events leased or waiting, or more topics than named; it keeps trying
  };
  Kind kind = Kind::connection_lost;
  std::string detail = {};
};

struct WorkerOptions {
  /// What the group reads: `run` creates it, once, and waits while it reads more. Empty: the group must exist.
  std::vector<std::string> topics = {};
  std::string from = {};   ///< where a new group begins; empty: earliest
  std::uint64_t max = 10;  ///< events in one claim
  std::chrono::milliseconds lease{30'000};
  Payload payload = Payload::shown;
  std::chrono::milliseconds retry_delay{1'000};  ///< before an event whose handler failed is delivered again
  /// How long to look for a broker before `run` fails. This outlasts a restart of the whole cluster.
  std::chrono::milliseconds reconnect_for{60'000};
  std::uint64_t limit = 0;  ///< `run` returns after it has finished this many events; 0 = never
  /// Called with a sentence if events are gone that the group had not finished. Without it, a gap ends `run` with the
  /// problem `gap`, and the group stays before it.
  std::function<void(const std::string& detail)> on_gap = {};
  std::function<void(const WorkerNotice&)> on_notice = {};
  Order order = Order::none;  ///< as for create_group; needs `topics`
  std::uint64_t lanes = 0;
  /// How many claims are processed at once, up to Worker::kConcurrencyMax. With more than one, each has a thread and a
  /// connection, so the handler must be thread-safe. The callbacks are called one at a time, on any of these threads.
  std::uint64_t concurrency = 1;
  /// Replaces `retry_delay`. It gets the handler's error and GroupClaim::deliveries, and returns up to 12 hours.
  std::function<std::chrono::milliseconds(const Error&, std::uint64_t deliveries)> backoff = {};
  std::uint64_t max_bytes = 0;  ///< of payload in one claim; 0 = the broker's default
  bool is_created = false;      ///< the caller has created the group with `topics` already
};

/// A member of a consumer group: claims events, calls a handler for each, and commits them. Delivery is at least once.
/// The events of a claim are handled one after the other, and its commit fetches the next claim. One thread at a time,
/// except for `stop`. Starts no thread unless WorkerOptions::concurrency asks for it.
///
///     Worker worker(options, "billing", {.topics = {"orders/new"}});
///     const auto ran = worker.run([](const ReceivedEvent& event) -> Result<void> { return bill(event.data); });
class Worker {
 public:
  /// An error or an exception gives the event back, with its text as the reason. The exception then leaves `run`.
  using Handler = std::function<Result<void>(const ReceivedEvent&)>;

  /// An unordered group has no more leases.
  static constexpr std::uint64_t kConcurrencyMax = 512;

  /// Connects in `run`.
  Worker(ClientOptions client, std::string group, WorkerOptions options = {});
  ~Worker();

  /// Works until `stop` is called or WorkerOptions::limit is reached. Fails if a broker refuses, for example because
  /// the group was removed, or if none serves it for WorkerOptions::reconnect_for. A failure or an exception in one
  /// claim ends the others as a stop does. If a handler forks, the lease stays the parent's; when the handler returns
  /// in the child, `run` fails there, or with a concurrency above 1, the child's only thread ends.
  [[nodiscard]] Result<void> run(const Handler& handler);

  /// Stops gracefully and permanently: the current handlers finish, what is done is committed, and the rest is given
  /// back without counting a delivery. If such a handler fails, its event is not counted either. An idle `run` returns
  /// within a second. Safe to call from any thread and from a signal handler.
  void stop() noexcept { stopping_ = true; }
  /// True after `stop`, and while a failure ends `run`: a long handler may give up early.
  [[nodiscard]] bool is_stopping() const noexcept { return stopping_ || failing_; }

  /// Renews the lease if a third of it has passed. `run` does so between events; a handler that may take longer than
  /// the lease calls it now and then, on its own thread. False: the lease is lost or may have expired, so the claim's
  /// other events are left to the next worker.
  bool keep_lease();

 private:
  class Slot;

  Result<void> prepare();
  Result<void> run_threads(const Handler& handler);
  /// Takes up to `wanted` of the events that WorkerOptions::limit still allows.
  std::uint64_t reserve(std::uint64_t wanted);
  [[nodiscard]] bool has_finished() const;
  void notify(WorkerNotice::Kind kind, std::string detail);

  ClientOptions client_options_;
  std::string group_;
  WorkerOptions options_;
  std::vector<std::unique_ptr<Slot>> slots_;  // one for each claim at a time
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> failing_ = false;
  bool is_created_ = false;
  // These two count events in this run.
  std::atomic<std::uint64_t> reserved_count_ = 0;
  std::atomic<std::uint64_t> finished_count_ = 0;
  // These two count slots, so that a cause is reported once and not by each.
  std::atomic<std::uint64_t> disconnected_count_ = 0;
  std::atomic<std::uint64_t> held_up_count_ = 0;
  std::mutex callback_mutex_;
};

}  // namespace weir::client
