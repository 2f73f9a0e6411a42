#include "broker/core/history/read/pack_windows.hpp"

#include <algorithm>
#include <ranges>
#include <set>
#include <span>
#include <utility>

#include "broker/core/history/shelf/pack_keys.hpp"

namespace weir::broker {
namespace {

/// One read ends after this much work, so that other readers have their turn.
constexpr std::size_t kPacksPerRead = 64;
constexpr std::size_t kFetchedPerRead = std::size_t{4} << 20U;
/// Room for so many events is taken at once; readers rarely ask for more.
constexpr std::size_t kEventsReservedMax = 4096;
/// Ends a look-ahead among packs that have little or nothing for the reader.
constexpr std::size_t kWindowsAheadMax = 32;

/// Places in Shelf::packs; empty = any pack may have matching events.
using Candidates = std::optional<std::set<std::size_t>>;

[[nodiscard]] PackResult<Candidates> candidates_for(const Shelf& shelf, const PackQuery& query) {
  std::vector<std::string_view> topics(query.topics.begin(), query.topics.end());
  if (topics.empty()) {
    if (!query.selector.names_topics()) { return Candidates(); }
    for (const Pattern& pattern : query.selector.patterns) { topics.emplace_back(pattern.text()); }
  }
  std::set<std::size_t> all;
  for (const std::string_view topic : topics) {
    const auto packs = packs_with_topic(shelf, topic);
    if (!packs) { return std::unexpected(packs.error()); }
    all.insert(packs->begin(), packs->end());
  }
  return Candidates(std::move(all));
}

/// The first candidate that a reader reaches from this place; null if there is none.
[[nodiscard]] const BuiltPack* next_pack(const Shelf& shelf, const Candidates& candidates, Position from,
                                         Direction direction) {
  if (direction == Direction::forward) {
    const std::size_t first = shelf.first_after(from);
    if (!candidates) { return first == shelf.packs.size() ? nullptr : &shelf.packs[first]; }
    const auto next = candidates->lower_bound(first);
    return next == candidates->end() ? nullptr : &shelf.packs[*next];
  }
  const std::size_t end = shelf.packs.first_with(&PackRow::after, from);
  if (!candidates) { return end == 0 ? nullptr : &shelf.packs[end - 1]; }
  const auto later = candidates->lower_bound(end);
  return later == candidates->begin() ? nullptr : &shelf.packs[*std::prev(later)];
}

/// Adds the events of the window that are ahead to `found`, and their sizes to `bytes`. True: a limit is reached.
[[nodiscard]] bool take_window(const PackWindow& window, const PackQuery& query, PackedEvents& found,
                               std::size_t& bytes) {
  if (found.events.empty()) {
    found.events.reserve(std::min({query.limits.events_max, 2 * window.events.size(), kEventsReservedMax}));
  }
  const auto take = [&](const PackWindow::Event& event) {
    found.events.push_back({.entry = window.entries[event.entry],
                            .ordinal = event.ordinal,
                            .body_bytes = event.body_bytes,
                            .offset = event.offset,
                            .position = event.position,
                            .time_ms = event.time_ms});
    found.passed = place_past(query.direction, event.position);
    bytes += event.body_bytes;
    return found.events.size() >= query.limits.events_max || bytes >= query.limits.bytes_max;
  };
  const auto later = std::ranges::upper_bound(window.events, found.passed, {}, &PackWindow::Event::position);
  if (query.direction == Direction::forward) {
    for (const PackWindow::Event& event : std::span(later, window.events.end())) {
      if (take(event)) { return true; }
    }
    found.passed = window.last;
  } else {
    for (const PackWindow::Event& event : std::span(window.events.begin(), later) | std::views::reverse) {
      if (take(event)) { return true; }
    }
    found.passed = window.after;
  }
  return false;
}

}  // namespace

PackResult<PackedEvents> PackWindows::read(const Shelf& shelf, const PackQuery& query) {
  PackedEvents found{.events = {}, .passed = query.from};
  std::size_t bytes = 0;
  Candidates candidates;  // asked for once a pack has had nothing
  for (std::size_t packs = 0; packs < kPacksPerRead && found.fetched_bytes < kFetchedPerRead; ++packs) {
    const BuiltPack* const pack = next_pack(shelf, candidates, found.passed, query.direction);
    if (pack == nullptr) {
      found.passed = query.direction == Direction::forward ? shelf.last_position : Position{};
      break;
    }
    const auto next = window(*pack, query, found.passed, found.fetched_bytes);
    // The next read waits for the bucket.
    if (!next && next.error().wanted != nullptr && found.passed != query.from) { break; }
    if (!next) { return std::unexpected(next.error()); }
    found.are_evicted = found.are_evicted || (*next)->is_evicted;
    if (take_window(**next, query, found, bytes)) { break; }
    if ((*next)->events.empty() && !candidates) {
      auto named = candidates_for(shelf, query);
      if (!named) { return std::unexpected(std::move(named.error())); }
      candidates = *std::move(named);
    }
  }
  return found;
}

bool PackWindows::build_ahead(const Shelf& shelf, LookAhead& look) {
  // A read that needs the window takes its build over.
  if (!ahead_) { return !begin_ahead(shelf, look); }
  const PackResult<bool> is_complete = ahead_->step();
  if (is_complete && !*is_complete) { return false; }
  if (is_complete) { keep(std::move(*ahead_).take()); }
  ahead_.reset();
  return !is_complete;
}

bool PackWindows::begin_ahead(const Shelf& shelf, LookAhead& look) {
  const std::string text = look.selector.text();
  // Beyond half of the cache, a window would push out the one in use.
  while (look.events > 0 && 2 * look.bytes <= bytes_max_ && ++look.windows <= kWindowsAheadMax) {
    const BuiltPack* const pack = next_pack(shelf, {}, look.from, Direction::forward);
    if (pack == nullptr) { return false; }
    look.from = std::max(look.from, pack->row.after);
    const auto known = find(pack->row.number, text, look.from.next());
    if (known == windows_.end()) {
      auto begun = WindowBuild::begin(*pack, *blocks_, look.selector, look.from, Direction::forward, look.events);
      if (begun) { ahead_.emplace(*std::move(begun)); }
      return ahead_.has_value();
    }
    // A large window takes long, so the next one is begun as soon as the reader is in it.
    if (look.windows > 1 || known->fetched_bytes < kFetchedPerRead) {
      const auto later = std::ranges::upper_bound(known->events, look.from, {}, &PackWindow::Event::position);
      look.events -= std::min(look.events, static_cast<std::size_t>(known->events.end() - later));
    }
    look.from = known->last;
    look.bytes += known->bytes;
  }
  return false;
}

PackWindows::Place PackWindows::find(std::uint64_t pack, const std::string& selector, Position position) {
  const auto place = places_.lower_bound({pack, selector, position});
  return place != places_.end() && place->second->has(pack, selector, position) ? place->second : windows_.end();
}

PackResult<const PackWindow*> PackWindows::window(const BuiltPack& pack, const PackQuery& query, Position from,
                                                  std::size_t& fetched_bytes) {
  from = std::clamp(from, pack.row.after, pack.row.last_position);
  const Position next = query.direction == Direction::forward ? from.next() : from;
  const std::string text = query.selector.text();
  if (const auto known = find(pack.row.number, text, next); known != windows_.end()) {
    windows_.splice(windows_.begin(), windows_, known);
    return &windows_.front();
  }
  const bool is_begun = ahead_ && ahead_->window().has(pack.row.number, text, next);
  auto build = is_begun ? *std::exchange(ahead_, std::nullopt)
                        : WindowBuild::begin(pack, *blocks_, query.selector, from, query.direction);
  if (!build) { return std::unexpected(std::move(build.error())); }
  PackResult<bool> is_complete = false;
  while (is_complete && !*is_complete) { is_complete = build->step(); }
  if (!is_complete) { return std::unexpected(std::move(is_complete.error())); }
  fetched_bytes += build->window().fetched_bytes;
  keep(std::move(*build).take());
  return &windows_.front();
}

void PackWindows::keep(PackWindow window) {
  const auto key_of = [](const PackWindow& one) { return Key{one.pack, one.selector, one.last}; };
  const auto forget = [this, &key_of](Place old) {
    bytes_ -= old->bytes;
    places_.erase(key_of(*old));
    windows_.erase(old);
  };
  // Those that lie within it would hide it from find().
  const auto end = places_.upper_bound(key_of(window));
  for (auto other = places_.lower_bound({window.pack, window.selector, window.after}); other != end;) {
    const Place old = (other++)->second;
    if (old->after >= window.after || old->last == window.last) { forget(old); }
  }
  bytes_ += window.bytes;
  windows_.push_front(std::move(window));
  places_.emplace(key_of(windows_.front()), windows_.begin());
  while (bytes_ + blocks_->bytes() > bytes_max_) {
    if (windows_.size() > 1 && bytes_ >= blocks_->bytes()) {
      forget(std::prev(windows_.end()));
    } else if (blocks_->bytes() > 0) {
      blocks_->drop_oldest();
    } else {
      break;
    }
  }
}

}  // namespace weir::broker
