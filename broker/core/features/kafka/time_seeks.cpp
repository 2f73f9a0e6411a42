#include "broker/core/features/kafka/time_seeks.hpp"

#include <algorithm>
#include <utility>

#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// A page is searched in one turn, in less than a millisecond.
constexpr ReadLimits kSeekPageLimits{.events_max = 4096, .bytes_max = std::size_t{1} << 20U};
/// 16 MiB of spans. Beyond that, all partitions but the one in use are forgotten.
constexpr std::size_t kSeekSpansMax = std::size_t{1} << 20U;
/// A partition takes as much memory as this many spans.
constexpr std::size_t kSpansPerPartition = 16;

}  // namespace

void TimeSeeks::step(const TimeSeek& seek, SeekDone done) {
  const auto topic = state_.topics().find(seek.partition);
  if (!topic) { return done(SeekStep{.is_last = true}); }
  const Offset floor = floor_of(seek.partition);
  const Offset end = std::min(seek.end, state_.events().next_offset(*topic));
  const TimestampSpans unknown;
  const auto known = spans_.find(*topic);
  const TimestampSpans& spans = known == spans_.end() ? unknown : known->second;
  // If a record reaches the largest bound, it has the largest timestamp. If none does, that bound falls.
  const std::int64_t time_ms = std::max<std::int64_t>(seek.time_ms.value_or(spans.largest(floor, end)), 0);
  const auto from = spans.first_reaching(floor, end, time_ms);
  if (!from) { return done(SeekStep{.is_last = true}); }

  Probe probe{.partition = seek.partition,
              .topic = *topic,
              .from = *from,
              .end = end,
              .time_ms = time_ms,
              .done = std::move(done)};
  if (const auto in_log = log_.skim(*topic, *from, time_ms, turns_.looks())) {
    return skimmed(std::move(probe), *in_log);
  }
  packs_.skim(
      seek.partition, *from, time_ms,
      [this, token = scope_.token(), probe = std::move(probe)](const std::expected<Skim, ReadError>& skim) mutable {
        if (skim && !token.is_cancelled()) { return skimmed(std::move(probe), *skim); }
        probe.done(std::unexpected(skim ? ReadError::stopping : skim.error()));
      });
}

Offset TimeSeeks::floor_of(const std::string& partition) const {
  return std::max(state_.topics().partition(partition).first_offset, state_.kafka().notes.deleted_before(partition));
}

/// An index only has bounds. A read decides, so that a seek finds what a consumer gets.
void TimeSeeks::skimmed(Probe probe, const Skim& skim) {
  if (skim.passed > probe.from) {
    learn(probe, skim);
    return probe.done(SeekStep{});
  }
  const auto [topic, number] = values::split_partition(probe.partition);
  const Selector selector{{Pattern::partition(topic, number)}};
  const ReadState from{.after = skim.read_after, .offset_floor = probe.from, .known_losses = wire::kAllLosses};
  reader_.read(selector, from, kSeekPageLimits,
               [this, token = scope_.token(),
                probe = std::move(probe)](const std::expected<ReadBatch, ReadError>& batch) mutable {
                 if (batch && !token.is_cancelled()) { return search(std::move(probe), *batch); }
                 probe.done(std::unexpected(batch ? ReadError::stopping : batch.error()));
               });
}

void TimeSeeks::search(Probe probe, const ReadBatch& batch) {
  Skim below{.passed = probe.from};
  SeekStep result;
  for (const ReadEvent& event : batch.events) {
    // Also passes the holes before it.
    below.passed = std::min(event.offset, probe.end);
    if (event.offset >= probe.end) { break; }
    const std::int64_t time_ms = event.entry->timestamp(event.ordinal, event.time_ms);
    if (time_ms >= probe.time_ms) {
      result = {.is_last = true, .found = TimedOffset{.offset = event.offset, .time_ms = time_ms}};
      break;
    }
    below.pass(event.offset.next(), time_ms);
  }
  if (batch.up_to_date && !result.is_last) { below.passed = probe.end; }
  learn(probe, below);
  probe.done(result);
}

void TimeSeeks::learn(const Probe& probe, const Skim& skim) {
  const auto [place, is_new] = spans_.try_emplace(probe.topic);
  TimestampSpans& spans = place->second;
  span_count_ -= is_new ? 0 : spans.count();
  spans.forget_before(floor_of(probe.partition));
  spans.lower(probe.from, skim.passed, skim.largest);
  span_count_ += spans.count();
  if (span_count_ + (spans_.size() * kSpansPerPartition) <= kSeekSpansMax) { return; }
  span_count_ = spans.count();
  auto kept = spans_.extract(place);
  spans_.clear();
  spans_.insert(std::move(kept));
}

}  // namespace weir::broker
