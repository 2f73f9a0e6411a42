#include "broker/service/quota/throttle.hpp"

#include <utility>

namespace weir::broker {

void Throttle::set(const Backpressure& backpressure, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  advance(now);
  backpressure_ = backpressure;
  is_on_.store(backpressure.bytes_per_s > 0, std::memory_order_relaxed);
  while (backpressure.bytes_per_s == 0 && !debts_.empty()) { remove(debts_.begin()); }
}

Decision Throttle::admit_any() const {
  const std::scoped_lock lock(mutex_);
  if (backpressure_.why_full.empty()) { return {}; }
  return std::unexpected(overloaded(backpressure_.why_full + "; nothing was stored, retry a little later"));
}

Decision Throttle::admit(const Account& account, ClientPlace client, std::size_t bytes, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  advance(now);
  if (debts_of(client) == 0) { return {}; }
  const auto own = debts_.find(account);
  const bool has_own = own != debts_.end();
  const std::uint32_t siblings = debts_of(client) - (has_own && own->second.client == client ? 1 : 0);
  const double weight = 1.0 / (siblings + 1);
  const double weights = weights_ - (has_own ? own->second.weight : 0) + weight;
  const double bytes_per_s = static_cast<double>(backpressure_.bytes_per_s) * weight / weights;
  const double owed = has_own ? bytes_owed(own) : 0;
  const bool is_first = siblings == 0 && Seconds(owed / bytes_per_s) <= kLead;
  if (is_first || Seconds((owed + static_cast<double>(bytes)) / bytes_per_s) <= kWaitMax) { return {}; }
  return std::unexpected(overloaded("packing is behind on " + backpressure_.member +
                                    ", and this client sends more than its share of what can be packed; nothing was "
                                    "stored, retry a little later"));
}

Throttle::Seconds Throttle::charge(Account& account, ClientPlace client, std::size_t bytes, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  if (backpressure_.bytes_per_s == 0) { return Seconds::zero(); }
  advance(now);
  auto owed = static_cast<double>(bytes);
  if (const auto own = debts_.find(account); own != debts_.end()) {
    owed += bytes_owed(own);
    remove(own);
  }
  const double weight = 1.0 / ++debts_of(client);
  weights_ += weight;
  account = {.paid_at = progress_ + (owed / weight), .number = ++last_number_};
  debts_.emplace(account, Debt{.client = client, .weight = weight});
  return Seconds(owed / weight * weights_ / static_cast<double>(backpressure_.bytes_per_s));
}

Throttle::Seconds Throttle::wait(const Account& account, Clock::time_point now) {
  const std::scoped_lock lock(mutex_);
  advance(now);
  if (!debts_.contains(account)) { return Seconds::zero(); }
  return Seconds((account.paid_at - progress_) * weights_ / static_cast<double>(backpressure_.bytes_per_s));
}

/// Threads read the clock before they get the lock, so `now` may lie a little in the past.
void Throttle::advance(Clock::time_point now) {
  if (now <= advanced_) { return; }
  const Seconds elapsed = now - std::exchange(advanced_, now);
  double bytes = elapsed.count() * static_cast<double>(backpressure_.bytes_per_s);
  while (!debts_.empty()) {
    const double paid_at = debts_.begin()->first.paid_at;
    const double needed = (paid_at - progress_) * weights_;
    if (needed > bytes) {
      progress_ += bytes / weights_;
      return;
    }
    bytes -= needed;
    progress_ = paid_at;
    remove(debts_.begin());
  }
}

void Throttle::remove(Debts::iterator debt) {
  --debts_of(debt->second.client);
  weights_ -= debt->second.weight;
  debts_.erase(debt);
  // Rounding errors end here.
  if (debts_.empty()) { progress_ = weights_ = 0; }
}

double Throttle::bytes_owed(Debts::const_iterator debt) const {
  return (debt->first.paid_at - progress_) * debt->second.weight;
}

}  // namespace weir::broker
