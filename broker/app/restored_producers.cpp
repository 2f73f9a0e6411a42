#include "broker/app/restored_producers.hpp"

#include <ranges>

#include "broker/app/offline_entry.hpp"
#include "wire/kafka_entry.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kRevocationsPerEntry = 256;

}  // namespace

RestoredProducers RestoredProducers::of(const TransactionalIds& table) {
  const auto ids = table.rows() | std::views::keys;
  return {.ids = {ids.begin(), ids.end()}, .open = table.index().deadlines.size()};
}

std::vector<raft::Entry> RestoredProducers::fencing_entries(raft::Index after, raft::Term term) const {
  std::vector<raft::Entry> entries;
  for (auto id = ids.begin(); id != ids.end();) {
    wire::KafkaEntry some;
    for (; id != ids.end() && some.changes.size() < kRevocationsPerEntry; ++id) {
      some.changes.push_back({.action = wire::KafkaAction::revoke_producer, .transactor = {.id = *id}});
    }
    const raft::Bytes data = wire::encode(some);
    entries.push_back(offline_entry(after.next() + entries.size(), term, raft::Command::kafka, data));
  }
  return entries;
}

}  // namespace weir::broker
