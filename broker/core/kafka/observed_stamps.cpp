#include "broker/core/kafka/observed_stamps.hpp"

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

ObservedStamps::Ticket ObservedStamps::arrived(const wire::KafkaChange& change) {
  const std::uint64_t producer = hash_with(change.transactor.producer_id, change.transactor.epoch);
  return ticket_for(producer, hash_with(producer, static_cast<std::uint64_t>(change.action)));
}

ObservedStamps::Ticket ObservedStamps::arrived(const wire::ProducerBatch& batch, std::string_view partition) {
  const std::uint64_t producer = hash_with(batch.id, batch.epoch);
  return ticket_for(producer, xxh3(partition, hash_with(producer, batch.sequence)));
}

/// A refusal alone proves nothing: other late requests may stand behind the refused one.
ObservedStamps::Ticket ObservedStamps::ticket_for(std::uint64_t producer, std::uint64_t request) {
  if (const auto retried = refused_.extract(request); !retried.empty()) {
    raise(observed_, producer, retried.mapped());
  }
  const auto known = observed_.find(producer);
  return {.producer = producer, .request = request, .observed = known == observed_.end() ? 0 : known->second};
}

void ObservedStamps::answered(const Ticket& ticket, const wire::Outcome& outcome) {
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (const auto* const changed = std::get_if<wire::KafkaChanged>(&outcome)) {
    raise(observed_, ticket.producer, changed->number);
  } else if (refused != nullptr && refused->kind == wire::RefusalKind::maybe_late) {
    raise(refused_, ticket.request, refused->offset.value);
  }
}

void ObservedStamps::raise(Stamps& stamps, std::uint64_t key, wire::Stamp stamp) {
  if (stamps.size() == kStampsMax && !stamps.contains(key)) { stamps.clear(); }
  stamps[key] = std::max(stamps[key], stamp);
}

}  // namespace weir::broker
