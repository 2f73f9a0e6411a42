// Searches that answer questions about the events of a selector's topics. They work in steps, because 100,000 topics
// may match, or only ten of 100 million rows. Each search alternates between the rows and the topics, so that it costs
// at most a few times as much as the shorter way. A step ends after a number of looks: at a name, or at a topic's part
// of a row.
// Runs on the core strand. The selector and the state machine outlive it; the latter may change between steps.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "broker/core/ports/reading.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

inline constexpr std::size_t kAllLooks = SIZE_MAX;

/// Visits the topics that match, one after the other. A topic that is created in the meantime may be visited or not.
class TopicWalk {
 public:
  /// Calls `found` with each topic. False: `looks` were used up before the end.
  template <class Found>
  bool go_on(const StateView& state, const Selector& selector, std::size_t& looks, Found found);

 private:
  static constexpr std::size_t kMismatchesBeforeSeeking = 4;

  std::size_t pattern_ = 0;
  std::optional<std::string> after_;  ///< the last name that was looked at for this pattern
};

/// Alternates between two ways to the same answer, and follows each for longer every time.
class TwoWays {
 public:
  /// `first` and `second` continue for at most the given number of looks, and count them down. True: one has reached
  /// its end.
  template <class First, class Second>
  bool go_on(std::size_t& looks, First first, Second second);

 private:
  static constexpr std::size_t kFirstLooks = 64;
  std::size_t stretch_ = kFirstLooks;
  std::size_t left_ = kFirstLooks;  ///< looks that are left for the way whose turn it is
  bool is_second_ = false;
};

/// Finds the rows with retained events that match, in order.
class RowSearch {
 public:
  RowSearch(const StateView& state, const Selector& selector) : state_(state), selector_(selector) {}

  enum class Found : std::uint8_t { row = 1, nothing = 2, not_yet = 3 };
  /// Looks for a matching row that reaches beyond `after`. If there is one, row() returns it. As for
  /// EventIndex::next_part, that may be the row that holds `after`, even if nothing in the rest of it matches. `after`
  /// must not go back from call to call.
  Found next(Position after, std::size_t& looks);
  /// Its topics are not filled in.
  [[nodiscard]] const EntryRow& row() const { return row_; }
  /// Up to here, nothing matches except for the rows that were returned.
  [[nodiscard]] Position passed() const { return passed_; }

 private:
  /// The nearest matching rows. They are collected topic by topic.
  struct Collecting {
    Position from;
    Position as_of;  ///< later rows may be missing
    TopicWalk walk;
    std::set<Position> nearest;  ///< the first position of each; at most kCollectedMax
    bool is_cut = false;
  };
  static constexpr std::size_t kCollectedMax = 1024;

  bool take(Position begin);
  Found next_of_named();
  bool walk_rows(std::size_t& looks);
  bool collect(std::size_t& looks);
  /// Returns how many of the topic's rows it looked at.
  std::size_t collect(TopicId topic, Collecting& collecting) const;

  const StateView& state_;
  const Selector& selector_;
  EntryRow row_;
  Position passed_;
  Position row_begun_;         ///< the row that the way along the rows is at
  std::size_t next_part_ = 0;  ///< the next part of that row
  std::optional<Position> found_;
  TwoWays ways_;
  std::optional<Collecting> collecting_;
  std::deque<Position> ahead_;  ///< matching rows after passed_, complete up to known_to_
  Position known_to_;
};

/// Finds the same rows from the newest to the oldest, as far as they are not packed.
class ReverseRowSearch {
 public:
  ReverseRowSearch(const StateView& state, const Selector& selector)
      : state_(state), selector_(selector), up_to_(state.last_position()) {}

  /// Looks for the latest matching row that begins at or before `up_to`, even if all that matches in it comes later.
  /// `up_to` must not rise from call to call.
  RowSearch::Found next(Position up_to, std::size_t& looks);
  /// Its topics are not filled in.
  [[nodiscard]] const EntryRow& row() const { return row_; }
  /// Where the search ends: the events up to here are packed or removed. It never falls.
  [[nodiscard]] Position floor() const;

 private:
  /// Bounds the memory of a search. With more topics, the heads are collected again from time to time.
  static constexpr std::size_t kHeadsMax = 1024;

  bool walk_rows(std::size_t& looks);
  bool collect_heads(std::size_t& looks);
  bool follow_heads(std::size_t& looks);
  void add_head(TopicId topic);

  const StateView& state_;
  const Selector& selector_;
  Position up_to_;                 ///< the rows that begin after it are done with
  std::optional<Position> found_;  ///< where the last row that was found begins
  EntryRow row_;
  TwoWays ways_;
  Position row_begun_;         ///< the row that the way along the rows is at
  std::size_t next_part_ = 0;  ///< the next part of that row
  TopicWalk walk_;
  /// The head of a topic is the first position of its latest row that is not done with.
  std::set<std::pair<Position, TopicId>> heads_;
  Position left_out_;  ///< the latest head for which there was no room
  bool has_all_heads_ = false;
};

/// The last events begin in the row behind `after`. Only its entry knows how its topics alternate.
struct LastStart {
  Position after;
  std::uint64_t of_row = 0;  ///< how many of them that row has; 0 if they are all that match there

