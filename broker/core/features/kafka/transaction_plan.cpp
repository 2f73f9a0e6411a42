#include "broker/core/features/kafka/transaction_plan.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "broker/core/state/query/staging_checks.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker {
namespace {

/// How many decided transactions one plan looks at. Later ones wait for those.
constexpr std::size_t kPlannedTransactionsMax = 1024;
/// A piece has 256 KiB by default, or one batch. Other publishers wait while it is written and applied.
constexpr std::size_t kPiecesPerWhole = 32;

/// False: it has no room for that batch.
[[nodiscard]] bool add_batch(StagedWrite& write, Position position, const StagedBatch& batch, std::size_t bytes_max) {
  const StagedSize size{.batches = write.size.batches + 1,
                        .records = write.size.records + batch.records,
                        .bytes = write.size.bytes + batch.bytes};
  if (size.batches > 1 && (size.bytes > bytes_max || size.records > wire::kBatchEventsMax)) { return false; }
  write.size = size;
  write.batches.push_back(position);
  return true;
}

/// The next batches of a transaction, as far as they need not wait for another one that is not in `planned`.
[[nodiscard]] StagedWrite next_batches(const Tables& tables, wire::Stamp number, const std::set<wire::Stamp>& planned,
                                       std::size_t bytes_max) {
  StagedWrite write;
  for (const auto& [order, position] : starting_with(tables.staged_batches.index().in_order, number)) {
    const StagedBatch& batch = *tables.staged_batches.find(position);
    const wire::Stamp earlier = predecessor_of(tables, batch);
    if ((earlier != 0 && !planned.contains(earlier)) || !add_batch(write, position, batch, bytes_max)) {
      write.kind = StagedWrite::Kind::piece;
      break;
    }
  }
  return write;
}

/// Those of a decided transaction go soon anyway, and the floor cannot pass them until then.
[[nodiscard]] StagedWrite next_move(const Tables& tables, const EnvelopeSweep::Moves& moves, std::size_t bytes_max) {
  StagedWrite write{.kind = StagedWrite::Kind::move};
  for (const auto& [position, batch] : tables.staged_batches.rows()) {
    const bool is_due = batch.offset < moves.before || batch.stored_ms < moves.before_ms;
    if (!is_due || owner_of_transaction(tables, batch.transaction)->state != TransactionState::open ||
        !add_batch(write, position, batch, bytes_max)) {
      break;
    }
  }
  return write;
}

}  // namespace

std::vector<StagedWrite> plan_staged_writes(const Tables& tables, const StagedWriteLimits& limits) {
  const std::size_t piece_bytes = limits.whole_bytes / kPiecesPerWhole;
  std::vector<StagedWrite> writes;
  std::set<wire::Stamp> planned;
  std::vector<std::pair<wire::Stamp, wire::Stamp>> large;
  std::size_t bytes = 0;
  std::size_t looks = kPlannedTransactionsMax;
  for (const auto& [decided, number] : tables.transactional_ids.index().publishing) {
    if (looks-- == 0) { break; }
    const StagedSize size = tables.staged_batches.index().size_of(number);
    if (size.bytes > limits.whole_bytes || size.records > wire::kBatchEventsMax) {
      large.emplace_back(decided, number);
      continue;
    }
    if (bytes + size.bytes > limits.whole_bytes) { break; }
    if (StagedWrite write = next_batches(tables, number, planned, limits.whole_bytes);
        write.kind == StagedWrite::Kind::whole) {
      bytes += size.bytes;
      planned.insert(number);
      writes.push_back(std::move(write));
    }
  }
  if (!limits.allows_pieces) { return writes; }

  std::ranges::rotate(large, std::ranges::upper_bound(large, std::pair(limits.last_piece, kNumberLimit)));
  for (const auto& [decided, number] : large) {
    if (StagedWrite piece = next_batches(tables, number, planned, piece_bytes); !piece.batches.empty()) {
      writes.push_back(std::move(piece));
      break;
    }
  }
  if (StagedWrite move = next_move(tables, limits.moves, piece_bytes); !move.batches.empty()) {
    writes.push_back(std::move(move));
  }
  return writes;
}

}  // namespace weir::broker
