#include "broker/core/writing/unconfirmed_batches.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "values/checksum.hpp"

namespace weir::broker {
namespace {

/// Clients have at most five in flight. Of more, the oldest ones and the latest are kept.
constexpr std::size_t kUnconfirmedPerRowMax = 8;

/// Sequence numbers wrap.
[[nodiscard]] bool is_sequence_before(std::uint32_t one, std::uint32_t other) {
  const std::uint64_t distance = (wire::kSequenceLimit + other - one) % wire::kSequenceLimit;
  return distance > 0 && distance < wire::kSequenceLimit / 2;
}

}  // namespace

UnconfirmedBatches::Ticket UnconfirmedBatches::arrived(const wire::ProducerBatch& batch, std::string_view partition) {
  const std::uint64_t key = xxh3(partition, batch.id);
  Row& row = rows_[key];
  // Clients retry in order. So one that retries this batch has no earlier one left, whatever has become of those.
  const bool is_retry = std::ranges::any_of(
      row.batches, [&batch](const Batch& each) { return each.is_refused && each.sequence == batch.sequence; });
  if (std::exchange(row.epoch, batch.epoch) != batch.epoch || is_retry) { row.batches.clear(); }
  std::erase_if(row.batches,
                [&batch](const Batch& each) { return !is_sequence_before(each.sequence, batch.sequence); });
  const bool follows = !row.batches.empty();
  if (row.batches.size() == kUnconfirmedPerRowMax) { row.batches.pop_back(); }
  row.batches.push_back({.sequence = batch.sequence});
  return {.key = key, .epoch = batch.epoch, .sequence = batch.sequence, .follows = follows};
}

void UnconfirmedBatches::refused(const Ticket& ticket) {
  const auto row = rows_.find(ticket.key);
  if (row == rows_.end() || row->second.epoch != ticket.epoch) { return; }
  const auto batch = std::ranges::find(row->second.batches, ticket.sequence, &Batch::sequence);
  if (batch != row->second.batches.end()) { batch->is_refused = true; }
}

bool UnconfirmedBatches::answered(const Ticket& ticket, const wire::Outcome& outcome) {
  using enum wire::RefusalKind;
  const auto* const refusal = std::get_if<wire::Refused>(&outcome);
  // A batch that the producer's own row rules out is not what later ones wait for.
  if (refusal == nullptr || refusal->kind == old_epoch || (refusal->kind == out_of_sequence && !ticket.follows)) {
    settle(ticket);
    return false;
  }
  refused(ticket);
  return ticket.follows && (refusal->kind == out_of_sequence || refusal->kind == unknown_producer);
}

void UnconfirmedBatches::settle(const Ticket& ticket) {
  const auto row = rows_.find(ticket.key);
  if (row == rows_.end() || row->second.epoch != ticket.epoch) { return; }
  std::erase_if(row->second.batches,
                [&ticket](const Batch& each) { return !is_sequence_before(ticket.sequence, each.sequence); });
  if (row->second.batches.empty()) { rows_.erase(row); }
}

}  // namespace weir::broker
