// Counts what clients use together, in all and each of them, and decides who may have more. Can be used from any
// thread, and takes no lock. A PoolShare belongs to its connection's thread.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "broker/service/quota/fair_share.hpp"

namespace weir::broker {

/// Stands for a client where its use is counted. There are kClientPlaces of them, however many clients come. Two
/// clients may share a place, which is rare, and lasts until the next start.
enum class ClientPlace : std::uint16_t {};
inline constexpr std::size_t kClientPlaces = 4096;

/// Finds the places of clients. Differs with each start, so that nobody can choose to share the place of somebody else.
class ClientPlaces {
 public:
  ClientPlaces();
  /// `who`: a text or bytes that only this client has.
  [[nodiscard]] ClientPlace of(std::string_view who) const;

 private:
  std::uint64_t seed_;
};

/// Counts the clients that have asked for room in the last 4 to 8 seconds. Refused clients come back within that time.
class RecentClients {
 public:
  using Clock = std::chrono::steady_clock;

  /// Counts `client` too. Returns at least 1.
  std::size_t count(ClientPlace client, Clock::time_point now);

 private:
  void add_in(std::uint32_t period);
  [[nodiscard]] std::size_t count_in(std::uint32_t period) const;

  std::array<std::atomic<std::uint32_t>, kClientPlaces> asked_{};  ///< the period in which each client asked last
  /// For periods with an even and an odd number: the number in the upper half, how many clients asked in the lower.
  std::array<std::atomic<std::uint64_t>, 2> counts_{};
};

class FairPool {
 public:
  using Clock = RecentClients::Clock;

  /// `room`: for all clients together; it can be changed.
  explicit FairPool(std::size_t room) : room_(room) {}

  struct Ruling {
    Admission admission = Admission::granted;
    std::size_t own = 0;    ///< what the client holds besides this request; only if it was not granted at once
    std::size_t share = 0;  ///< what it may hold; the same
  };
  /// Whether half of the room is free, so that nobody is limited.
  [[nodiscard]] bool is_unlimited() const { return held() <= room() / 2; }
  /// Whether `client` may have more for a request that holds `by_request` already. While half of the room is free, this
  /// is one comparison.
  [[nodiscard]] Ruling admit(ClientPlace client, std::size_t by_request = 0) {
    if (is_unlimited()) { return {}; }
    return admit(client, by_request, Clock::now());
  }
  [[nodiscard]] Ruling admit(ClientPlace client, std::size_t by_request, Clock::time_point now);

  /// Returns false, and takes nothing, if less than `amount` is left.
  [[nodiscard]] bool take(ClientPlace client, std::size_t amount) {
    std::size_t held = held_.load(std::memory_order_relaxed);
    do {
      const std::size_t most = room();
      if (held > most || amount > most - held) { return false; }
    } while (!held_.compare_exchange_weak(held, held + amount, std::memory_order_relaxed));
    of_client(client).fetch_add(amount, std::memory_order_relaxed);
    return true;
  }
  /// Counts what is in use already, whether there is room or not.
  void add(ClientPlace client, std::size_t amount) {
    // Whoever adds nothing leaves the counters that all threads share alone.
    if (amount == 0) { return; }
    held_.fetch_add(amount, std::memory_order_relaxed);
    of_client(client).fetch_add(amount, std::memory_order_relaxed);
  }
  /// Requires that as much was taken or added for this client.
  void give_back(ClientPlace client, std::size_t amount) {
    if (amount == 0) { return; }
    held_.fetch_sub(amount, std::memory_order_relaxed);
    of_client(client).fetch_sub(amount, std::memory_order_relaxed);
  }

  /// Counts for `to` what was counted for `from`. The total, which all threads share, is not touched.
  void transfer(ClientPlace from, ClientPlace to, std::size_t amount) {
    if (amount == 0) { return; }
    of_client(from).fetch_sub(amount, std::memory_order_relaxed);
    of_client(to).fetch_add(amount, std::memory_order_relaxed);
  }

  void set_room(std::size_t room) { room_.store(room, std::memory_order_relaxed); }
  [[nodiscard]] std::size_t room() const { return room_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t held() const { return held_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t held_by(ClientPlace client) const {
    return clients_[static_cast<std::size_t>(client)].load(std::memory_order_relaxed);
  }

 private:
  [[nodiscard]] std::atomic<std::size_t>& of_client(ClientPlace client) {
    return clients_[static_cast<std::size_t>(client)];
  }

  std::atomic<std::size_t> room_;
  std::atomic<std::size_t> held_ = 0;
  std::array<std::atomic<std::size_t>, kClientPlaces> clients_{};  ///< what each holds
  RecentClients recent_;
};

/// What one connection holds of a pool.
class PoolShare {
 public:
  explicit PoolShare(FairPool& pool) : pool_(pool) {}
  ~PoolShare() { clear(); }
  PoolShare(PoolShare&& other) noexcept
      : pool_(other.pool_), client_(other.client_), held_(std::exchange(other.held_, 0)) {}
  PoolShare(const PoolShare&) = delete;
  PoolShare& operator=(const PoolShare&) = delete;

  /// Counts it all for this client from now on.
  void belongs_to(ClientPlace client) {
    if (client != client_) { pool_.transfer(std::exchange(client_, client), client, held_); }
  }
  [[nodiscard]] ClientPlace client() const { return client_; }

  /// Grows if that is granted.
  [[nodiscard]] FairPool::Ruling take(std::size_t amount) {
    FairPool::Ruling ruling = pool_.admit(client_, held_);
    if (ruling.admission == Admission::granted && !pool_.take(client_, amount)) { ruling.admission = Admission::full; }
    if (ruling.admission == Admission::granted) { held_ += amount; }
    return ruling;
  }
  void add(std::size_t amount) {
    held_ += amount;
    pool_.add(client_, amount);
  }
  /// Requires that as much was taken or added.
  void remove(std::size_t amount) {
    held_ -= amount;
    pool_.give_back(client_, amount);
  }
  void clear() { remove(held_); }
  [[nodiscard]] std::size_t held() const { return held_; }

 private:
  FairPool& pool_;
  ClientPlace client_{};
  std::size_t held_ = 0;
};

}  // namespace weir::broker
