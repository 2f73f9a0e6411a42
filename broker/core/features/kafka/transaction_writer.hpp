// On the leader, publishes committed transactions, moves the envelopes of open ones, and aborts those whose time is
// over (docs/design/kafka.md#transactions). Apply checks each write against the tables, so any may be lost or doubled.
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/features/kafka/piece_pace.hpp"
#include "broker/core/features/kafka/transaction_plan.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/reading/envelope_cache.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/task.hpp"
#include "broker/core/writing/cluster_backlog.hpp"

namespace weir::broker {

class TransactionWriter : public Task {
 public:
  struct Uses {
    EnvelopeCache::Uses reading;
    const PendingLimits& limits;
    const Replica& replica;
    const EnvelopeSweep& sweep;
    const ClusterBacklog& backlog;
    const LogTime& log_time;
    const Clock& clock;
    const Life& life;
    OwnWrite write;
  };

  explicit TransactionWriter(Uses uses);

  void tick() override;
  void reset() override;
  /// Begins the next round of writes, unless one is in flight. Call it when entries were applied, as clients wait.
  void poll();

 private:
  [[nodiscard]] bool may_write() const;
  [[nodiscard]] std::uint64_t now_ms() const { return node_.log_time.now(state_.time_ms(), node_.clock); }
  void abort_overdue();

  // --- a round: plan, read the envelopes, write
  void write_round(const std::vector<StagedWrite>& writes);
  /// Nothing if an envelope could not be read.
  [[nodiscard]] std::optional<wire::PublishView> request_for(const StagedWrite& write) const;
  void pace(const StagedWrite& write);
  void written(StagedWrite::Kind kind, const wire::Outcome& outcome);
  void fail(const std::string& why);

  Uses node_;
  const StateView& state_;
  EnvelopeCache envelopes_;
  PiecePace pace_;
  std::size_t in_flight_ = 0;  ///< the read of a round, or its writes
  std::size_t aborting_ = 0;
  std::uint64_t next_round_us_ = 0;
  std::uint64_t next_notice_us_ = 0;
  wire::Stamp last_piece_ = 0;
};

}  // namespace weir::broker
