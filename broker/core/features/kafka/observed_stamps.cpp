#include "broker/core/features/kafka/observed_stamps.hpp"

#include <algorithm>
#include <string>
#include <variant>

#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::broker {
namespace {

/// About 50 KiB. What is forgotten beyond it costs its client a retry.
constexpr std::size_t kStampsMax = 1024;

[[nodiscard]] std::uint64_t hash_with(std::uint64_t seed, std::uint64_t number) {
  std::string bytes;
  little_endian::append(bytes, seed);
  little_endian::append(bytes, number);
  return xxh3(bytes);
}

}  // namespace

ObservedStamps::Ticket ObservedStamps::arrived(const wire::KafkaChange& change, const Arrival& arrival) {
  const std::uint64_t producer = hash_with(change.transactor.producer_id, change.transactor.epoch);
  return ticket_for(producer, hash_with(producer, static_cast<std::uint64_t>(change.action)), arrival);
}

/// A connection for batches sees no abort. If it is the one that the producer uses, the arrival has to do.
ObservedStamps::Ticket ObservedStamps::arrived(const wire::ProducerBatch& batch, std::string_view partition,
                                               const Arrival& arrival) {
  const std::uint64_t producer = hash_with(batch.id, batch.epoch);
  Ticket ticket = ticket_for(producer, xxh3(partition, hash_with(producer, batch.sequence)), arrival);
  if (batch.sequence == 0 || writing_.contains(producer)) {
    raise(writing_, producer, 1);
    ticket.observed = std::max(ticket.observed, arrival.request.applied);
  }
  return ticket;
}

/// A refusal alone proves nothing: other late requests may stand behind the refused one.
ObservedStamps::Ticket ObservedStamps::ticket_for(std::uint64_t producer, std::uint64_t request,
                                                  const Arrival& arrival) {
  if (const auto retried = refused_.extract(request); !retried.empty()) {
    raise(observed_, producer, retried.mapped());
  }
  const auto known = observed_.find(producer);
  wire::Stamp observed = std::max(known == observed_.end() ? 0 : known->second, arrival.connection);
  // The election has sent the client here, and it takes the connection that it has.
  if (observed < arrival.request.elected) { observed = std::max(arrival.request.applied, arrival.request.elected); }
  return {.producer = producer, .request = request, .observed = observed};
}

void ObservedStamps::answered(const Ticket& ticket, const wire::Outcome& outcome) {
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (const auto* const changed = std::get_if<wire::KafkaChanged>(&outcome)) {
    raise(observed_, ticket.producer, changed->number);
  } else if (std::holds_alternative<wire::Published>(outcome)) {
    raise(writing_, ticket.producer, 1);
  } else if (refused != nullptr && refused->kind == wire::RefusalKind::maybe_late) {
    raise(refused_, ticket.request, refused->offset.value);
  }
}

void ObservedStamps::raise(Stamps& stamps, std::uint64_t key, wire::Stamp stamp) {
  if (stamps.size() == kStampsMax && !stamps.contains(key)) { stamps.clear(); }
  stamps[key] = std::max(stamps[key], stamp);
}

}  // namespace weir::broker
