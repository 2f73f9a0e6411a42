// The batches of one net thread that are to be compressed (docs/design/publishing.md#frames), and whatever their
// connections have sent behind them. Connections take turns, a write each, and their writes leave in order.
// Used on that thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <unordered_map>

#include "broker/service/write/lane_write.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker {

class FramingQueue {
 public:
  /// No job starts while the unfinished ones have this size. It keeps a worker busy for some time slices of a busy
  /// machine, about 10 ms, and other work of the pool waits no longer than that.
  static constexpr std::size_t kJobBytesMax = std::size_t{1} << 20U;

  struct Job {
    std::uint64_t number = 0;
    wire::PublishView events;
  };

  /// Whether the request is large enough for a frame.
  [[nodiscard]] static bool is_batch(const WriteRequest& request);

  [[nodiscard]] bool holds(std::uint64_t connection) const { return connections_.contains(connection); }
  void push(std::uint64_t connection, LaneWrite write);
  /// The next batch for a worker. Without `wants_frames`, the batches that wait become ready as they are.
  [[nodiscard]] std::optional<Job> start_job(bool wants_frames);
  /// Jobs may finish in any order.
  void finish(Job job);
  [[nodiscard]] std::optional<LaneWrite> pop_ready();

 private:
  struct Connection {
    std::list<LaneWrite> waiting;  ///< bounded by the session's limits on writes in flight
    std::size_t write_count = 0;   ///< those, and its started ones
  };
  struct Started {
    std::uint64_t connection = 0;
    LaneWrite write;
    std::size_t job_bytes = 0;  ///< 0: the write is ready
  };

  [[nodiscard]] Started& start_next();

  std::unordered_map<std::uint64_t, Connection> connections_;
  std::deque<std::uint64_t> turns_;  ///< the connections with waiting writes, each once
  std::deque<Started> started_;
  std::uint64_t first_number_ = 0;  ///< of started_
  std::size_t job_bytes_ = 0;
};

}  // namespace weir::broker
