// Makes readers of old events give way to publishers. While publishers keep the processors busy, all readers together
// fetch from disk at a limited rate. Otherwise they fetch at once.
// Runs on the core strand. The time is passed in, so that the simulator can replay it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>

namespace weir::broker {

/// The rate that costs a thirtieth of a machine's processors: 16 MiB/s take a fifteenth of one. It stops growing at
/// half of a processor, because all readers share the core strand and one thread that reads the disk.
[[nodiscard]] constexpr std::size_t old_reads_bytes_per_s_for(unsigned processors) {
  return std::clamp<std::size_t>(processors, 2, 16) * (std::size_t{8} << 20U);
}

class ReadPace {
 public:
  using Fetch = std::move_only_function<void()>;

  /// `bytes_per_s` is the limit for log entries while publishers are busy.
  explicit ReadPace(std::size_t bytes_per_s) : bytes_per_s_(bytes_per_s) {}

  /// Runs `fetch` now, or at a later tick and in order. Each reader has only one at a time, which bounds the queue.
  void ask(Fetch fetch);
  /// Reports one read of the disk, and how much it returned.
  void fetched(std::size_t bytes);
  /// The same for a read of packs, and how much it decompressed.
  void unpacked(std::size_t bytes);

  /// An entry with this many publish requests was applied.
  void applied(std::size_t requests, std::size_t bytes);
  void tick(std::uint64_t now_us);

  [[nodiscard]] bool is_busy() const { return busy_; }
  /// How many fetches have had to wait so far.
  [[nodiscard]] std::uint64_t waited() const { return waited_; }

 private:
  std::size_t bytes_per_s_;
  bool busy_ = false;
  bool was_busy_ = false;        ///< in the last window
  std::uint64_t worked_us_ = 0;  ///< the tick after which the latest request was applied
  std::uint64_t work_ns_ = 0;    ///< of publishers, since window_us_
  std::uint64_t window_us_ = 0;
  std::uint64_t ticked_us_ = 0;
  std::int64_t allowance_ = 0;  ///< in bytes; negative if more was fetched than allowed
  std::deque<Fetch> waiting_;
  std::uint64_t waited_ = 0;
};

}  // namespace weir::broker
