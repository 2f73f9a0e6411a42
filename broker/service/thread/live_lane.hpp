// Carries applied entries from the core to the live subscribers of one net thread, and serves them there in short
// turns (docs/design/reading.md#live-delivery). The core never waits: if the thread holds too much, the run is dropped
// and its subscribers read by cursor. RunListener's functions run on the core strand, all others on the net thread.
#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "broker/core/ports/applied_run.hpp"
#include "broker/core/reading/live_router.hpp"
#include "broker/runtime/turn_end.hpp"

namespace weir::broker {

/// Must be owned by a shared_ptr.
class LiveLane final : public RunListener, public std::enable_shared_from_this<LiveLane> {
 public:
  /// Runs leave with `after_turn`, behind the responses to their publishers. `bytes_max`: for the runs that are on
  /// their way or have events that wait for a subscriber. One run is always accepted.
  LiveLane(boost::asio::any_io_executor net, AfterTurn after_turn, std::size_t bytes_max);

  [[nodiscard]] bool has_subscribers() const override { return subscriber_count_.load() > 0; }
  void applied(std::shared_ptr<const AppliedRun> run) override;

  /// A subscriber counts from before the read with which it catches up, so that it misses no run behind that.
  void add_subscriber() { ++subscriber_count_; }
  void remove_subscriber() { --subscriber_count_; }
  [[nodiscard]] LiveRouter& router() { return router_; }

 private:
  using ByteCount = std::atomic<std::size_t>;

  void hand_over(std::shared_ptr<const AppliedRun> run);
  void drop(raft::Index last_index);
  /// Serves for one turn, unless the next one is posted already.
  void serve();

  const boost::asio::any_io_executor net_;
  const AfterTurn after_turn_;
  const std::size_t bytes_max_;
  const std::shared_ptr<ByteCount> held_bytes_ = std::make_shared<ByteCount>(0);  ///< runs may outlive this object
  std::atomic<std::size_t> subscriber_count_ = 0;
  std::atomic<std::uint64_t> dropped_to_ = 0;  ///< the last index of the last dropped run
  std::atomic<bool> is_drop_posted_ = false;
  LiveRouter router_;
  bool is_turn_posted_ = false;
};

}  // namespace weir::broker
