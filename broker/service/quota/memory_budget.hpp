// Bounds the memory that is queued for clients and from them: one budget for all connections, each with its own shares.
// Without room, requests are refused, and events stay in the log, which is the buffer. The budget also counts what else
// clients take from each other: places in the queue for the log, and connections.
// The budget can be used from any thread, and outlives its shares. A share belongs to its connection's thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>

#include "broker/service/quota/fair_pool.hpp"

namespace weir::broker {

/// How much may be queued for a client at the moment.
struct Room {
  std::size_t bytes = std::numeric_limits<std::size_t>::max();
  /// The first event may be this large, even if that is more than `bytes`; otherwise it would never be sent.
  std::size_t first = std::numeric_limits<std::size_t>::max();
};

/// The least that a write counts for while it waits for the log, which takes a limited number of them, too.
inline constexpr std::size_t kWriteBytesMin = 1024;

class MemoryBudget {
 public:
  /// `bytes_max`: the size of the budget; fit_into() can reduce it.
  explicit MemoryBudget(std::size_t bytes_max)
      : set_max_(bytes_max), memory_(bytes_max), writes_(room_for_writes(bytes_max)) {}

  /// Returns false, and takes nothing, if fewer than `bytes` are left.
  [[nodiscard]] bool take(std::size_t bytes) { return memory_.take({}, bytes); }
  /// Requires that as much was taken.
  void give_back(std::size_t bytes) { memory_.give_back({}, bytes); }

  /// How much more may be queued for a client that has `queued` bytes waiting and may have `queued_max` in all. The
  /// share shrinks faster than the free memory, so that any number of clients that do not read leave something to those
  /// that do. A quarter of the budget is always reserved for requests.
  [[nodiscard]] Room room(std::size_t queued, std::size_t queued_max, ClientPlace client = {}) {
    constexpr std::size_t kShare = 8;
    const std::size_t most = bytes_max() / 4 * 3;
    const std::size_t free = most - std::min(most, held());
    const double left = most == 0 ? 0 : static_cast<double>(free) / static_cast<double>(most);
    const std::size_t even_share = free / kShare;
    const auto share = static_cast<std::size_t>(static_cast<double>(even_share) * left);
    // Whoever has too much on other connections gets one event at a time.
    const bool may_have_more = memory_.admit(client, queued).admission == Admission::granted;
    const std::size_t allowed = may_have_more ? std::min(share, queued_max) : 0;
    const std::size_t first = free >= most / 2 ? std::numeric_limits<std::size_t>::max() : free;
    return {.bytes = allowed - std::min(allowed, queued), .first = queued == 0 && most > 0 ? first : 0};
  }

  /// Limits the budget to `bytes`, which the rest of the process leaves. Never raises it above its initial size.
  void fit_into(std::size_t bytes) { memory_.set_room(std::min(bytes, set_max_)); }
  [[nodiscard]] std::size_t bytes_max() const { return memory_.room(); }
  [[nodiscard]] std::size_t held() const { return memory_.held(); }

  [[nodiscard]] const ClientPlaces& places() const { return places_; }
  [[nodiscard]] FairPool& memory() { return memory_; }
  /// Writes that wait for the log, each with its size or kWriteBytesMin.
  [[nodiscard]] FairPool& writes() { return writes_; }
  /// Open connections by their addresses. seat_of() limits them.
  [[nodiscard]] FairPool& connections() { return connections_; }
  /// Those of them that have sent a token, by their principals. grants_connection() limits them.
  [[nodiscard]] FairPool& authenticated() { return authenticated_; }

 private:
  /// By default, the queue for the log (limits.pending_bytes) is a quarter of this budget, up to 64 MiB. An eighth of
  /// it is left to writes that are not counted here, such as those that other nodes hand over.
  [[nodiscard]] static constexpr std::size_t room_for_writes(std::size_t bytes_max) {
    constexpr std::size_t kQueueBytesMax = std::size_t{64} << 20U;
    return std::min(bytes_max / 4, kQueueBytesMax) / 8 * 7;
  }

  const std::size_t set_max_;
  ClientPlaces places_;
  FairPool memory_;  ///< its room is at most set_max_
  FairPool writes_;
  FairPool connections_{0};
  FairPool authenticated_{0};
};

/// What one connection holds of the budget for the request that it is sending.
class BudgetShare {
 public:
  explicit BudgetShare(MemoryBudget& budget) : share_(budget.memory()) {}

  /// Grows the share to at least `bytes`. Returns false, and changes nothing, if there is no room for that.
  [[nodiscard]] bool hold(std::size_t bytes) {
    if (bytes <= share_.held()) { return true; }
    ruling_ = share_.take(bytes - share_.held());
    return ruling_.admission == Admission::granted;
  }
  /// Why hold() returned false.
  [[nodiscard]] const FairPool::Ruling& ruling() const { return ruling_; }
  void release() { share_.clear(); }
  void belongs_to(ClientPlace client) { share_.belongs_to(client); }

 private:
  PoolShare share_;
  FairPool::Ruling ruling_;
};

/// Counts what is queued for one client: answers and events, until its socket has taken them.
class QueueShare {
 public:
  QueueShare(MemoryBudget& budget, std::size_t bytes_max)
      : budget_(budget), share_(budget.memory()), bytes_max_(bytes_max) {}

  void add(std::size_t bytes) { share_.add(bytes); }
  /// Requires that as much was added.
  void remove(std::size_t bytes) { share_.remove(bytes); }
  void belongs_to(ClientPlace client) { share_.belongs_to(client); }
  [[nodiscard]] std::size_t bytes() const { return share_.held(); }
  [[nodiscard]] Room room() const { return budget_.room(bytes(), bytes_max_, share_.client()); }
  /// Like room(), for an answer that must be sent as a whole: the client's own maximum does not apply.
  [[nodiscard]] Room room_for_answer() const {
    return budget_.room(bytes(), std::numeric_limits<std::size_t>::max(), share_.client());
  }
  /// True if a finished answer of this size may be queued for its client.
  [[nodiscard]] bool admits(std::size_t bytes) const { return budget_.held() + bytes <= budget_.bytes_max(); }
  /// True if there is enough room to make another read of the log worthwhile.
  [[nodiscard]] bool wants_more() const {
    constexpr std::size_t kWorthwhile = 4096;
    return room().bytes >= std::max(bytes(), std::min(kWorthwhile, bytes_max_));
  }

 private:
  MemoryBudget& budget_;
  PoolShare share_;
  const std::size_t bytes_max_;
};

/// Counts a text as queued for as long as this object lives.
class QueuedText {
 public:
  QueuedText(QueueShare& share, std::size_t bytes) : share_(share), bytes_(bytes) { share_.add(bytes_); }
  ~QueuedText() { share_.remove(bytes_); }
  QueuedText(const QueuedText&) = delete;
  QueuedText& operator=(const QueuedText&) = delete;

  void grow_to(std::size_t bytes) {
    if (bytes <= bytes_) { return; }
    share_.add(bytes - bytes_);
    bytes_ = bytes;
  }

 private:
  QueueShare& share_;
  std::size_t bytes_;
};

}  // namespace weir::broker
