// Seeks by timestamp, a step at a time (docs/design/kafka.md#seeking-by-time). A seek has no state of its own: each
// step takes the first span of the partition that may hold the result, and finds that or lowers the span's bound.
// Runs on the core strand. Everything that it is given outlives it; open steps end with ReadError::stopping.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "broker/core/features/kafka/log_timestamps.hpp"
#include "broker/core/history/read/pack_reads.hpp"
#include "broker/core/ports/time_seek.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/reading/timestamp_spans.hpp"
#include "broker/core/tasks/scope.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class TimeSeeks {
 public:
  TimeSeeks(const StateView& state, const LogTimestamps& log, PackReads& packs, LogReader& reader, const Turns& turns)
      : state_(state), log_(log), packs_(packs), reader_(reader), turns_(turns) {}

  /// Looks into one index, and reads at most one page.
  void step(const TimeSeek& seek, SeekDone done);

 private:
  /// Looks for a timestamp of at least `time_ms` in [from, end). No record before `from` has one.
  struct Probe {
    std::string partition;
    TopicId topic;
    Offset from;
    Offset end;
    std::int64_t time_ms = 0;
    SeekDone done;
  };

  [[nodiscard]] Offset floor_of(const std::string& partition) const;
  void skimmed(Probe probe, const Skim& skim);
  void search(Probe probe, const ReadBatch& batch);
  void learn(const Probe& probe, const Skim& skim);

  const StateView& state_;
  const LogTimestamps& log_;
  PackReads& packs_;
  LogReader& reader_;
  const Turns& turns_;
  std::map<TopicId, TimestampSpans> spans_;  ///< by partition
  std::size_t span_count_ = 0;               ///< of all partitions
  Scope scope_;
};

}  // namespace weir::broker
