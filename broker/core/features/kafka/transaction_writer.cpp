#include "broker/core/features/kafka/transaction_writer.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "broker/core/state/query/staging_checks.hpp"

namespace weir::broker {
namespace {

constexpr std::uint32_t kStagedWriteTimeoutMs = 5'000;
/// After a failure that would only be repeated, such as that of a full disk.
constexpr std::uint64_t kRoundPauseUs = 100'000;
constexpr std::uint64_t kStuckNoticeEveryUs = 60'000'000;
constexpr std::size_t kAbortsAtOnce = 64;
/// After a leap of log time, all transactions may look overdue. Those beyond this many wait for the earlier ones.
constexpr std::size_t kDeadlineLooks = 1024;

}  // namespace

TransactionWriter::TransactionWriter(Uses uses)
    : node_(std::move(uses)), state_(node_.reading.state), envelopes_(node_.reading, scope(), kStagingTopic) {}

void TransactionWriter::tick() {
  abort_overdue();
  poll();
}

void TransactionWriter::reset() {
  envelopes_.clear();
  in_flight_ = 0;
  aborting_ = 0;
}

/// While an entry is applied in steps, some rows are about to go, and others have envelopes that cannot be read yet.
bool TransactionWriter::may_write() const {
  return node_.replica.leads() && !node_.life.has_failed() && !state_.is_applying() &&
         node_.replica.is_in_own_term(state_.applied_index());
}

void TransactionWriter::abort_overdue() {
  const TransactionalId::Index& ids = state_.tables().transactional_ids.index();
  if (ids.deadlines.empty() || aborting_ > 0 || !may_write()) { return; }
  std::vector<wire::Transactor> overdue;
  const std::uint64_t now = now_ms();
  const std::vector<TimeLeap> leaps = node_.log_time.leaps();
  std::size_t looks = kDeadlineLooks;
  for (const auto& [deadline_ms, number] : ids.deadlines) {
    if (deadline_ms >= now || overdue.size() == kAbortsAtOnce || looks-- == 0) { break; }
    const std::string& id = ids.active.at(number);
    const TransactionalId& row = *state_.tables().transactional_ids.find(id);
    if (now - row.since_ms > age_in_log_time(row.timeout_ms, leaps)) {
      overdue.push_back({.id = id, .observed = number});
    }
  }
  aborting_ = overdue.size();
  for (wire::Transactor& each : overdue) {
    node_.write(wire::KafkaChange{.action = wire::KafkaAction::cancel_transaction, .transactor = std::move(each)},
                kStagedWriteTimeoutMs, scope().guard([this](const wire::Outcome& /*outcome*/) { --aborting_; }));
  }
}

void TransactionWriter::poll() {
  const StagedBatches& staged = state_.tables().staged_batches;
  if (staged.rows().empty() || in_flight_ > 0 || node_.clock.steady_us() < next_round_us_ || !may_write()) { return; }
  std::vector<StagedWrite> writes = plan_staged_writes(
      state_.tables(), {.whole_bytes = std::min(node_.limits.transaction_bytes, node_.limits.bytes_max / 2),
                        .allows_pieces = pace_.allows(node_.clock.steady_us()),
                        .last_piece = last_piece_,
                        .moves = node_.sweep.moves(now_ms())});
  if (writes.empty()) { return; }
  EnvelopeCache::Places places;
  for (const StagedWrite& write : writes) {
    pace(write);
    for (const Position position : write.batches) { places.emplace(position, staged.find(position)->offset); }
  }
  in_flight_ = 1;
  envelopes_.fetch(std::move(places), SIZE_MAX,
                   [this, writes = std::move(writes)](std::size_t /*bytes*/) { write_round(writes); });
}

/// A producer waits for its whole transaction, and is throttled itself.
void TransactionWriter::pace(const StagedWrite& write) {
  if (write.kind == StagedWrite::Kind::whole) { return; }
  if (write.kind == StagedWrite::Kind::piece) {
    const Tables& tables = state_.tables();
    last_piece_ = owner_of_transaction(tables, tables.staged_batches.find(write.batches.front())->transaction)->decided;
  }
  StagedSize size = write.size;
  if (write.kind == StagedWrite::Kind::move) { size.records = write.batches.size(); }  // an envelope is one event
  pace_.begin(size, state_.last_position(), node_.backlog.backpressure().bytes_per_s, node_.clock.steady_us());
}

void TransactionWriter::write_round(const std::vector<StagedWrite>& writes) {
  const Tables& tables = state_.tables();
  std::set<wire::Stamp> left_out;
  const auto is_staged = [&](Position position) { return tables.staged_batches.find(position) != nullptr; };
  const auto must_wait = [&](Position position) {
    return left_out.contains(predecessor_of(tables, *tables.staged_batches.find(position)));
  };
  for (const StagedWrite& write : writes) {
    // What was aborted or removed meanwhile must not come into the log again, behind a purge.
    if (!std::ranges::all_of(write.batches, is_staged)) { continue; }
    const bool waits =
        !left_out.empty() && write.kind != StagedWrite::Kind::move && std::ranges::any_of(write.batches, must_wait);
    auto request = waits ? std::nullopt : request_for(write);
    if (!request) {
      left_out.insert(tables.staged_batches.find(write.batches.front())->transaction);
      fail("staged records cannot be read");
      continue;
    }
    ++in_flight_;
    node_.write(*std::move(request), kStagedWriteTimeoutMs,
                scope().guard([this, kind = write.kind](const wire::Outcome& outcome) { written(kind, outcome); }));
  }
  envelopes_.clear();
  --in_flight_;
}

std::optional<wire::PublishView> TransactionWriter::request_for(const StagedWrite& write) const {
  const auto is_read = [this](Position position) { return envelopes_.find(position) != nullptr; };
  if (!std::ranges::all_of(write.batches, is_read)) { return std::nullopt; }
  if (write.kind == StagedWrite::Kind::move) {
    wire::PublishBuilder builder;
    builder.set_producer({});
    for (const Position position : write.batches) {
      builder.add(envelopes_.find(position)->view());
      builder.take(position);
    }
    return wire::PublishView::verify(builder.finish().value()).value();
  }
  std::vector<TakenBatch> batches;
  batches.reserve(write.batches.size());
  for (const Position position : write.batches) {
    batches.push_back(
        {.position = position, .records = open_staged(envelopes_.find(position)->view()).value().records});
  }
  return publishing_request(batches);
}

void TransactionWriter::written(StagedWrite::Kind kind, const wire::Outcome& outcome) {
  --in_flight_;
  if (kind != StagedWrite::Kind::whole) { pace_.end(node_.clock.steady_us()); }
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (refused != nullptr && refused->kind != wire::RefusalKind::moved_on) { fail(refused->detail); }
}

void TransactionWriter::fail(const std::string& why) {
  const std::uint64_t now_us = node_.clock.steady_us();
  next_round_us_ = now_us + kRoundPauseUs;
  if (now_us < next_notice_us_) { return; }
  next_notice_us_ = now_us + kStuckNoticeEveryUs;
  node_.life.notice("the records of a transaction cannot be written, and are retried: " + why);
}

}  // namespace weir::broker
