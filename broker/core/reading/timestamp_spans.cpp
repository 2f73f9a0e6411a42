#include "broker/core/reading/timestamp_spans.hpp"

#include <algorithm>
#include <utility>

#include "raft/check.hpp"

namespace weir::broker {

std::int64_t TimestampSpans::largest(Offset from, Offset end) const {
  std::int64_t bound = kNoTimestamp;
  for (std::size_t i = holding(from); i < spans_.size() && std::max(from, spans_[i].first) < end; ++i) {
    bound = std::max(bound, spans_[i].bound);
  }
  return bound;
}

std::optional<Offset> TimestampSpans::first_reaching(Offset from, Offset end, std::int64_t time_ms) const {
  for (std::size_t i = holding(from); i < spans_.size() && std::max(from, spans_[i].first) < end; ++i) {
    if (spans_[i].bound >= time_ms) { return std::max(from, spans_[i].first); }
  }
  return std::nullopt;
}

void TimestampSpans::lower(Offset from, Offset end, std::int64_t bound) {
  from = std::max(from, spans_.front().first);
  if (from >= end) { return; }
  const std::size_t first = split_at(from);
  const std::size_t behind = split_at(end);
  for (std::size_t i = first; i < behind; ++i) { spans_[i].bound = std::min(spans_[i].bound, bound); }
  if (spans_.size() > kCountMax) { join_neighbours(end); }
}

void TimestampSpans::forget_before(Offset floor) {
  spans_.erase(spans_.begin(), spans_.begin() + static_cast<std::ptrdiff_t>(holding(floor)));
  spans_.front().first = std::max(spans_.front().first, floor);
}

std::size_t TimestampSpans::holding(Offset offset) const {
  const auto later = std::ranges::upper_bound(spans_, offset, {}, &Span::first);
  return later == spans_.begin() ? 0 : static_cast<std::size_t>(later - spans_.begin()) - 1;
}

std::size_t TimestampSpans::split_at(Offset offset) {
  const std::size_t number = holding(offset);
  if (spans_[number].first == offset) { return number; }
  const Span rest{.first = offset, .bound = spans_[number].bound};
  spans_.insert(spans_.begin() + static_cast<std::ptrdiff_t>(number + 1), rest);
  return number + 1;
}

/// Nothing is joined across the frontier of the seek that has added a span: it would be thrown back, perhaps for ever.
void TimestampSpans::join_neighbours(Offset frontier) {
  const std::uint64_t width_max = (spans_.back().first - spans_.front().first) / (kCountMax / 4);
  std::vector<Span> joined{spans_.front()};
  for (std::size_t i = 1; i < spans_.size(); ++i) {
    const bool fits = i + 1 < spans_.size() && spans_[i + 1].first - joined.back().first <= width_max;
    if (fits && spans_[i].first != frontier) {
      joined.back().bound = std::max(joined.back().bound, spans_[i].bound);
    } else {
      joined.push_back(spans_[i]);
    }
  }
  WEIR_CHECK(joined.size() < kCountMax, joined.size());
  spans_ = std::move(joined);
}

}  // namespace weir::broker
