// Callers who wait for transactions to end. A connection has one at a time, which bounds them.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class TransactionWaits : public Task {
 public:
  TransactionWaits(const StateView& state, const Clock& clock) : state_(state), clock_(clock) {}

  /// Holds the outcome of a commit back until its records are applied here, or for a while. Its producer can then read
  /// them, and need not retry its next transaction.
  [[nodiscard]] OutcomeDone when_published(std::string transactional_id, std::uint32_t timeout_ms, OutcomeDone done);
  /// The same as Kafka::await_transactions.
  void await(std::span<const std::string> partitions, std::uint32_t timeout_ms,
             std::move_only_function<void(std::vector<std::string>)> done);

  /// Call it also when entries were applied.
  void tick() override;
  void stop(const std::string& why) override;

 private:
  struct Waiter {
    std::uint64_t deadline_us = 0;
    std::move_only_function<bool()> is_over;
    std::move_only_function<void()> done;
  };

  /// Responds if the wait is over, and keeps it otherwise.
  void check(Waiter waiter);

  const StateView& state_;
  const Clock& clock_;
  std::vector<Waiter> waiters_;
  bool is_stopped_ = false;
};

}  // namespace weir::broker
