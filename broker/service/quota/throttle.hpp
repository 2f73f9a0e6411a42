// Divides the rate at which a node may take events among its publishers (docs/design/limits.md#backpressure).
//
// This is fair queueing without a queue. What a connection sends becomes its debt. All debts are paid off at the same
// time: each client gets an equal part of the rate, and divides it among its connections. A connection waits for its
// own debt only, so one that sends less than its part hardly waits.
//
// Reads no clock. Can be used from any thread; while there is no limit, is_on() is all that a write costs.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "broker/core/ports/backpressure.hpp"
#include "broker/service/failure.hpp"
#include "broker/service/quota/fair_pool.hpp"

namespace weir::broker {

class Throttle {
 public:
  using Clock = std::chrono::steady_clock;
  using Seconds = std::chrono::duration<double>;

  /// A connection with no more debt than this does not wait. A timer would cost more than a small write.
  static constexpr std::chrono::milliseconds kLead{10};
  /// The longest that a connection waits. Kafka's clients have 5 requests in flight, and give each 30 seconds.
  static constexpr std::chrono::seconds kWaitMax{3};

  /// Names the debt of one connection, which keeps it. A debt outlasts its connection.
  struct Account {
    double paid_at = 0;        ///< the progress at which it is paid off
    std::uint64_t number = 0;  ///< 0: it has never had one
    friend auto operator<=>(const Account&, const Account&) = default;
  };

  /// The end of the limit cancels all debts.
  void set(const Backpressure& backpressure, Clock::time_point now);
  [[nodiscard]] bool is_on() const { return is_on_.load(std::memory_order_relaxed); }

  /// Fails while the node refuses all events.
  [[nodiscard]] Decision admit_any() const;
  /// Fails if these bytes would take more than kWaitMax. A client without debts may send one request of any size.
  [[nodiscard]] Decision admit(const Account& account, ClientPlace client, std::size_t bytes, Clock::time_point now);
  /// Adds to the debt, and returns wait().
  Seconds charge(Account& account, ClientPlace client, std::size_t bytes, Clock::time_point now);
  /// How long it takes to pay off the debt, if the rate and the other debtors stay the same.
  [[nodiscard]] Seconds wait(const Account& account, Clock::time_point now);

 private:
  struct Debt {
    ClientPlace client{};
    double weight = 1;  ///< its part of its client's share
  };
  using Debts = std::map<Account, Debt>;

  void advance(Clock::time_point now);
  void remove(Debts::iterator debt);
  [[nodiscard]] double bytes_owed(Debts::const_iterator debt) const;
  [[nodiscard]] std::uint32_t& debts_of(ClientPlace client) { return counts_[static_cast<std::size_t>(client)]; }

  std::atomic<bool> is_on_ = false;
  mutable std::mutex mutex_;  ///< for all that follows
  Backpressure backpressure_;
  Clock::time_point advanced_;
  double progress_ = 0;  ///< the bytes that a debt of weight 1 has been paid since debts_ was last empty
  /// In the order in which they are paid off. admit() bounds them to kWaitMax of the rate, and one for each client.
  Debts debts_;
  double weights_ = 0;                                 ///< of all debts
  std::array<std::uint32_t, kClientPlaces> counts_{};  ///< the debts of each client
  std::uint64_t last_number_ = 0;
};

}  // namespace weir::broker
