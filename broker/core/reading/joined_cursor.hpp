// Two adjacent tiers as one.
// Runs on the core strand. Both cursors outlive it.
#pragma once

#include <cstddef>
#include <utility>

#include "broker/core/ports/direction.hpp"
#include "broker/core/reading/event_cursor.hpp"

namespace weir::broker {

class JoinedCursor final : public EventCursor {
 public:
  JoinedCursor(EventCursor& older, EventCursor& newer, Direction direction)
      : first_(direction == Direction::forward ? older : newer),
        second_(direction == Direction::forward ? newer : older) {}

  /// Always asks the first tier again: events move from the log into packs between two calls.
  [[nodiscard]] Stop fill(std::size_t& looks) override {
    const Stop stop = first_.fill(looks);
    is_in_second_ = stop == Stop::end;
    return is_in_second_ ? second_.fill(looks) : stop;
  }
  void fetch(std::size_t looks, Fetched done) override {
    (is_in_second_ ? second_ : first_).fetch(looks, std::move(done));
  }

 private:
  EventCursor& first_;
  EventCursor& second_;
  bool is_in_second_ = false;
};

}  // namespace weir::broker
