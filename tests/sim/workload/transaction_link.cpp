#include "tests/sim/workload/transaction_link.hpp"

#include "broker/core/state/tables/transactions/staging.hpp"

namespace weir::sim {

void TransactionLink::send(const TransactionRequest& request, OutcomeHandler done) {
  if (!connection_.is_up()) { return; }
  if (const auto* const batch = std::get_if<TransactionBatch>(&request)) { return send_batch(*batch, std::move(done)); }
  send_change(std::get<wire::KafkaChange>(request), std::move(done));
}

void TransactionLink::send_change(wire::KafkaChange change, OutcomeHandler done) {
  if (change.action == wire::KafkaAction::init_transactions) {
    return write_checked(world_, *connection_.node, change, std::move(done));
  }
  const broker::ObservedStamps::Ticket ticket = stamps_.arrived(change, {});
  change.transactor.observed = ticket.observed;
  write_checked(world_, *connection_.node, change,
                [self = shared_from_this(), ticket, done = std::move(done)](const wire::Outcome& outcome) {
                  self->connection_.note(outcome);
                  self->stamps_.answered(ticket, outcome);
                  done(outcome);
                });
}

void TransactionLink::send_batch(TransactionBatch batch, OutcomeHandler done) {
  const broker::ObservedStamps::Ticket stamp = stamps_.arrived(batch.producer, batch.partition, {});
  const broker::UnconfirmedBatches::Ticket order = unconfirmed_.arrived(batch.producer, batch.partition);
  batch.producer.follows = order.follows;
  const wire::PublishView records = record_batch(batch.producer, batch.partition, batch.records);
  produce_checked(world_, connection_, broker::staging_request(records, batch.transactional_id, stamp.observed).value(),
                  kKafkaWriteTimeoutMs,
                  [self = shared_from_this(), stamp, order, done = std::move(done)](const wire::Outcome& outcome) {
                    self->connection_.note(outcome);
                    self->stamps_.answered(stamp, outcome);
                    const bool is_early = self->unconfirmed_.answered(order, outcome);
                    done(is_early ? wire::Outcome(wire::refusal(wire::RefusalKind::overloaded, {})) : outcome);
                  });
}

}  // namespace weir::sim
