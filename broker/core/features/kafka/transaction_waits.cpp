#include "broker/core/features/kafka/transaction_waits.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/core/state/query/staging_checks.hpp"

namespace weir::broker {
namespace {

/// Far below the time after which clients give a request up.
constexpr std::uint32_t kPublishedWithinMs = 2'000;

/// Calls `visit` with the number of each transaction that has records staged in the partition.
void visit_writers(const Tables& tables, const std::string& partition, const auto& visit) {
  const auto& writers = tables.transaction_partitions.index().writers;
  for (auto each = writers.lower_bound({partition, 0, 0}); each != writers.end() && std::get<0>(*each) == partition;
       ++each) {
    visit(std::get<2>(*each));
  }
}

}  // namespace

OutcomeDone TransactionWaits::when_published(std::string transactional_id, std::uint32_t timeout_ms, OutcomeDone done) {
  return [this, token = scope().token(), id = std::move(transactional_id),
          deadline_us = clock_.deadline_us(std::min(timeout_ms, kPublishedWithinMs)),
          done = std::move(done)](wire::Outcome outcome) mutable {
    const auto* const changed = std::get_if<wire::KafkaChanged>(&outcome);
    if (token.is_cancelled() || changed == nullptr) { return done(std::move(outcome)); }
    auto is_over = [this, id = std::move(id), stamp = changed->number] {
      if (wire::stamp_of(state_.applied_index().next()) <= stamp) { return false; }
      const TransactionalId* const row = state_.tables().transactional_ids.find(id);
      return row == nullptr || row->state != TransactionState::publishing || row->decided > stamp;
    };
    check({.deadline_us = deadline_us,
           .is_over = std::move(is_over),
           .done = [done = std::move(done), result = *changed]() mutable { done(result); }});
  };
}

void TransactionWaits::await(std::span<const std::string> partitions, std::uint32_t timeout_ms,
                             std::move_only_function<void(std::vector<std::string>)> done) {
  std::set<wire::Stamp> awaited;
  std::set<std::string> affected;
  for (const std::string& partition : partitions) {
    visit_writers(state_.tables(), partition, [&](wire::Stamp number) {
      const TransactionalId& owner = *owner_of_transaction(state_.tables(), number);
      if (owner.state == TransactionState::open && owner.sent_offsets < owner.opened) { return; }
      awaited.insert(number);
      affected.insert(partition);
    });
  }
  auto is_over = [this, left = awaited]() mutable {
    while (!left.empty() && owner_of_transaction(state_.tables(), *left.begin()) == nullptr) {
      left.erase(left.begin());
    }
    return left.empty();
  };
  auto respond = [this, awaited = std::move(awaited), affected = std::move(affected),
                  done = std::move(done)]() mutable {
    std::vector<std::string> unsettled;
    for (const std::string& partition : affected) {
      bool waits = false;
      visit_writers(state_.tables(), partition, [&](wire::Stamp number) { waits = waits || awaited.contains(number); });
      if (waits) { unsettled.push_back(partition); }
    }
    done(std::move(unsettled));
  };
  check({.deadline_us = clock_.deadline_us(timeout_ms), .is_over = std::move(is_over), .done = std::move(respond)});
}

void TransactionWaits::check(Waiter waiter) {
  if (is_stopped_ || waiter.is_over() || clock_.steady_us() >= waiter.deadline_us) { return waiter.done(); }
  waiters_.push_back(std::move(waiter));
}

/// A caller who gets its response may call again at once.
void TransactionWaits::tick() {
  for (Waiter& waiter : std::exchange(waiters_, {})) { check(std::move(waiter)); }
}

void TransactionWaits::stop(const std::string& /*why*/) {
  is_stopped_ = true;
  tick();
}

}  // namespace weir::broker
