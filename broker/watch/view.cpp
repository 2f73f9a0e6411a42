#include "broker/watch/view.hpp"

#include <algorithm>
#include <atomic>
#include <boost/asio/post.hpp>
#include <chrono>
#include <utility>

#include "broker/runtime/clock.hpp"
#include "broker/runtime/hop.hpp"

namespace weir::broker::watch {

namespace asio = boost::asio;

std::uint64_t wall_us() {
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(since_epoch).count());
}

/// No two measurements give the same. So one is kept until the wall clock is set, or a reader that resumes from the
/// time of an event could miss that event.
std::uint64_t wall_offset_us() {
  constexpr std::uint64_t kToleranceUs = 1000;
  static std::atomic<std::uint64_t> kept = 0;
  const std::uint64_t before = SystemClock().steady_us();
  const std::uint64_t wall = wall_us();
  const std::uint64_t least = wall - std::min(wall, SystemClock().steady_us());
  const std::uint64_t most = wall - std::min(wall, before);
  const std::uint64_t known = kept;
  if (known + kToleranceUs >= least && known <= most + kToleranceUs) { return known; }
  kept = least;
  return least;
}

// Numbers begin at the time of the start in microseconds. A node adds far fewer than a million events a second, so they
// are higher after each restart.
View::View(asio::any_io_executor core, Node& node)
    : core_(std::move(core)), recorder_(std::make_shared<Recorder>(std::make_shared<const SystemClock>(), wall_us())) {
  asio::post(core_, [&node, recorder = recorder_] { node.observe(recorder); });
}

std::optional<Seat> View::take_seat(Detail detail) const {
  const auto taken = static_cast<std::size_t>(seats_.use_count()) - 1;
  if (taken >= kSeatsMax) { return std::nullopt; }
  return Seat{.taken = seats_, .looks_closely = detail == Detail::everything ? recorder_->look_closely() : nullptr};
}

asio::awaitable<Place> View::begin(std::optional<std::uint64_t> since_wall_us) {
  return hop<Place>(core_, [recorder = recorder_, since_wall_us] {
    recorder->look_up();
    if (!since_wall_us) { return recorder->ring().end(); }
    const std::uint64_t offset_us = wall_offset_us();
    return recorder->ring().since(*since_wall_us - std::min(*since_wall_us, offset_us));
  });
}

asio::awaitable<Batch> View::read(Place from, std::size_t count_max, Detail detail) {
  return hop<Batch>(core_, [recorder = recorder_, from, count_max, detail] {
    return recorder->ring().read(from, count_max, detail);
  });
}

bool View::takes_sample() {
  const std::uint64_t now_us = SystemClock().steady_us();
  std::uint64_t next_us = next_sample_us_.load(std::memory_order_relaxed);
  return now_us >= next_us &&
         next_sample_us_.compare_exchange_strong(next_us, now_us + kSampleEveryUs, std::memory_order_relaxed);
}

}  // namespace weir::broker::watch
