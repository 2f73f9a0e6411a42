// One reader of the log: where it stands, what it reads next, how it waits. All protocols read through this and
// differ only in how they write. Holds a cursor and no events. Runs on its net thread, one read at a time.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "broker/service/failure.hpp"
#include "broker/service/gateway.hpp"
#include "broker/service/read/delivery.hpp"
#include "broker/service/session/client_session.hpp"
#include "broker/service/thread/net_thread.hpp"

namespace weir::broker {

/// A stream whose read fails as bucket_unavailable keeps its place, and reads again after this pause.
inline constexpr std::chrono::seconds kBucketPause{1};

/// What a reader must wait for before its first read.
[[nodiscard]] ReadTurn first_turn(const ReadStart& start);

/// A read whose start is known.
struct OpenedRead {
  std::shared_ptr<NetThread> thread;
  ReadPlan plan;
  ReadStart start;
  std::string epoch;
  std::unique_ptr<PoolShare> memory = nullptr;  ///< what a stream holds of ServiceState::subscriptions
};

/// The way in for every read: authorizes the plan, establishes its consistency, and finds the start. Fails as
/// epoch_changed for a cursor that does not hold here (check_cursor), and transiently if this node cannot tell yet.
boost::asio::awaitable<std::expected<OpenedRead, Failure>> open_read(std::shared_ptr<ClientSession> session,
                                                                     ReadPlan plan, HasLeft has_left);

/// For reads that do not count back from an `until`.
boost::asio::awaitable<std::expected<OpenedRead, Failure>> open_read(std::shared_ptr<ClientSession> session,
                                                                     ReadPlan plan);

/// Tells how much may be queued for the client. Called when events have arrived.
using FindRoom = std::function<Room(const ReadBatch&)>;

/// Must be owned by a shared_ptr.
class Subscription : public std::enable_shared_from_this<Subscription> {
 public:
  /// Runs later, on the net thread.
  using StepDone = std::move_only_function<void(std::expected<Step, Failure>)>;

  explicit Subscription(OpenedRead opened);

  /// What the caller must wait for before the next read (NetThread::turns).
  [[nodiscard]] ReadTurn turn() const { return turn_; }
  /// Reads the next events: at most `size`, and no more than there is room for when they arrive. If the step is empty
  /// but not caught up, read again in the next turn. It sees everything that was applied before the call.
  void read(ReadTurns::Size size, BatchEnd end, FindRoom room, StepDone done) {
    read_with_credit(size, end, kNoLimit, std::move(room), std::move(done));
  }
  /// The same, but the step has at most `credit` events, which may be 0.
  void read_with_credit(ReadTurns::Size size, BatchEnd end, std::uint64_t credit, FindRoom room, StepDone done);
  /// For a reader that does not read yet: looks up the offset at which it stands, so that describe() can tell. Requires
  /// that forget_start() was not called.
  void locate();
  /// For a reader that has caught up and is not live: runs `wake` once, later, when there may be more events.
  [[nodiscard]] Gateway::Watch watch(std::move_only_function<void()> wake);

  // --- live delivery. While `member` is live, events are pushed to it and nothing is read.
  /// Call right after a step that has caught up, if Delivery::may_be_pushed(). False: read again first.
  [[nodiscard]] bool join(LiveRouter::Member& member);
  /// Takes as much of what was pushed as there is room for. Unless the reader then stands at
  /// `offered.to`, it must leave.
  [[nodiscard]] Step take(const Pushed& offered, Room room);
  /// Moves the cursor as far as the thread has come without an event for this reader.
  void keep_up(const LiveRouter::Member& member);
  /// The reader goes on by cursor.
  void leave(LiveRouter::Member& member);
  [[nodiscard]] bool take_renewal() { return delivery_.take_renewal(); }

  /// `is_waiting`: it has caught up, and is told of new events.
  [[nodiscard]] SubscriptionInfo describe(bool is_waiting) const;
  [[nodiscard]] const Delivery& delivery() const { return delivery_; }
  /// Both require that forget_start() was not called.
  [[nodiscard]] const ReadStart& start() const { return opening_->start; }
  /// For a cursor that may reach the reader before a gap does.
  [[nodiscard]] const CursorContext& context_at_start() const { return opening_->context; }
  /// Frees what only the head of a response needs.
  void forget_start() { opening_.reset(); }
  [[nodiscard]] const std::string& epoch() const { return epoch_; }
  [[nodiscard]] Position applied() const { return applied_; }
  /// Empty if no cursor can express what is still wanted (Delivery::position).
  [[nodiscard]] std::string cursor() const { return cursor(delivery_.context()); }
  [[nodiscard]] std::string cursor(const CursorContext& context) const;

 private:
  struct Opening {
    ReadStart start;
    CursorContext context;
  };

  [[nodiscard]] Step take(std::shared_ptr<const ReadBatch> batch, Room room, std::uint64_t credit);
  void count(const Step& step, ReadTurn next);

  std::shared_ptr<NetThread> thread_;
  PoolShare memory_;
  ReadTurn turn_;
  Delivery delivery_;
  std::unique_ptr<const Opening> opening_;
  std::string epoch_;
  Position applied_;
  raft::Index read_at_;  ///< of the last batch
  Offset located_;       ///< see locate()
};

}  // namespace weir::broker
