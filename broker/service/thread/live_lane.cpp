#include "broker/service/thread/live_lane.hpp"

#include <boost/asio/post.hpp>
#include <chrono>
#include <utility>

namespace weir::broker {

namespace {

/// For how long subscribers are served before the thread does whatever else is ready, which costs one look at epoll. A
/// request of another client waits this long for each of its steps.
constexpr std::chrono::microseconds kServeTime{250};
/// Subscribers between two looks at the clock, which are not free.
constexpr int kServedPerLook = 8;

}  // namespace

LiveLane::LiveLane(boost::asio::any_io_executor net, AfterTurn after_turn, std::size_t bytes_max)
    : net_(std::move(net)), after_turn_(std::move(after_turn)), bytes_max_(bytes_max) {}

void LiveLane::applied(std::shared_ptr<const AppliedRun> run) {
  after_turn_([self = shared_from_this(), run = std::move(run)]() mutable { self->hand_over(std::move(run)); });
}

void LiveLane::hand_over(std::shared_ptr<const AppliedRun> run) {
  if (const std::size_t held = held_bytes_->load(); held > 0 && held + run->bytes > bytes_max_) {
    drop(run->last_index);
    return;
  }
  *held_bytes_ += run->bytes;
  // This thread's events share a count of their own, which no other thread writes to.
  const AppliedRun* const borrowed = run.get();
  std::shared_ptr<const AppliedRun> counted(
      borrowed, [run = std::move(run), held = held_bytes_](const AppliedRun* /*same*/) { *held -= run->bytes; });
  boost::asio::post(net_, [self = shared_from_this(), counted = std::move(counted)] {
    self->router_.add(counted);
    self->serve();
  });
}

/// One notice at a time is on its way, and it arrives before any later run.
void LiveLane::drop(raft::Index last_index) {
  dropped_to_ = last_index.value;
  if (is_drop_posted_.exchange(true)) { return; }
  boost::asio::post(net_, [self = shared_from_this()] {
    // In this order: a run that is dropped in between gets a notice of its own.
    self->is_drop_posted_ = false;
    self->router_.skip_to(raft::Index{self->dropped_to_.load()});
    self->serve();
  });
}

void LiveLane::serve() {
  if (is_turn_posted_ || !router_.has_work()) { return; }
  const auto turn_ends = std::chrono::steady_clock::now() + kServeTime;
  do {
    for (int count = 0; count < kServedPerLook && router_.has_work(); ++count) { router_.serve_next(); }
  } while (router_.has_work() && std::chrono::steady_clock::now() < turn_ends);
  if (!router_.has_work()) { return; }
  is_turn_posted_ = true;
  boost::asio::post(net_, [self = shared_from_this()] {
    self->is_turn_posted_ = false;
    self->serve();
  });
}

}  // namespace weir::broker
