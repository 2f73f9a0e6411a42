#include "broker/service/thread/read_turns.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>

#include "broker/runtime/signal.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

constexpr std::array kLineKinds{ReadTurn::start, ReadTurn::first, ReadTurn::memory, ReadTurn::disk};
/// The size of a turn while others wait: about a tenth of a millisecond.
constexpr ReadTurns::Size kSmall{.events = 256, .bytes = std::size_t{64} << 10U};
/// How soon a reader that waits for room checks again. Room can become free on any thread.
constexpr auto kRoomPause = std::chrono::milliseconds(20);
/// A turn is overdue after one to two times this. Local reads take far less.
constexpr auto kOverdueCheck = std::chrono::milliseconds(25);
/// In each queue. This bounds what is read at one time when the bucket responds again.
constexpr std::size_t kOverdueMax = 32;

}  // namespace

std::optional<ReadTurns::Place> ReadTurns::take_at_once(ReadTurn turn) {
  if (turn == ReadTurn::none) { return Place{}; }
  Line& line = line_of(turn);
  if (turn == ReadTurn::room || !line.waiting.empty() || line.taken == line.width) { return std::nullopt; }
  ++line.taken;
  return Place(shared_from_this(), turn);
}

void ReadTurns::ask(ReadTurn turn, Go go) {
  if (auto place = take_at_once(turn)) {
    go(*std::move(place));
    return;
  }
  if (turn != ReadTurn::room) {
    line_of(turn).waiting.push_back(std::move(go));
    post_next();
    watch_turns();
    return;
  }
  without_room_.push_back(std::move(go));
  if (without_room_.size() > 1) { return; }
  pause_.expires_after(kRoomPause);
  pause_.async_wait([weak = weak_from_this()](boost::system::error_code) {
    const auto self = weak.lock();
    if (!self) { return; }
    std::ranges::move(std::exchange(self->without_room_, {}),
                      std::back_inserter(self->line_of(ReadTurn::room).waiting));
    self->next();
    self->watch_turns();
  });
}

asio::awaitable<ReadTurns::Place> ReadTurns::take(std::shared_ptr<ReadTurns> turns, ReadTurn turn) {
  struct Wait {
    explicit Wait(const asio::any_io_executor& net) : come(net) {}
    Signal come;
    Place place;
  };
  if (auto place = turns->take_at_once(turn)) { co_return *std::move(place); }
  const auto wait = std::make_shared<Wait>(turns->net_);
  turns->ask(turn, [weak = std::weak_ptr(wait)](Place place) {
    const auto waiting = weak.lock();
    if (!waiting) { return; }
    waiting->place = std::move(place);
    waiting->come.notify();
  });
  co_await wait->come.wait();
  co_return std::move(wait->place);
}

ReadTurns::Size ReadTurns::size(Size most) const {
  if (waiting() == 0 && first_.taken <= kAtOnce) { return most; }
  return {.events = std::min(most.events, kSmall.events), .bytes = std::min(most.bytes, kSmall.bytes)};
}

std::size_t ReadTurns::waiting() const {
  return first_.waiting.size() + lines_[0].waiting.size() + lines_[1].waiting.size() + without_room_.size();
}

void ReadTurns::give_back(ReadTurn turn, std::uint64_t round) {
  Line& line = line_of(turn);
  --(round == line.round ? line.taken : line.overdue);
  line.is_stuck = false;
  post_next();
}

void ReadTurns::watch_turns() {
  const bool has_waiting = waiting() > 0 || !starting_.waiting.empty();
  if (!has_slow_reads_ || !has_waiting || std::exchange(is_watching_, true)) { return; }
  overdue_check_.expires_after(kOverdueCheck);
  overdue_check_.async_wait([weak = weak_from_this()](boost::system::error_code) {
    const auto self = weak.lock();
    if (!self) { return; }
    for (const ReadTurn turn : kLineKinds) {
      Line& line = self->line_of(turn);
      if (line.is_stuck && line.overdue + line.taken <= kOverdueMax) {
        line.overdue += std::exchange(line.taken, 0);
        ++line.round;
      }
      line.is_stuck = line.taken == line.width;
    }
    self->is_watching_ = false;
    self->next();
    self->watch_turns();
  });
}

void ReadTurns::post_next() {
  const auto can_go_on = [this](ReadTurn turn) {
    const Line& line = line_of(turn);
    return line.taken < line.width && !line.waiting.empty();
  };
  if (posted_ || std::ranges::none_of(kLineKinds, can_go_on)) { return; }
  posted_ = true;
  asio::post(net_, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) { return; }
    self->posted_ = false;
    self->next();
  });
}

void ReadTurns::next() {
  for (const ReadTurn turn : kLineKinds) {
    Line& line = line_of(turn);
    while (line.taken < line.width && !line.waiting.empty()) {
      Go go = std::move(line.waiting.front());
      line.waiting.pop_front();
      ++line.taken;
      go(Place(shared_from_this(), turn));
    }
  }
}

}  // namespace weir::broker
