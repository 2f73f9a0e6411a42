#include "broker/core/delays/schedule_writer.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"

namespace weir::broker {
namespace {

constexpr std::uint32_t kTakeTimeoutMs = 5'000;
/// One write takes about a thousand small events, by EnvelopeCache::bytes_of.
constexpr std::size_t kTakenBytesMax = std::size_t{1} << 20U;
/// What is due within this time is read ahead, as far as the cache goes. It is topped up so often.
constexpr std::uint64_t kReadAheadMs = 10'000;
constexpr std::uint64_t kReadAheadEveryUs = 1'000'000;
constexpr std::size_t kReadAheadBytes = std::size_t{24} << 20U;
/// How many rows of removed topics one look passes over. Those behind them wait until these are dropped.
constexpr std::size_t kCancelledPassedMax = 8192;
/// A delivery and a move of the same event would spoil each other.
constexpr std::uint64_t kTooSoonToMoveMs = 1'000;
/// After a refusal that would only be repeated, such as that of a full disk.
constexpr std::uint64_t kTakePauseUs = 500'000;

/// Takes rows in order until `is_end`, without those that are cancelled or not wanted.
template <class Range, class RowOf, class IsEnd, class IsWanted>
[[nodiscard]] std::vector<const Schedule::Row*> first_rows(const Schedule& schedule, const Range& range,
                                                           std::size_t bytes_max, RowOf row_of, IsEnd is_end,
                                                           IsWanted is_wanted) {
  std::vector<const Schedule::Row*> rows;
  std::size_t bytes = 0;
  std::size_t passed = 0;
  for (auto each = range.begin(); each != range.end() && bytes < bytes_max && passed < kCancelledPassedMax; ++each) {
    const Schedule::Row& row = row_of(*each);
    if (is_end(row.second)) { break; }
    if (schedule.is_cancelled(row) || !is_wanted(row.second)) {
      ++passed;
      continue;
    }
    bytes += EnvelopeCache::bytes_of(row.second);
    rows.push_back(&row);
  }
  return rows;
}

}  // namespace

ScheduleWriter::ScheduleWriter(const StateView& state, Replica& replica, LogReader& reader, Turns& turns,
                               const ScheduleSweep& sweep, LogTime& log_time, const Clock& clock, const Life& life,
                               OwnWrite write)
    : state_(state),
      replica_(replica),
      sweep_(sweep),
      log_time_(log_time),
      clock_(clock),
      life_(life),
      write_(std::move(write)),
      envelopes_(reader, turns, scope()) {}

void ScheduleWriter::tick() {
  if (state_.schedule().rows().empty() || !replica_.leads()) { return envelopes_.clear(); }
  if (!may_write()) { return; }
  drop_cancelled();
  go_on(delivering_);
  go_on(moving_);
  read_ahead();
}

void ScheduleWriter::reset() {
  envelopes_.clear();
  delivering_.is_busy = false;
  moving_.is_busy = false;
  is_reading_ahead_ = false;
}

/// While an entry is applied in steps, some rows have envelopes that cannot be read yet.
bool ScheduleWriter::may_write() const {
  return replica_.leads() && !life_.has_failed() && !state_.is_applying() &&
         replica_.is_in_own_term(state_.applied_index());
}

std::uint64_t ScheduleWriter::now_ms() const {
  return log_time_.now(state_.time_ms(), clock_);
}

ScheduleWriter::Rows ScheduleWriter::due(std::uint64_t time_ms, std::size_t bytes_max) const {
  return first_rows(
      state_.schedule(), state_.schedule().queue(), bytes_max,
      [](const auto& queued) -> const Schedule::Row& { return *queued.second; },
      [time_ms](const ScheduledEvent& event) { return event.due_ms > time_ms; },
      [](const ScheduledEvent& /*event*/) { return true; });
}

ScheduleWriter::Rows ScheduleWriter::to_move() const {
  const std::uint64_t now = now_ms();
  const ScheduleSweep::Moves moves = sweep_.moves(now);
  const std::uint64_t soon_ms = now + kTooSoonToMoveMs;
  return first_rows(
      state_.schedule(), state_.schedule().rows(), kTakenBytesMax, std::identity{},
      [moves](const ScheduledEvent& event) {
        return event.offset >= moves.before && event.stored_ms >= moves.before_ms;
      },
      [soon_ms](const ScheduledEvent& event) { return event.due_ms > soon_ms; });
}

std::vector<EnvelopeCache::Place> ScheduleWriter::missing(const Rows& rows) const {
  std::vector<EnvelopeCache::Place> places;
  for (const Schedule::Row* row : rows) {
    if (envelopes_.find(row->first) == nullptr) { places.push_back({row->first, row->second.offset}); }
  }
  return places;
}

/// Writes as many of the rows as are at hand, in their order. If the first is not, reads them.
void ScheduleWriter::go_on(Job& job) {
  if (job.is_busy || clock_.steady_us() < job.not_before_us || !may_write()) { return; }
  Rows rows = job.purpose == Purpose::deliver ? due(now_ms(), kTakenBytesMax) : to_move();
  if (rows.empty()) { return; }
  job.is_busy = true;
  const auto is_missing = [this](const Schedule::Row* row) { return envelopes_.find(row->first) == nullptr; };
  if (!is_missing(rows.front())) {
    rows.erase(std::ranges::find_if(rows, is_missing), rows.end());
    return write(job, rows);
  }
  envelopes_.fetch(missing(rows), [this, &job, first = rows.front()->first] {
    job.is_busy = false;
    if (envelopes_.find(first) != nullptr) { go_on(job); }
  });
}

void ScheduleWriter::write(Job& job, const Rows& rows) {
  wire::PublishBuilder builder;
  std::vector<Position> taken;
  std::size_t bytes = 0;
  for (auto row = rows.begin(); row != rows.end() && bytes < kTakenBytesMax; ++row) {
    const wire::PublishView& copy = *envelopes_.find((*row)->first);
    bytes += copy.bytes().size();
    builder.add(job.purpose == Purpose::deliver ? open_envelope(copy.event(0), 0).value().event : copy.event(0));
    builder.take((*row)->first);
    taken.push_back((*row)->first);
  }
  write_(to_write_request(builder.finish().value()).value(), kTakeTimeoutMs,
         scope().guard([this, &job, taken = std::move(taken)](const wire::Outcome& outcome) {
           if (std::holds_alternative<wire::Published>(outcome)) {
             for (const Position position : taken) { envelopes_.erase(position); }
           }
           written(job, outcome);
         }));
}

/// The next tick goes on, so that events that are due close together share an entry.
void ScheduleWriter::written(Job& job, const wire::Outcome& outcome) {
  job.is_busy = false;
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  if (refused == nullptr) { job.why_refused.clear(); }
  if (refused == nullptr || refused->kind == wire::RefusalKind::moved_on || !replica_.leads()) { return; }
  job.not_before_us = clock_.steady_us() + kTakePauseUs;
  if (std::exchange(job.why_refused, refused->detail).empty()) {
    life_.notice("delayed events cannot be written, it is tried again: " + refused->detail);
  }
}

void ScheduleWriter::read_ahead() {
  if (is_reading_ahead_ || clock_.steady_us() < read_ahead_us_) { return; }
  read_ahead_us_ = clock_.steady_us() + kReadAheadEveryUs;
  envelopes_.follow(state_.schedule());
  // What is cached may lie behind events that were scheduled since.
  if (envelopes_.bytes() > 2 * kReadAheadBytes) { return; }
  is_reading_ahead_ = true;
  const Rows rows = due(now_ms() + kReadAheadMs, kReadAheadBytes);
  const bool is_behind = !rows.empty() && rows.back()->second.due_ms <= now_ms();
  envelopes_.fetch(missing(rows), [this, is_behind] {
    is_reading_ahead_ = false;
    if (is_behind) { read_ahead_us_ -= kReadAheadEveryUs - (kReadAheadEveryUs / 8); }
  });
}

/// Each entry drops some rows of removed topics, so an idle log needs entries for it.
void ScheduleWriter::drop_cancelled() {
  if (!state_.schedule().has_cancelled() || replica_.raft().last_index() > state_.applied_index()) { return; }
  // If it is refused, the next tick tries again.
  [[maybe_unused]] const auto proposed = replica_.propose(wire::PackEntry{.action = wire::PackAction::mark});
}

}  // namespace weir::broker
