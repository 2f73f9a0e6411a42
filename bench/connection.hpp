// The connection of one publisher or reader, through all the sockets that it takes: when it is opened again, and when
// it is given up. One thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "bench/link.hpp"
#include "bench/protocol.hpp"

namespace weir::bench {

class Connection {
 public:
  using Time = std::chrono::steady_clock::time_point;
  enum class State : std::uint8_t {
    down = 1,
    opening,
    open,
    leaving,  ///< it sends nothing more, and waits for the responses to what it has sent
  };

  /// For connecting and handshakes; a healthy cluster needs milliseconds.
  static constexpr std::chrono::seconds kOpenTime{10};
  /// Several elections.
  static constexpr std::chrono::seconds kOutageMax{30};

  [[nodiscard]] bool is(State state) const { return state_ == state; }
  [[nodiscard]] bool was_open() const { return openings_ > 0; }
  [[nodiscard]] std::uint64_t reopened() const { return was_open() ? openings_ - 1 : 0; }
  /// Why it was last down.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }
  /// Requires an earlier dial().
  [[nodiscard]] Link& link() const { return *link_; }

  /// One that has served is replaced at once: proxies end theirs after so many requests.
  [[nodiscard]] bool may_dial(Time now) const {
    return is(State::down) && (has_served_ || now >= dialed_at_ + kDialEvery);
  }
  /// Whether it has been opening, or leaving in silence, for too long.
  [[nodiscard]] bool is_overdue(Time now) const {
    return (is(State::opening) && now >= dialed_at_ + kOpenTime) ||
           (is(State::leaving) && now >= heard_at_ + kLeaveSilence);
  }
  [[nodiscard]] bool is_lost(Time now) const { return is(State::down) && now >= down_since_ + kOutageMax; }

  void dial(std::shared_ptr<Link> link, Time now) {
    link_ = std::move(link);
    state_ = State::opening;
    dialed_at_ = heard_at_ = now;
    has_served_ = false;
  }
  void opened() {
    state_ = State::open;
    ++openings_;
  }
  /// It has brought an acknowledgement or an event.
  void served(Time now) {
    heard_at_ = now;
    has_served_ = true;
  }
  void leave() { state_ = State::leaving; }
  void end(std::string why, Time now) {
    link_->close();
    if (!is(State::opening) || !was_open()) { down_since_ = now; }
    state_ = State::down;
    trouble_ = std::move(why);
  }

 private:
  /// Short beside an election, so that it adds little to the pause.
  static constexpr std::chrono::milliseconds kDialEvery{50};
  /// Longer than a slow fsync.
  static constexpr std::chrono::seconds kLeaveSilence{2};

  std::shared_ptr<Link> link_;
  State state_ = State::down;
  std::uint64_t openings_ = 0;
  bool has_served_ = false;
  Time dialed_at_;
  Time heard_at_;
  Time down_since_;
  std::string trouble_;
};

/// A request without an answer. Its index in Publisher::requests is its rid.
struct Request {
  std::uint64_t sent_ns = 0;  ///< or when it was due
  std::uint64_t events = 0;   ///< 0: this slot is free
};

struct Publisher : Connection {
  std::unique_ptr<PublishProtocol> protocol;
  std::vector<Request> requests;
  std::vector<std::uint64_t> free;

  [[nodiscard]] bool has_room() const { return !free.empty() && is(State::open); }
  [[nodiscard]] bool has_left() const { return is(State::leaving) && free.size() == requests.size(); }

  /// For a new socket, with `wanted` free slots if the protocol allows so many.
  void reset(std::unique_ptr<PublishProtocol> fresh, std::size_t wanted) {
    protocol = std::move(fresh);
    requests.assign(std::clamp<std::size_t>(wanted, 1, protocol->outstanding_max()), Request{});
    free.clear();
    for (std::uint64_t rid = requests.size(); rid > 0; --rid) { free.push_back(rid - 1); }
  }
  /// Requires room. Returns the request's rid.
  std::uint64_t add(Request request) {
    const std::uint64_t rid = free.back();
    free.pop_back();
    requests[rid] = request;
    return rid;
  }
  /// Frees the slot and returns its request; one without events if there is none with this rid.
  Request remove(std::uint64_t rid) {
    if (rid >= requests.size() || requests[rid].events == 0) { return {}; }
    free.push_back(rid);
    return std::exchange(requests[rid], Request{});
  }
  /// Frees all slots, and returns how many events they had.
  std::uint64_t abandon() {
    std::uint64_t events = 0;
    for (std::uint64_t rid = 0; rid < requests.size(); ++rid) { events += remove(rid).events; }
    return events;
  }
};

struct Reader : Connection {
  std::unique_ptr<ReadProtocol> protocol;
  std::string from;  ///< where the next socket begins
  bool caught_up = false;
  std::uint64_t events = 0;
};

}  // namespace weir::bench
