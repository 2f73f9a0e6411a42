// On the leader, publishes delayed events when they are due, and moves the envelopes that EnvelopeSweep names
// (docs/design/groups.md#delayed-events). Apply takes each only while it is still scheduled, so any write here may be
// lost or doubled. Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/core/consensus/life.hpp"
#include "broker/core/consensus/replica.hpp"
#include "broker/core/features/delays/skipped_times.hpp"
#include "broker/core/history/erase/envelope_sweep.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/reading/envelope_cache.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class ScheduleWriter : public Task {
 public:
  ScheduleWriter(const EnvelopeCache::Uses& reading, Replica& replica, const EnvelopeSweep& sweep, LogTime& log_time,
                 const Clock& clock, const Life& life, OwnWrite write);

  void tick() override;
  void reset() override;

 private:
  using Rows = std::vector<const Schedule::Row*>;
  enum class Purpose : std::uint8_t { deliver = 1, move = 2 };
  /// One read or write at a time.
  struct Job {
    Purpose purpose = Purpose::deliver;
    bool is_busy = false;
    std::uint64_t not_before_us = 0;
    std::string why_refused = {};
  };
  /// The envelopes that one pass will read ahead, as far as the queue was searched for them.
  struct Pass {
    std::uint64_t until_ms = 0;
    Schedule::Queue::key_type next = {};
    EnvelopeCache::Places places = {};
    std::size_t bytes = 0;
  };

  [[nodiscard]] bool may_write() const;
  [[nodiscard]] std::uint64_t now_ms() const;
  [[nodiscard]] std::uint64_t clocks_ms() const;
  /// The time of day at this log time, which is earlier while log time is ahead of the clocks.
  [[nodiscard]] std::uint64_t time_of_day(std::uint64_t time_ms) const;
  [[nodiscard]] SkippedTimes skipped_times() const;
  /// These return the rows for one write.
  [[nodiscard]] Rows due(std::uint64_t time_ms) const;
  [[nodiscard]] Rows due_in(const Schedule::Queue& queue, std::uint64_t time_ms) const;
  [[nodiscard]] Rows to_move() const;
  [[nodiscard]] EnvelopeCache::Places missing(const Rows& rows) const;
  void go_on(Job& job);
  void write(Job& job, const Rows& rows);
  void written(Job& job, const wire::Outcome& outcome);
  void read_ahead();
  /// A step of Turns.
  [[nodiscard]] bool plan(Pass& pass, std::size_t looks) const;
  void read(Pass pass);
  void drop_cancelled();

  const StateView& state_;
  Turns& turns_;
  Replica& replica_;
  const EnvelopeSweep& sweep_;
  LogTime& log_time_;
  const Clock& clock_;
  const Life& life_;
  OwnWrite write_;
  EnvelopeCache envelopes_;
  Job delivering_{.purpose = Purpose::deliver};
  Job moving_{.purpose = Purpose::move};
  bool is_reading_ahead_ = false;
  std::uint64_t read_ahead_us_ = 0;
};

}  // namespace weir::broker
