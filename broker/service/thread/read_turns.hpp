// Makes the readers of old events on one net thread take turns. Few are served at a time, and between two turns the
// thread does everything else that is ready: health checks, publishes, events for readers that have caught up. This
// also bounds the log entries that are held for readers at one time. Runs on its net thread.
#pragma once

#include <array>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace weir::broker {

/// What a reader must wait for before its next read.
enum class ReadTurn : std::uint8_t {
  none = 0,    ///< nothing: it has caught up
  memory = 1,  ///< a turn; its last events were in memory
  disk = 2,    ///< a turn; its last events came from disk, which is slowed down while publishers are busy
  room = 3,    ///< a short pause, then a turn; its next event found no room
  start = 4,   ///< a turn among those that have just come, for which the core looks up where they begin
  first = 5,   ///< a turn among those that have not read yet, most of whom have missed only a few events
};

class ReadTurns : public std::enable_shared_from_this<ReadTurns> {
 public:
  explicit ReadTurns(const boost::asio::any_io_executor& net) : net_(net), pause_(net), overdue_check_(net) {}

  /// One turn, from the read until its events are encoded. Destroying it gives the next reader its turn.
  class Place {
   public:
    Place() = default;
    Place(std::shared_ptr<ReadTurns> turns, ReadTurn turn)
        : turns_(std::move(turns)), turn_(turn), round_(turns_->line_of(turn).round) {}
    Place(Place&& other) noexcept = default;
    Place& operator=(Place&& other) noexcept {
      std::swap(turns_, other.turns_);
      std::swap(turn_, other.turn_);
      std::swap(round_, other.round_);
      return *this;
    }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;
    ~Place() {
      if (turns_) { turns_->give_back(turn_, round_); }
    }

   private:
    std::shared_ptr<ReadTurns> turns_;
    ReadTurn turn_ = ReadTurn::none;
    std::uint64_t round_ = 0;
  };
  using Go = std::move_only_function<void(Place)>;

  /// Runs `go` once: immediately if the reader need not wait, else later. `go` must not keep its connection alive, as a
  /// stopping server drops it without running it. A reader asks once at a time, which bounds the queue.
  void ask(ReadTurn turn, Go go);
  /// The same for a coroutine.
  static boost::asio::awaitable<Place> take(std::shared_ptr<ReadTurns> turns, ReadTurn turn);

  /// A read may wait for a bucket for seconds. From now on, turns that take long are overdue: the queue moves on
  /// without them, so that those who read local events do not wait too.
  void expect_slow_reads() { has_slow_reads_ = true; }

  /// How much one turn may read. size() allows less than `most` while others wait.
  struct Size {
    std::uint64_t events;
    std::size_t bytes;
  };
  [[nodiscard]] Size size(Size most) const;
  [[nodiscard]] std::size_t waiting() const;

 private:
  /// Two, so that the core reads for one reader while this thread encodes what the other got.
  static constexpr std::size_t kAtOnce = 2;
  /// A new reader's turns are mostly the way to the core and the disk, and back. Those of several share each wake-up.
  static constexpr std::size_t kNewAtOnce = 8;

  /// The queue for one kind of read. Reads from memory do not wait for the disk, and new readers for neither.
  struct Line {
    std::size_t width;  ///< turns at one time
    std::deque<Go> waiting = {};
    std::size_t taken = 0;    ///< turns of this round
    std::size_t overdue = 0;  ///< turns of earlier rounds that have not ended
    std::uint64_t round = 0;
    bool is_stuck = false;  ///< no turn has ended since the last check
  };

  [[nodiscard]] Line& line_of(ReadTurn turn) {
    if (turn == ReadTurn::start) { return starting_; }
    return turn == ReadTurn::first ? first_ : lines_[turn == ReadTurn::disk ? 1 : 0];
  }
  /// Takes a turn if one is free and nobody is waiting for it.
  [[nodiscard]] std::optional<Place> take_at_once(ReadTurn turn);
  void give_back(ReadTurn turn, std::uint64_t round);
  /// Checks for overdue turns from time to time, as long as somebody waits.
  void watch_turns();
  /// Posts next(), so that everything that is ready runs first.
  void post_next();
  void next();

  boost::asio::any_io_executor net_;
  std::array<Line, 2> lines_{{{.width = kAtOnce}, {.width = kAtOnce}}};
  Line starting_{.width = kNewAtOnce};
  Line first_{.width = kNewAtOnce};
  std::deque<Go> without_room_;
  boost::asio::steady_timer pause_;
  boost::asio::steady_timer overdue_check_;
  bool posted_ = false;
  bool has_slow_reads_ = false;
  bool is_watching_ = false;
};

}  // namespace weir::broker
