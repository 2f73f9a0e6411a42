// The core node as sessions on other threads see it. Each call runs on the core strand, and its result comes back on
// the caller's executor.
// Thread-safe. Outlives all sessions; the node outlives it.
#pragma once

#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <ranges>
#include <type_traits>
#include <utility>

#include "broker/core/features/kafka/stamp_clock.hpp"
#include "broker/core/node.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/runtime/turn_end.hpp"
#include "broker/runtime/turn_times.hpp"
#include "broker/service/write/publish_lane.hpp"
#include "broker/watch/view.hpp"

namespace weir::broker {

class Gateway {
 public:
  /// `turns` measures the core strand. It may be null, and outlives this object. Answers to publishes leave with
  /// `after_turn`; if it is empty, in the next turn.
  Gateway(boost::asio::any_io_executor core, Node& node, const TurnTimes* turns = nullptr, AfterTurn after_turn = {});

  /// The lane for the writes of one net thread. There is no other way to Node::write.
  [[nodiscard]] std::shared_ptr<PublishLane> lane(boost::asio::any_io_executor net,
                                                  boost::asio::any_io_executor workers);
  /// All lanes follow Backpressure::wants_frames from now on.
  void set_backpressure(const Backpressure& backpressure) { wants_frames_ = backpressure.wants_frames; }
  /// Where the lanes of live subscribers hand over: behind the responses of the same turn.
  [[nodiscard]] const AfterTurn& after_turn() const { return after_turn_; }

  /// Calls a method of the node or of a feature: `co_await gateway.call(&Kafka::group, name, Lags::omitted)`. The
  /// result is what the method returns or, if its last parameter is a callback, what that gets. Leave the callback out.
  template <class Method, class Owner, class... Arguments>
  [[nodiscard]] auto call(Method Owner::* method, Arguments... arguments) {
    auto bound = bind(method, std::move(arguments)...);
    if constexpr (std::is_invocable_v<decltype(method), Owner&, Arguments...>) {
      return hop<std::invoke_result_t<decltype(method), Owner&, Arguments...>>(core_, std::move(bound));
    } else {
      return hop_and_wait<typename ResultOf<Method>::type>(core_, std::move(bound));
    }
  }
  /// The same without waiting. It takes effect before any later call. A callback runs on the core strand, unless it is
  /// wrapped in reply_on().
  template <class Method, class Owner, class... Arguments>
  void post(Method Owner::* method, Arguments... arguments) {
    boost::asio::post(core_, bind(method, std::move(arguments)...));
  }

  /// Node::read without a copy of the selector. `done` runs on `reader`.
  void read(std::shared_ptr<const Selector> selector, ReadState from, ReadLimits limits,
            boost::asio::any_io_executor reader,
            std::move_only_function<void(std::expected<ReadBatch, ReadError>)> done);
  /// A wait for events. Destroying it ends the wait, and leaves nothing behind on the node.
  class Watch {
   public:
    Watch(Watch&& other) noexcept = default;
    Watch& operator=(Watch&&) = delete;
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;
    ~Watch();

   private:
    friend class Gateway;
    struct State;
    explicit Watch(std::shared_ptr<State> state) : state_(std::move(state)) {}
    std::shared_ptr<State> state_;
  };
  /// Runs `woken` on `reader`, once, when a matching event exists after `after`. The watch must be used and destroyed
  /// there too. `read_at`: as for Node::wait.
  [[nodiscard]] Watch watch(std::shared_ptr<const Selector> selector, Position after,
                            boost::asio::any_io_executor reader, std::move_only_function<void()> woken,
                            std::optional<raft::Index> read_at = std::nullopt);
  /// Node::counters, and those that the shell measures.
  boost::asio::awaitable<Counters> counters();
  /// Both take no turn of the core strand.
  [[nodiscard]] bool is_stale() const { return node_.is_stale(); }
  [[nodiscard]] StampClock::Reading stamps() const { return stamps_.read(); }
  /// For those who watch the consensus.
  [[nodiscard]] watch::View& consensus() { return consensus_; }

 private:
  template <class Owner>
  [[nodiscard]] Owner& find() const {
    if constexpr (std::is_same_v<Owner, Node>) {
      return node_;
    } else {
      return node_.feature<Owner>();
    }
  }

  /// The call as a function object, which may be given one more argument.
  template <class Method, class Owner, class... Arguments>
  [[nodiscard]] auto bind(Method Owner::* method, Arguments... arguments) const {
    static_assert(!(std::ranges::borrowed_range<Arguments> || ...), "the call may outlive its caller: pass no view");
    return [owner = &find<Owner>(), method, ... arguments = std::move(arguments)](auto... done) mutable {
      return (owner->*method)(std::move(arguments)..., std::move(done)...);
    };
  }

  boost::asio::any_io_executor core_;
  /// Lets a Watch that is destroyed late see that the core has stopped.
  std::shared_ptr<const bool> core_runs_ = std::make_shared<const bool>(true);
  Node& node_;
  const StampClock& stamps_;
  watch::View consensus_;
  const TurnTimes* turns_;
  AfterTurn after_turn_;
  std::atomic<bool> wants_frames_ = false;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace weir::broker
