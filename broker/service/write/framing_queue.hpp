// The batches of one net thread that are to be compressed (docs/design/publishing.md#frames), and whatever their
// connections have sent behind them. Connections take turns, a write each, and their writes leave in order.
// Reads no clock. Used on that thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <unordered_map>
#include <vector>

#include "broker/service/write/lane_write.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

class FramingQueue {
 public:
  using Clock = std::chrono::steady_clock;

  /// No job starts while the unfinished ones of this net thread have this size, which the last of them may exceed. It
  /// keeps a worker busy for some time slices of a busy machine, about 10 ms.
  static constexpr std::size_t kJobBytesMax = std::size_t{1} << 20U;

  struct Job {
    std::uint64_t number = 0;
    wire::PublishView events;
  };

  /// Whether the request is large enough for a frame.
  [[nodiscard]] static bool is_batch(const WriteRequest& request);

  [[nodiscard]] bool holds(std::uint64_t connection) const { return connections_.contains(connection); }
  void push(std::uint64_t connection, LaneWrite write, Clock::time_point now);
  /// The next batch for a worker. Without `wants_frames`, the batches that wait become ready as they are.
  [[nodiscard]] std::optional<Job> start_job(bool wants_frames);
  /// Jobs may finish in any order.
  void finish(Job job);
  /// Its timeout is what the wait has left of it.
  [[nodiscard]] std::optional<LaneWrite> pop_ready(Clock::time_point now);
  /// Drops the writes whose timeout has passed, and returns their callbacks.
  [[nodiscard]] std::vector<LaneWrite::Done> drop_late(Clock::time_point now);

 private:
  struct Queued {
    std::uint64_t connection = 0;
    LaneWrite write;
    Clock::time_point deadline;
    std::size_t job_bytes = 0;  ///< not 0 while a worker has it
    bool is_dropped = false;    ///< it was late after it had started
  };
  struct Connection {
    std::list<Queued> waiting;    ///< bounded by the quota of pending writes, which each holds until its `done`
    std::size_t write_count = 0;  ///< those, and its started ones
  };

  [[nodiscard]] Queued& start_next();

  std::unordered_map<std::uint64_t, Connection> connections_;
  std::deque<std::uint64_t> turns_;  ///< the connections with waiting writes, each once
  std::deque<Queued> started_;
  std::uint64_t first_number_ = 0;  ///< of started_
  std::size_t job_bytes_ = 0;
};

}  // namespace weir::broker
