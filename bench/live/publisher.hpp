// The generator's one publishing connection. run() gets a thread of its own, so that a busy round of the subscribers
// delays no event; nothing else may be called meanwhile.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "bench/live/connection.hpp"

namespace weir::bench::live {

struct Job {
  std::uint64_t count = 0;
  /// Events a second, in an open loop. With 0, the loop is closed.
  double rate = 0;
  /// Open loop: so many events fall due together.
  std::uint64_t burst = 1;
  /// Closed loop: so many events are in flight.
  std::uint64_t window = 1;
  /// One event in so many has subscribers.
  std::uint64_t one_in = 1;
};

class Publisher final : private Listener {
 public:
  struct Counts {
    std::uint64_t published = 0;
    /// The published events whose stream has subscribers.
    std::uint64_t followed = 0;
    std::uint64_t acknowledged = 0;
    /// Events of the job that were not sent or not acknowledged in time.
    std::uint64_t unacknowledged = 0;
    std::uint64_t errors = 0;
  };

  Publisher(const Target& target, std::uint16_t port);

  /// Connects unless it is connected, and waits for that.
  void connect(Clock::time_point deadline);
  /// Every job visits the streams in the same order.
  void run(const Job& job, Clock::time_point began, Clock::time_point deadline);
  /// Between jobs: answers pings, without waiting.
  void poll() { serve(Clock::duration::zero()); }

  [[nodiscard]] const Counts& counts() const { return counts_; }
  /// Call before the next job.
  void reset_counts() { counts_ = {}; }
  /// How many events each stream has had.
  [[nodiscard]] std::span<const std::uint32_t> sequences() const { return sequences_; }

 private:
  void on_event(Connection& connection, const Stamp& stamp) override;
  void on_confirmation(Connection& connection) override;
  void on_error(std::string_view text) override;

  void send_due_events(const Job& job, Clock::time_point began);
  [[nodiscard]] bool has_capacity(const Job& job);
  /// Waits for the socket, and serves it.
  void serve(Clock::duration timeout);

  const Target& target_;
  std::uint16_t port_;
  Connection connection_;
  std::vector<std::uint32_t> sequences_;
  Counts counts_;
  std::vector<char> buffer_ = std::vector<char>(kReadBufferSize);
};

}  // namespace weir::bench::live
