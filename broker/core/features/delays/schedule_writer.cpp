#include "broker/core/features/delays/schedule_writer.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"

namespace weir::broker {
namespace {

constexpr std::uint32_t kTakeTimeoutMs = 5'000;
/// What one write takes.
constexpr std::size_t kTakenRowsMax = 1024;
constexpr std::size_t kTakenBytesMax = std::size_t{1} << 20U;
/// What is due before the end of the next period of this length is read ahead. So the packs are read once in each.
constexpr std::uint64_t kReadAheadPeriodMs = 5'000;
/// Events that were scheduled since are added so often.
constexpr std::uint64_t kReadAheadEveryUs = 1'000'000;
/// What one pass is planned to read, by EnvelopeCache::bytes_of: 60,000 small events. The next one begins as soon as
/// the cache holds no more than that, so that a backlog is read and delivered at the same time.
constexpr std::size_t kReadAheadBytes = std::size_t{24} << 20U;
/// How many rows of removed topics one look passes over. Those behind them wait until these are dropped.
constexpr std::size_t kCancelledPassedMax = 8192;
/// A delivery and a move of the same event would spoil each other.
constexpr std::uint64_t kTooSoonToMoveMs = 1'000;
/// After a refusal that would only be repeated, such as that of a full disk.
constexpr std::uint64_t kTakePauseUs = 500'000;

/// Takes rows in order until `is_end`, without those that are cancelled or not wanted.
template <class Range, class RowOf, class IsEnd, class IsWanted>
[[nodiscard]] std::vector<const Schedule::Row*> first_rows(const Schedule& schedule, const Range& range, RowOf row_of,
                                                           IsEnd is_end, IsWanted is_wanted) {
  std::vector<const Schedule::Row*> rows;
  std::size_t bytes = 0;
  std::size_t passed = 0;
  for (auto each = range.begin(); each != range.end() && passed < kCancelledPassedMax; ++each) {
    const Schedule::Row& row = row_of(*each);
    if (is_end(row.second) || rows.size() == kTakenRowsMax || bytes >= kTakenBytesMax) { break; }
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

ScheduleWriter::ScheduleWriter(const EnvelopeCache::Uses& reading, Replica& replica, const EnvelopeSweep& sweep,
                               LogTime& log_time, const Clock& clock, const Life& life, OwnWrite write)
    : state_(reading.state),
      turns_(reading.turns),
      replica_(replica),
      sweep_(sweep),
      log_time_(log_time),
      clock_(clock),
      life_(life),
      write_(std::move(write)),
      envelopes_(reading, scope()) {}

void ScheduleWriter::tick() {
  if (state_.schedule().rows().empty() || !replica_.leads()) { return envelopes_.clear(); }
  if (!may_write()) { return; }
  drop_cancelled();
  envelopes_.drop_stale();
  read_ahead();
  go_on(delivering_);
  go_on(moving_);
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

std::uint64_t ScheduleWriter::clocks_ms() const {
  return log_time_.cluster_ms(clock_).value_or(log_time_.own_clock_ms(clock_));
}

std::uint64_t ScheduleWriter::time_of_day(std::uint64_t time_ms) const {
  return log_time_.is_ahead() ? std::min(time_ms, clocks_ms()) : time_ms;
}

SkippedTimes ScheduleWriter::skipped_times() const {
  return {state_.tables().leaps, now_ms(), clocks_ms(), clock_.jump_hold_ms()};
}

ScheduleWriter::Rows ScheduleWriter::due(std::uint64_t time_ms) const {
  Rows rows = due_in(state_.schedule().queue(), time_of_day(time_ms));
  return rows.empty() ? due_in(state_.schedule().untimed(), time_ms) : std::move(rows);
}

ScheduleWriter::Rows ScheduleWriter::due_in(const Schedule::Queue& queue, std::uint64_t time_ms) const {
  const SkippedTimes skipped = skipped_times();
  auto first = queue.begin();
  while (first != queue.end()) {
    const auto end_ms = skipped.end_of(first->first.first);
    if (!end_ms) { break; }
    first = queue.lower_bound({*end_ms + 1, Position{}});
  }
  return first_rows(
      state_.schedule(), std::ranges::subrange(first, queue.end()),
      [](const auto& queued) -> const Schedule::Row& { return *queued.second; },
      [&](const ScheduledEvent& event) { return event.due_ms > time_ms || skipped.end_of(event.due_ms).has_value(); },
      [](const ScheduledEvent& /*event*/) { return true; });
}

ScheduleWriter::Rows ScheduleWriter::to_move() const {
  const std::uint64_t now = now_ms();
  const EnvelopeSweep::Moves moves = sweep_.moves(now);
  const std::uint64_t day_ms = time_of_day(now);
  const SkippedTimes skipped = skipped_times();
  return first_rows(
      state_.schedule(), state_.schedule().rows(), std::identity{},
      [moves](const ScheduledEvent& event) {
        return event.offset >= moves.before && event.stored_ms >= moves.before_ms;
      },
      [&](const ScheduledEvent& event) {
        return event.due_ms > (event.is_timed ? day_ms : now) + kTooSoonToMoveMs ||
               skipped.end_of(event.due_ms).has_value();
      });
}

EnvelopeCache::Places ScheduleWriter::missing(const Rows& rows) const {
  EnvelopeCache::Places places;
  for (const Schedule::Row* row : rows) {
    if (envelopes_.find(row->first) == nullptr) { places.emplace(row->first, row->second.offset); }
  }
  return places;
}

/// Writes as many of the rows as are at hand, in their order. If the first is not, reads them.
void ScheduleWriter::go_on(Job& job) {
  if (job.is_busy || clock_.steady_us() < job.not_before_us || !may_write()) { return; }
  // What is due depends on this leap, once it is applied. If it is refused, the next tick proposes it again.
  if (const wire::TimeNote leap = log_time_.unapplied(clock_); leap.leap_ms != 0 || leap.doubt_ms > kBelievedGapMsMax) {
    return static_cast<void>(replica_.propose_leap());
  }
  Rows rows = job.purpose == Purpose::deliver ? due(now_ms()) : to_move();
  const auto first_missing =
      std::ranges::find_if(rows, [this](const Schedule::Row* row) { return envelopes_.find(row->first) == nullptr; });
  // A pass for only these would take as long as the one that is in flight, and slow that down.
  const bool is_backlog = job.purpose == Purpose::deliver && rows.size() == kTakenRowsMax;
  if (rows.empty() || (is_backlog && is_reading_ahead_ && first_missing != rows.end())) { return; }
  job.is_busy = true;
  if (first_missing != rows.begin()) {
    rows.erase(first_missing, rows.end());
    return write(job, rows);
  }
  envelopes_.fetch(missing(rows), SIZE_MAX, [this, &job, first = rows.front()->first](std::size_t /*bytes*/) {
    job.is_busy = false;
    if (envelopes_.find(first) != nullptr) { go_on(job); }
  });
}

/// Unless the write is full, the next tick goes on, so that events that are due close together share an entry.
void ScheduleWriter::write(Job& job, const Rows& rows) {
  wire::PublishBuilder builder;
  std::vector<Position> taken;
  std::size_t bytes = 0;
  for (auto row = rows.begin(); row != rows.end() && bytes < kTakenBytesMax; ++row) {
    const EventCopy& copy = *envelopes_.find((*row)->first);
    bytes += copy.bytes();
    builder.add(job.purpose == Purpose::deliver ? open_envelope(copy.view(), 0).value().event : copy.view());
    builder.take((*row)->first);
    taken.push_back((*row)->first);
  }
  const bool hurries = job.purpose == Purpose::deliver && (taken.size() == kTakenRowsMax || bytes >= kTakenBytesMax);
  write_(to_write_request(builder.finish().value()).value(), kTakeTimeoutMs,
         scope().guard([this, &job, hurries, taken = std::move(taken)](const wire::Outcome& outcome) {
           written(job, outcome);
           if (!std::holds_alternative<wire::Published>(outcome)) { return; }
           for (const Position position : taken) { envelopes_.erase(position); }
           if (hurries) {
             turns_.later(scope().guard([this, &job] { go_on(job); }));
           }
         }));
}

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
  if (is_reading_ahead_ || clock_.steady_us() < read_ahead_us_ || envelopes_.bytes() > kReadAheadBytes) { return; }
  read_ahead_us_ = clock_.steady_us() + kReadAheadEveryUs;
  is_reading_ahead_ = true;
  const std::uint64_t until_ms = ((now_ms() / kReadAheadPeriodMs) + 2) * kReadAheadPeriodMs;
  turns_.begin(scope().guard_step([this, pass = Pass{.until_ms = until_ms}](std::size_t looks) mutable {
    if (!plan(pass, looks)) { return false; }
    read(std::move(pass));
    return true;
  }));
}

bool ScheduleWriter::plan(Pass& pass, std::size_t looks) const {
  const Schedule& schedule = state_.schedule();
  for (auto each = schedule.queue().lower_bound(pass.next); each != schedule.queue().end(); ++each) {
    const auto& [position, event] = *each->second;
    if (event.due_ms > pass.until_ms || pass.bytes >= kReadAheadBytes) { break; }
    pass.next = each->first;
    if (looks-- == 0) { return false; }
    if (schedule.is_cancelled(*each->second) || envelopes_.find(position) != nullptr) { continue; }
    pass.places.emplace(position, event.offset);
    pass.bytes += EnvelopeCache::bytes_of(event);
  }
  return true;
}

/// Long keys and headers may make the copies larger than planned.
void ScheduleWriter::read(Pass pass) {
  envelopes_.fetch(std::move(pass.places), 2 * kReadAheadBytes,
                   [this, has_more = pass.bytes >= kReadAheadBytes](std::size_t bytes) {
                     is_reading_ahead_ = false;
                     if (has_more && bytes > 0) { read_ahead_us_ = 0; }
                   });
}

/// Each entry drops some rows of removed topics, so an idle log needs entries for it.
void ScheduleWriter::drop_cancelled() {
  if (!state_.schedule().has_cancelled() || replica_.raft().last_index() > state_.applied_index()) { return; }
  // If it is refused, the next tick tries again.
  [[maybe_unused]] const auto proposed = replica_.propose(wire::PackEntry{.action = wire::PackAction::mark});
}

}  // namespace weir::broker
