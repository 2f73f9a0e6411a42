// The core's clock: calls back at every tick, on the given executor. Make all calls on that executor.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>

namespace weir::broker {

class Ticker {
 public:
  using Clock = std::chrono::steady_clock;

  /// After a stall (a suspended machine, SIGSTOP), at most this many ticks are made up for. A longer burst would look
  /// like silence from the followers, although their replies are waiting in the socket.
  static constexpr int kTicksCaughtUpMax = 3;

  struct Due {
    int ticks = 0;
    Clock::time_point next;
  };
  /// The ticks that are due at `now`, if the next one was due at `next`.
  [[nodiscard]] static Due due(Clock::time_point now, Clock::time_point next, Clock::duration tick);

  Ticker(const boost::asio::any_io_executor& executor, Clock::duration tick, std::function<void()> on_tick);
  void start();
  void stop();
  /// Runs `task` between ticks, for what cannot wait until the next one.
  void once_after(Clock::duration delay, std::function<void()> task);
  /// During a callback: it follows the previous one at once, after a stall.
  [[nodiscard]] bool is_making_up() const { return is_making_up_; }

 private:
  void arm();
  void fire();

  boost::asio::steady_timer timer_;
  Clock::duration tick_;
  std::function<void()> on_tick_;
  Clock::time_point next_;
  bool is_making_up_ = false;
  bool stopped_ = false;
};

}  // namespace weir::broker
