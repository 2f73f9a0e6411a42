// The readers of one net thread that follow the same topics. Readers at the same position share one read of the log,
// and all that have caught up share one wait. A thousand followers of a topic thus cost the core as much as one. If
// they are many, they are woken in rounds (DeliveryRounds). Runs on its net thread.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "broker/service/gateway.hpp"
#include "broker/service/thread/delivery_rounds.hpp"

namespace weir::broker {

/// How many events a reader asks for that may get `allowed` of them, and no more than `most` at a time. Readers with
/// nearly the same credit ask for the same, as only then do they share a read.
[[nodiscard]] std::uint64_t shared_count(std::uint64_t most, std::uint64_t allowed);

class Tail : public std::enable_shared_from_this<Tail> {
 public:
  using Result = std::expected<std::shared_ptr<const ReadBatch>, ReadError>;
  using Done = std::move_only_function<void(const Result&)>;
  using Wake = std::move_only_function<void()>;
  [[nodiscard]] static Result share(std::expected<ReadBatch, ReadError> batch);

  Tail(Gateway& gateway, boost::asio::any_io_executor net, std::shared_ptr<const Selector> selector,
       std::shared_ptr<DeliveryRounds> rounds)
      : gateway_(gateway), net_(std::move(net)), selector_(std::move(selector)), rounds_(std::move(rounds)) {}

  /// `done` runs later. Joins a read that is in progress if it has the same start and limits. So this is not for
  /// readers that must see everything that was applied before the call.
  void read(const ReadState& from, ReadLimits limits, Done done);

  /// One reader's wait. Once it is destroyed, its `wake` no longer runs.
  class Waiting {
   public:
    Waiting(std::shared_ptr<Tail> tail, std::uint64_t number) : tail_(std::move(tail)), number_(number) {}
    Waiting(Waiting&& other) noexcept = default;
    Waiting& operator=(Waiting&&) = delete;
    Waiting(const Waiting&) = delete;
    Waiting& operator=(const Waiting&) = delete;
    ~Waiting();

   private:
    std::shared_ptr<Tail> tail_;
    std::uint64_t number_;
  };
  /// `wake` runs once, later, when a matching event after `after` exists, and the reader's round has come. Wake-ups may
  /// be spurious: read again. A removal after the entry `read_at` counts as an event (Node::wait).
  [[nodiscard]] Waiting wait(Position after, raft::Index read_at, Wake wake);

 private:
  /// A read in progress. Its callback in the core owns it, so a core that stops destroys it and those who wait for it.
  struct Pending {
    ReadState from;
    ReadLimits limits;
    std::vector<Done> answers;
    bool answered = false;
  };
  /// The wake-up that was requested from the core.
  struct Watch {
    Position after;
    raft::Index read_at;
    Gateway::Watch handle;
  };

  /// There is an event.
  void woken();
  void begin_round();
  /// Wakes those that have waited since before `last`, a part of them in each turn.
  void wake_up_to(std::uint64_t last);

  Gateway& gateway_;
  boost::asio::any_io_executor net_;
  std::shared_ptr<const Selector> selector_;
  std::shared_ptr<DeliveryRounds> rounds_;
  std::vector<std::weak_ptr<Pending>> pending_;
  std::map<std::uint64_t, Wake> waiting_;  ///< in order of arrival
  std::optional<Watch> watch_;
  bool has_event_ = false;  ///< and all who wait are woken in the next round
  DeliveryRounds::Clock::time_point woken_at_;
  std::uint64_t last_number_ = 0;
};

}  // namespace weir::broker
