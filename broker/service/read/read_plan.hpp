// What a reader asks for, in whatever protocol. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "broker/core/reading/event_filter.hpp"
#include "broker/service/access/authorize.hpp"
#include "values/input_error.hpp"

namespace weir::broker {

/// A pull returns one page of existing events. A long poll waits for the first event. A stream continues with new
/// events. A replay returns all events that exist when it is requested, however many.
enum class Mode : std::uint8_t { pull = 1, long_poll = 2, stream = 3, replay = 4 };
/// `linear` includes every write that was acknowledged before the read began. `stale` is what this node has, without
/// any barrier.
enum class Consistency : std::uint8_t { linear = 1, stale = 2 };
/// What a page of a topic that does not exist is.
enum class Missing : std::uint8_t { error = 1, empty = 2 };

/// The end of a bounded read. All forms are inclusive.
struct UntilTime {
  std::uint64_t time_ms = 0;
};
struct UntilCursor {
  std::string epoch;
  Position position;
};
/// The event that closes the topic.
struct UntilLast {};
using Until = std::variant<std::monostate, Offset, UntilCursor, UntilTime, UntilLast>;

/// What a reader wants, wherever it has begun. A subscription keeps only this.
struct ReadScope {
  std::shared_ptr<const Selector> selector;
  Until until;
  /// How many events to return in total, or kNoLimit.
  std::uint64_t limit = 0;
  std::size_t bytes_max = 0;
  std::shared_ptr<const EventFilter> filter;  ///< null for all events of the topics
  std::uint32_t wait_ms = 0;
  Mode mode = Mode::pull;
  Missing missing = Missing::error;
  /// Backward, it is a pull that begins at `until`, or without one at the end of the log.
  Direction direction = Direction::forward;
  bool implies_until_last = false;        ///< for a single topic, besides any other `until`
  Removals removals = Removals::ignored;  ///< only a stream follows them

  [[nodiscard]] bool is_backward() const { return direction == Direction::backward; }
  /// Whether `until` is an offset, a cursor or a time.
  [[nodiscard]] bool has_until() const {
    return !std::holds_alternative<std::monostate>(until) && !std::holds_alternative<UntilLast>(until);
  }
  [[nodiscard]] bool ends_with_topic() const { return implies_until_last || std::holds_alternative<UntilLast>(until); }
  [[nodiscard]] bool wants(const ReadEvent& event) const { return !filter || filter->matches(event); }
  [[nodiscard]] std::optional<std::string_view> single_topic() const { return selector->single_topic(); }
};

struct ReadPlan : ReadScope {
  From from;
  std::optional<Position> min_position;
  std::uint32_t timeout_ms = 0;  ///< for the barrier
  Consistency consistency = Consistency::linear;
};

/// Tells whether the client has left. Only a long search for the start of a read calls it. It may be empty.
using HasLeft = std::function<bool()>;

inline constexpr std::uint64_t kNoLimit = std::numeric_limits<std::uint64_t>::max();
/// How many patterns one reader can name.
inline constexpr std::size_t kPatternsMax = 64;
/// The most terms of a filter. Each takes a row in the router, and a reader tests each header on all that it passes.
inline constexpr std::size_t kFilterKeysMax = 64;
inline constexpr std::size_t kFilterHeadersMax = 16;
inline constexpr std::size_t kFilterSourcesMax = 64;
/// The most events for `key=K&from=-N`. The search holds the position of each.
inline constexpr std::uint64_t kLastOfKeyMax = 100'000;

[[nodiscard]] std::expected<std::shared_ptr<const Selector>, values::InputError> parse_selector(
    const std::vector<std::string_view>& patterns);

/// Rejects offsets that must be times since 1970, as they lie far beyond the topic's next offset, `next`: the reader
/// would wait for ever.
[[nodiscard]] std::expected<void, std::string> check_offsets(const ReadPlan& plan, Offset next);

/// A reader needs `sub:` for each pattern, and `group:` to begin where a group is.
[[nodiscard]] Decision authorize(const Caller& caller, const ReadPlan& plan);
/// For a read that has begun.
[[nodiscard]] Decision authorize(const Caller& caller, const ReadScope& scope);

}  // namespace weir::broker
