#include "broker/service/thread/tail.hpp"

#include <algorithm>
#include <bit>
#include <boost/asio/post.hpp>
#include <utility>

namespace weir::broker {

namespace {

/// How many readers are woken in one turn of the net thread, which takes about a millisecond.
constexpr std::size_t kWokenPerTurn = 1000;

}  // namespace

std::uint64_t shared_count(std::uint64_t most, std::uint64_t allowed) {
  return allowed < most ? std::bit_floor(allowed) : most;
}

Tail::Result Tail::share(std::expected<ReadBatch, ReadError> batch) {
  if (!batch) { return std::unexpected(batch.error()); }
  return std::make_shared<const ReadBatch>(*std::move(batch));
}

void Tail::read(const ReadState& from, ReadLimits limits, Done done) {
  std::erase_if(pending_, [](const auto& weak) { return weak.expired(); });
  for (const auto& weak : pending_) {
    const auto pending = weak.lock();
    if (!pending || pending->answered || pending->from != from || pending->limits != limits) { continue; }
    pending->answers.push_back(std::move(done));
    return;
  }
  auto pending = std::make_shared<Pending>(from, limits);
  pending->answers.push_back(std::move(done));
  pending_.push_back(pending);
  auto answer = [pending = std::move(pending), rounds = rounds_](std::expected<ReadBatch, ReadError> batch) {
    // The callbacks may call read() at once, which must not join this finished read.
    pending->answered = true;
    rounds->in_turns([pending, result = share(std::move(batch)), next = std::size_t{0}]() mutable {
      pending->answers[next++](result);
      return next == pending->answers.size();
    });
  };
  gateway_.read(selector_, from, limits, net_, std::move(answer));
}

Tail::Waiting Tail::wait(Position after, raft::Index read_at, Wake wake) {
  const std::uint64_t number = ++last_number_;
  waiting_.emplace(number, std::move(wake));
  if (!has_event_ && (!watch_ || after < watch_->after || read_at < watch_->read_at)) {
    if (watch_) {
      after = std::min(after, watch_->after);
      read_at = std::min(read_at, watch_->read_at);
    }
    auto on_event = [weak = weak_from_this()] {
      if (const auto self = weak.lock()) { self->woken(); }
    };
    watch_.emplace(after, read_at, gateway_.watch(selector_, after, net_, std::move(on_event), read_at));
  }
  return {shared_from_this(), number};
}

void Tail::woken() {
  watch_.reset();
  has_event_ = true;
  rounds_->ask(woken_at_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) { self->begin_round(); }
  });
}

/// Wakes all who wait. Those that find no new event wait again.
void Tail::begin_round() {
  has_event_ = false;
  woken_at_ = DeliveryRounds::Clock::now();
  rounds_->served(waiting_.size());
  wake_up_to(last_number_);
}

void Tail::wake_up_to(std::uint64_t last) {
  // A reader that is woken may end the wait of another, or wait again, with a number above `last`.
  for (std::size_t count = 0; !waiting_.empty() && waiting_.begin()->first <= last; ++count) {
    if (count == kWokenPerTurn) {
      boost::asio::post(net_, [weak = weak_from_this(), last] {
        if (const auto self = weak.lock()) { self->wake_up_to(last); }
      });
      return;
    }
    waiting_.extract(waiting_.begin()).mapped()();
  }
}

Tail::Waiting::~Waiting() {
  if (!tail_) { return; }
  tail_->waiting_.erase(number_);
  if (tail_->waiting_.empty()) { tail_->watch_.reset(); }
}

}  // namespace weir::broker
