// What one log entry does to Kafka's transactions (docs/design/kafka.md#transactions). It lives while that entry is
// applied. Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/core/state/apply/applied.hpp"
#include "broker/core/state/query/staging_checks.hpp"
#include "broker/core/state/query/state_view.hpp"

namespace weir::broker {

class TransactionRules {
 public:
  TransactionRules(const StateView& state, Tables& tables) : state_(state), tables_(tables) {}

  /// Requires a change that is of a transaction. `now` is its stamp.
  wire::Outcome change(const wire::KafkaChange& asked, wire::Stamp now);
  /// An offset that was sent at this stamp is stored. Those that transactions have sent earlier must not replace it.
  void supersede(const StagedOffset::Subject& subject, wire::Stamp sent);

  // --- batches
  /// Requires that check_staging() returned null. Returns how many records the transaction had in that partition.
  std::uint64_t stage(const Staging& batch, TopicId partition, const wire::EventResult& envelope);
  /// The envelope at this position is stored anew.
  void moved(Position position, const wire::EventResult& envelope);
  /// The batch is published, or must go.
  void take(Position position);
  /// A claim or an event takes an id of an open transaction.
  void overtake(const StagedId::Key& reservation);
  void count_dropped(std::uint64_t records) { ends_.dropped_records += records; }
  /// Their envelopes are lost. An open transaction is aborted, and a committed one is published without them.
  void lose_batches_before(Offset first_kept);
  /// The partition is removed. go_on() drops its batches.
  void follow_removal(TopicId partition) { removed_.push_back(partition); }

  // --- the end of the entry
  /// Drops the batches of aborted transactions and removed topics. False: `looks` did not suffice.
  [[nodiscard]] bool go_on(std::size_t looks);
  /// Reports what the entry did.
  void finish(Applied& applied);

 private:
  wire::Outcome init(const wire::Transactor& by);
  wire::Outcome cancel(const wire::Transactor& by);
  wire::Outcome revoke(const std::string& id);
  wire::Outcome extend(const wire::KafkaChange& asked, TransactionalId row, wire::Stamp now);
  wire::Outcome stage_offsets(const wire::KafkaChange& asked, TransactionalId row, wire::Stamp now);
  wire::Outcome decide(const wire::KafkaChange& asked, TransactionalId row, wire::Stamp now);

  /// Aborts what is open, and returns the row of the next epoch.
  [[nodiscard]] TransactionalId fence(const TransactionalId& row);
  [[nodiscard]] std::optional<wire::Refused> check_parts(const wire::KafkaChange& asked, std::size_t parts) const;
  void discard(wire::Stamp number);
  /// Ends a decided transaction if it has nothing left to publish.
  void complete(wire::Stamp number);
  void store_offset(const StagedOffset::Subject& subject, const StagedOffset& staged);
  void erase_parts(wire::Stamp number);
  /// Takes the batch, unless `budget` is used up.
  [[nodiscard]] bool drop(Position position, std::size_t& budget);
  [[nodiscard]] KafkaGroups::When when() const {
    return {.term = {}, .time_ms = state_.time_ms(), .level = state_.level()};
  }

  const StateView& state_;
  Tables& tables_;
  std::vector<wire::Stamp> discarded_;
  std::vector<TopicId> removed_;
  std::set<TopicId> unstaged_;  ///< partitions that have lost batches
  TransactionEnds ends_;
};

}  // namespace weir::broker