  friend bool operator==(const LastStart&, const LastStart&) = default;
};

/// Finds the place where the last `count` matching events begin. It looks only behind the shelf as it is at first.
class LastSearch {
 public:
  LastSearch(const StateView& state, const Selector& selector, std::uint64_t count);
  /// nullopt = not known yet.
  std::optional<LastStart> go_on(std::size_t& looks);
  /// Once that is known: how many of the events are not in the log. They may be on the shelf.
  [[nodiscard]] std::uint64_t missing() const { return missing_; }
  /// If LastStart::of_row is set: behind that row, and not behind the next one that matches.
  [[nodiscard]] Position row_end() const { return row_end_; }

 private:
  /// A topic whose events are counted from its end, and the offset that this has reached.
  struct Counting {
    TopicId topic;
    Offset end;
  };
  /// With more rows than this, only the way along the rows continues, as it needs no memory.
  static constexpr std::size_t kRowsMax = std::size_t{1} << 16U;

  bool walk_rows(std::size_t& looks);
  bool walk_topics(std::size_t& looks);
  void count_back(std::size_t& looks);
  void count(Position row, std::uint64_t events);
  /// From this row on, `total` events match, and `in_row` of them in it.
  void begin_in(Position row, Position row_end, std::uint64_t in_row, std::uint64_t total);

  const StateView& state_;
  const Selector& selector_;
  std::uint64_t count_;
  std::uint64_t missing_ = 0;
  Position packed_;  ///< where the shelf ends
  Position as_of_;
  Position end_;               ///< the rows before this position are left
  std::size_t next_part_ = 0;  ///< the next part to look at in the latest of them
  std::uint64_t found_ = 0;    ///< in the rows from end_ on
  std::uint64_t in_row_ = 0;   ///< in the parts before next_part_
  Position row_end_;
  TopicWalk walk_;
  std::optional<Counting> counting_;
  std::map<Position, std::uint64_t> by_row_;  ///< the latest rows that have `count` events together
  std::uint64_t in_rows_ = 0;                 ///< the sum of by_row_
  TwoWays ways_;
  std::optional<LastStart> start_;
};

/// Counts the retained events that match after a position. If the entry that holds the position has several topics,
/// some events before it may be counted too: only the entry itself knows how its topics alternate.
class CountSearch {
 public:
  CountSearch(const StateView& state, const Selector& selector, Position after);
  /// nullopt = not known yet.
  std::optional<std::uint64_t> go_on(std::size_t& looks);

 private:
  bool walk_rows(std::size_t& looks);
  bool walk_topics(std::size_t& looks);
  /// Counts the events of a topic after the position, from this part up to `end`.
  [[nodiscard]] std::uint64_t behind(const PlacedPart& stored, Offset end) const;

  const StateView& state_;
  const Selector& selector_;
  Position after_;
  Position passed_;
  std::size_t next_part_ = 0;
  std::uint64_t along_rows_ = 0;
  std::uint64_t along_topics_ = 0;
  TopicWalk walk_;
  TwoWays ways_;
  std::optional<std::uint64_t> count_;
};

template <class Found>
bool TopicWalk::go_on(const StateView& state, const Selector& selector, std::size_t& looks, Found found) {
  const auto& names = state.topics().by_name();
  for (; pattern_ < selector.patterns.size(); ++pattern_, after_.reset()) {
    const Pattern& pattern = selector.patterns[pattern_];
    auto place = after_ ? names.upper_bound(*after_) : names.lower_bound(pattern.prefix());
    std::string_view last;
    std::size_t mismatches = 0;
    while (place != names.end() && place->first.starts_with(pattern.prefix())) {
      if (looks == 0) {
        if (!last.empty()) { after_ = last; }
        return false;
      }
      if (pattern.is_topic() && values::whole_topic(place->first) != values::whole_topic(pattern.text())) { break; }
      --looks;
      last = place->first;
      const auto matches = [last](const Pattern& one) { return one.matches(last); };
      const auto before = selector.patterns.begin() + static_cast<std::ptrdiff_t>(pattern_);
      const bool is_match = matches(pattern);
      if (is_match && values::whole_topic(last) != selector.except &&
          std::none_of(selector.patterns.begin(), before, matches)) {
        found(place->second);
      }
      if (pattern.is_partition()) { break; }
      ++place;
      // Seeking costs more than a step, so it waits until mismatches come in a row.
      mismatches = is_match ? 0 : mismatches + 1;
      if (mismatches < kMismatchesBeforeSeeking || place == names.end()) { continue; }
      mismatches = 0;
      if (const std::string next = pattern.next_candidate(last); place->first < next) {
        place = names.lower_bound(std::string_view(next));
      }
    }
  }
  return true;
}

template <class First, class Second>
bool TwoWays::go_on(std::size_t& looks, First first, Second second) {
  while (looks > 0) {
    std::size_t given = std::min(looks, left_);
    looks -= given;
    left_ -= given;
    const bool at_end = is_second_ ? second(given) : first(given);
    looks += given;
    if (at_end) { return true; }
    if (left_ == 0) {
      stretch_ = is_second_ ? 2 * stretch_ : stretch_;
      left_ = stretch_;
      is_second_ = !is_second_;
    }
  }
  return false;
}

}  // namespace weir::broker
