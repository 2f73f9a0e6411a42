// All subscribing connections of the generator, on one thread. Each subscription must see the events of its own
// stream, each once and in order.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "bench/histogram.hpp"
#include "bench/live/connection.hpp"

namespace weir::bench::live {

class Subscribers final : private Listener {
 public:
  /// While many connections get an event at once, the thread naps between rounds instead of blocking. Otherwise the
  /// server would pay for waking it at every send, which it does not on a network.
  enum class Wait { not_at_all, block, nap };

  struct Counts {
    std::uint64_t delivered = 0;
    /// Duplicates, and events that are out of order or for somebody else.
    std::uint64_t wrong = 0;
    std::uint64_t errors = 0;
    /// From when an event was due until it was read. In a join: until a connection has all that it missed.
    Histogram latencies;
  };

  Subscribers(const Target& target, std::uint16_t port);

  /// Begins to connect, which serve() continues. The first join subscribes after `sequences`, the number of events of
  /// each stream; later ones resume. Returns how many events the subscribers have missed.
  [[nodiscard]] std::uint64_t join(std::span<const std::uint32_t> sequences);
  void leave();
  /// One round of epoll.
  void serve(Wait wait);

  [[nodiscard]] bool are_connected() const { return are_connected_; }
  /// The connections of the last join that lack a confirmation or a missed event.
  [[nodiscard]] std::size_t joining() const { return joining_; }
  [[nodiscard]] const Counts& counts() const { return counts_; }
  void reset_counts() { counts_ = {}; }
  [[nodiscard]] Traffic traffic();
  /// Is readable when serve() has something to do.
  [[nodiscard]] int fd() const { return poller_.fd(); }

 private:
  /// What a connection waits for in a join.
  struct Awaited {
    std::size_t confirmations = 0;
    std::uint64_t events = 0;
  };

  void on_event(Connection& connection, const Stamp& stamp) override;
  void on_confirmation(Connection& connection) override;
  void on_error(std::string_view text) override;

  void open_more();
  void check_joined(const Connection& connection);

  const Target& target_;
  std::uint16_t port_;
  Poller poller_;
  std::deque<Connection> connections_;
  /// By connection.
  std::vector<Awaited> awaited_;
  /// By subscription: the sequence number that comes next. Empty before the first join.
  std::vector<std::uint32_t> next_;
  bool are_connected_ = false;
  Clock::time_point join_began_;
  std::size_t joining_ = 0;
  std::size_t unopened_ = 0;
  /// Connections that are opened, and whose subscriptions are not all confirmed.
  std::size_t opening_ = 0;
  std::size_t opening_max_ = 0;
  Counts counts_;
  std::vector<char> buffer_ = std::vector<char>(kReadBufferSize);
};

}  // namespace weir::bench::live
