#include "broker/service/gateway.hpp"

#include <boost/asio/post.hpp>
#include <utility>

#include "broker/core/features/kafka/kafka.hpp"

namespace weir::broker {
namespace asio = boost::asio;

Gateway::Gateway(asio::any_io_executor core, Node& node, const TurnTimes* turns, AfterTurn after_turn)
    : core_(std::move(core)),
      node_(node),
      stamps_(node.feature<Kafka>().stamps()),
      consensus_(core_, node),
      turns_(turns),
      after_turn_(after_turn ? std::move(after_turn) : in_next_turn(core_)) {}

std::shared_ptr<PublishLane> Gateway::lane(asio::any_io_executor net, asio::any_io_executor workers) {
  return std::make_shared<PublishLane>(std::move(net), std::move(workers), core_, node_, consensus_, after_turn_,
                                       wants_frames_);
}

void Gateway::read(std::shared_ptr<const Selector> selector, ReadState from, ReadLimits limits,
                   asio::any_io_executor reader,
                   std::move_only_function<void(std::expected<ReadBatch, ReadError>)> done) {
  auto reply = reply_on(std::move(reader), std::move(done));
  asio::post(core_, [&node = node_, selector = std::move(selector), from, limits, reply = std::move(reply)]() mutable {
    node.read(*selector, from, limits, std::move(reply));
  });
}

struct Gateway::Watch::State {
  asio::any_io_executor core;
  std::weak_ptr<const bool> core_runs;
  Node& node;
  std::move_only_function<void()> woken;  ///< the reader's callback; empty once it has run or is no longer wanted
  std::optional<WaiterId> waiter;         ///< used on the core strand
};

Gateway::Watch::~Watch() {
  if (!state_ || !std::exchange(state_->woken, nullptr) || state_->core_runs.expired()) { return; }
  asio::post(state_->core, [state = state_] {
    if (state->waiter) { state->node.cancel(*std::exchange(state->waiter, std::nullopt)); }
  });
}

Gateway::Watch Gateway::watch(std::shared_ptr<const Selector> selector, Position after, asio::any_io_executor reader,
                              std::move_only_function<void()> woken, std::optional<raft::Index> read_at) {
  auto state = std::make_shared<Watch::State>(core_, core_runs_, node_, std::move(woken), std::nullopt);
  asio::post(core_, [state, selector = std::move(selector), after, read_at, reader = std::move(reader)] {
    auto wake = [state, reader] {
      state->waiter.reset();
      asio::post(reader, [state] {
        if (auto wanted = std::exchange(state->woken, nullptr)) { wanted(); }
      });
    };
    state->waiter = state->node.wait(*selector, after, std::move(wake), read_at);
  });
  return Watch(std::move(state));
}

asio::awaitable<Counters> Gateway::counters() {
  return hop<Counters>(core_, [&node = node_, turns = turns_, began = began_] {
    Counters counters = node.counters();
    const auto up = std::chrono::steady_clock::now() - began;
    counters.uptime_ms = static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(up).count());
    counters.longest_turn_us = turns != nullptr ? turns->longest_us() : 0;
    return counters;
  });
}

}  // namespace weir::broker
