#include "tests/sim/checkers/producer_model.hpp"

#include <algorithm>
#include <ranges>
#include <span>
#include <tuple>

#include "tests/sim/checkers/model_event.hpp"
#include "tests/sim/checkers/predictions.hpp"

namespace weir::sim {
namespace {

constexpr std::uint64_t kDayMs = 86'400'000;
constexpr std::uint64_t kProducerIdsPerMs = 65'536;
constexpr std::size_t kBatchesRecognised = 5;
constexpr std::ptrdiff_t kRowsForgottenAtOnce = 16;

}  // namespace

std::uint64_t ProducerModel::new_id(std::uint64_t time_ms) {
  last_id_ = std::max(last_id_ + 1, time_ms * kProducerIdsPerMs);
  return last_id_;
}

std::optional<wire::Outcome> ProducerModel::decide(const wire::ProducerBatch& batch, const std::string& partition,
                                                   std::uint32_t count, wire::Level level) {
  const Key key{batch.id, partition};
  if (is_forgotten(batch, partition)) { lost_track_.insert(batch.id); }
  const auto known = rows_.find(key);
  if (known == rows_.end()) { return decide_without_row(batch, key, level); }
  if (batch.epoch < known->second.epoch) {
    ++coverage_.old_epochs;
    return wire::refusal(wire::RefusalKind::old_epoch, {});
  }
  std::uint32_t next = 0;
  if (batch.epoch == known->second.epoch && !(known->second.is_of_removed_topic && batch.sequence == 0)) {
    const std::vector<Batch>& batches = known->second.batches;
    for (const Batch& earlier : batches | std::views::reverse | std::views::take(kBatchesRecognised)) {
      if (earlier.sequence != batch.sequence || earlier.count != count) { continue; }
      ++coverage_.repeated_batches;
      return earlier.again;
    }
    next = batches.back().sequence + batches.back().count;
  }
  if (batch.sequence == next) {
    if (known->second.is_of_removed_topic && batch.epoch == known->second.epoch) { lost_track_.insert(batch.id); }
    return std::nullopt;
  }
  ++coverage_.batches_out_of_order;
  return wire::refusal(wire::RefusalKind::out_of_sequence, {});
}

/// Members cannot tell whether a forgotten producer has left a batch out. The model can.
std::optional<wire::Outcome> ProducerModel::decide_without_row(const wire::ProducerBatch& batch, const Key& key,
                                                               wire::Level level) {
  if (batch.sequence == 0) { return std::nullopt; }
  if (batch.id > expired_to_) {
    ++coverage_.batches_out_of_order;
    return wire::refusal(wire::RefusalKind::out_of_sequence, {});
  }
  if (level < wire::Level::producer_resume || batch.follows) {
    return wire::refusal(wire::RefusalKind::unknown_producer, {});
  }
  ++coverage_.resumed_producers;
  const auto forgotten = forgotten_at_.find(key);
  const bool is_next = forgotten != forgotten_at_.end() && forgotten->second == Progress(batch.epoch, batch.sequence);
  if (!is_next && !has_lost_track(batch.id)) {
    verdict_.fail(text_of_request(batch, key.second) + " is stored, although an earlier one is missing");
  }
  return std::nullopt;
}

bool ProducerModel::is_forgotten(const wire::ProducerBatch& batch, const std::string& partition) const {
  const auto forgotten = forgotten_at_.find({batch.id, partition});
  return forgotten != forgotten_at_.end() && Progress(batch.epoch, batch.sequence) < forgotten->second;
}

void ProducerModel::stored(const wire::ProducerBatch& batch, const std::string& partition,
                           const wire::Published& published, std::uint64_t time_ms) {
  ++coverage_.record_batches;
  Row& row = rows_[{batch.id, partition}];
  if (std::exchange(row.epoch, batch.epoch) != batch.epoch || row.is_of_removed_topic) { row.batches.clear(); }
  row.is_of_removed_topic = false;
  row.used_ms = time_ms;
  const std::vector<wire::EventResult>& results = published.results;
  bool is_contiguous = true;
  for (std::size_t i = 0; i < results.size(); ++i) {
    is_contiguous = is_contiguous && results[i].partition == partition_in(partition) &&
                    results[i].offset == results.front().offset + i;
  }
  row.batches.push_back({.sequence = batch.sequence,
                         .count = static_cast<std::uint32_t>(results.size()),
                         .again = is_contiguous ? published : wire::Published{}});
}

void ProducerModel::remove_topic(const std::string& topic) {
  for (auto& [key, row] : rows_) { row.is_of_removed_topic = row.is_of_removed_topic || topic_in(key.second) == topic; }
}

void ProducerModel::end_idle(std::uint64_t time_ms, const std::map<std::uint64_t, std::string>& partitions) {
  std::set<std::tuple<std::uint64_t, std::uint64_t, std::ptrdiff_t, std::string>> overdue;
  const auto names = partitions | std::views::values;
  for (const auto& [key, row] : rows_) {
    if (row.used_ms + kDayMs >= time_ms) { continue; }
    overdue.emplace(row.used_ms, key.first, std::ranges::distance(names.begin(), std::ranges::find(names, key.second)),
                    key.second);
  }
  for (const auto& [used_ms, id, rank, partition] : overdue | std::views::take(kRowsForgottenAtOnce)) {
    forget({id, partition});
    ++coverage_.forgotten_producers;
  }
}

void ProducerModel::forget_topic(const std::string& topic) {
  for (auto each = rows_.begin(); each != rows_.end();) {
    if (const Key key = (each++)->first; key.second == topic) { forget(key); }
  }
}

void ProducerModel::forget(const Key& key) {
  const Row& row = rows_.at(key);
  forgotten_at_[key] = {row.epoch, row.batches.back().sequence + row.batches.back().count};
  expired_to_ = std::max(expired_to_, key.first);
  rows_.erase(key);
}

bool ProducerModel::remembers(std::uint64_t id, const std::string& partition) const {
  const auto known = rows_.find({id, partition});
  return known == rows_.end() ? id > expired_to_ : !known->second.is_of_removed_topic;
}

bool ProducerModel::has_rows_of(const broker::LocalState& state) const {
  const auto is_same_batch = [](const broker::Producers::Batch& theirs, const Batch& own) {
    const auto offset = own.again.results.empty() ? std::nullopt : std::optional(own.again.results.front().offset);
    return theirs.sequence == own.sequence && theirs.count == own.count && theirs.offset == offset;
  };
  const auto& rows = state.kafka().producers.rows();
  return rows.size() == rows_.size() && std::ranges::all_of(rows, [&](const auto& theirs) {
           const auto own = rows_.find({theirs.first.first, std::string(state.topics()[theirs.first.second].name)});
           if (own == rows_.end()) { return false; }
           const Row& row = own->second;
           const auto latest = std::span(row.batches).last(std::min(row.batches.size(), kBatchesRecognised));
           return theirs.second.epoch == row.epoch && theirs.second.used_ms == row.used_ms &&
                  std::ranges::equal(theirs.second.batches, latest, is_same_batch);
         });
}

}  // namespace weir::sim
