#include "broker/core/features/kafka/transaction_listings.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

[[nodiscard]] TransactionInfo outline_transaction(const Tables& tables, std::string_view id, const TransactionalId& row,
                                                  std::uint64_t now_ms) {
  TransactionInfo info{.id = std::string(id),
                       .producer_id = row.producer.id,
                       .epoch = row.producer.epoch,
                       .state = row.state == TransactionState::refused ? TransactionState::aborted : row.state,
                       .timeout_ms = row.timeout_ms,
                       .sent_offsets = row.sent_offsets};
  if (!row.is_active()) { return info; }
  const StagedSize size = tables.staged_batches.index().size_of(row.opened);
  info.number = row.opened;
  info.begun_ms = row.since_ms;
  info.age_ms = now_ms - std::min(now_ms, row.since_ms);
  info.records = size.records;
  info.bytes = size.bytes;
  return info;
}

void append_once(std::vector<std::string>& sorted, const std::string& name) {
  if (sorted.empty() || sorted.back() != name) { sorted.push_back(name); }
}

}  // namespace

std::optional<TransactionInfo> describe_transaction(const Tables& tables, std::string_view id, std::uint64_t now_ms) {
  const TransactionalId* const row = tables.transactional_ids.find(id);
  if (row == nullptr) { return std::nullopt; }
  TransactionInfo info = outline_transaction(tables, id, *row, now_ms);
  for (const auto& [key, partition] : starting_with(tables.transaction_partitions.rows(), info.number)) {
    info.partitions.push_back(key.second);
  }
  for (const auto& [key, offset] : starting_with(tables.staged_offsets.rows(), info.number)) {
    append_once(info.groups, key.second.first);
  }
  return info;
}

TransactionPage list_transactions(const Tables& tables, const TransactionQuery& query, std::uint64_t now_ms,
                                  std::size_t looks) {
  TransactionPage page;
  const auto& rows = tables.transactional_ids.rows();
  for (auto each = rows.lower_bound(query.from); each != rows.end(); ++each) {
    const auto& [id, row] = *each;
    if (looks-- == 0 || page.transactions.size() == query.count_max) {
      page.next = id;
      break;
    }
    if (row.is_active() || !query.only_active) {
      page.transactions.push_back(outline_transaction(tables, id, row, now_ms));
    }
  }
  return page;
}

void count_transactions(const Tables& tables, std::uint64_t now_ms, TransactionCounters& counters) {
  const TransactionalIds& ids = tables.transactional_ids;
  const auto& active = ids.index().active;
  counters.ids = ids.rows().size();
  counters.open = ids.index().deadlines.size();
  counters.publishing = ids.index().publishing.size();
  counters.staged_bytes = tables.staged_batches.index().bytes;
  counters.oldest_age_ms = active.empty() ? 0 : now_ms - std::min(now_ms, ids.find(active.begin()->second)->since_ms);
}

}  // namespace weir::broker
