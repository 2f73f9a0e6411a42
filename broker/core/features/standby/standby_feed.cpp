#include "broker/core/features/standby/standby_feed.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/kernel.hpp"

namespace weir::broker {
namespace {

/// 6 MiB, and the names of topics. A standby asks with each of its batches, so only one that was down falls behind.
constexpr std::size_t kFeedChangesMax = 131'072;
/// A page has so many changes, and the rest of their last entry.
constexpr std::size_t kFeedPageChanges = 8192;
/// About a thousand small events, by EnvelopeCache::bytes_of.
constexpr std::size_t kFeedPageBytes = std::size_t{1} << 20U;
/// Bounds the memory of envelopes that are being read.
constexpr std::size_t kFeedFetchesMax = 16;

[[nodiscard]] bool includes_name(const Pattern& pattern, std::string_view name) {
  if (!name.contains('*')) { return pattern.matches(name); }
  const auto other = Pattern::parse_stored(name);
  return other && pattern.covers(*other);
}

}  // namespace

struct StandbyFeed::Reading {
  StandbyPage page;
  EnvelopeCache::Places places;
  std::vector<DelayKey> keys;  ///< one for each place, in their order
  StandbyDone done;
};

StandbyFeed::StandbyFeed(const Kernel& kernel) : node_(kernel), state_(kernel.state) {}

StandbyFeed::~StandbyFeed() = default;

void StandbyFeed::applied(const DecodedEntry& entry, const Applied& applied) {
  follow(entry.index.prev());
  known_to_ = entry.index;
  for (const Schedule::Ended& ended : applied.ended_delays) { remember({.index = entry.index, .what = ended}); }
  const wire::TopicEntry* const topics = entry.topic();
  for (std::size_t i = 0; topics != nullptr && i < applied.outcomes.size(); ++i) {
    const auto* const changed = std::get_if<wire::TopicChanged>(&applied.outcomes[i]);
    if (changed != nullptr && changed->what != wire::TopicWhat::unchanged) {
      remember({.index = entry.index, .what = topics->changes[i].topic});
    }
  }
  if (const wire::KafkaEntry* const kafka = entry.kafka()) {
    for (const wire::KafkaChange& change : kafka->changes) {
      if (change.partitions != 0) { remember({.index = entry.index, .what = change.name}); }
    }
  }
}

void StandbyFeed::follow(raft::Index index) {
  if (index == known_to_) { return; }
  changes_.clear();
  known_after_ = index;
  known_to_ = index;
}

void StandbyFeed::remember(Change change) {
  if (changes_.size() == kFeedChangesMax) {
    known_after_ = changes_.front().index;
    changes_.pop_front();
  }
  changes_.push_back(std::move(change));
}

void StandbyFeed::read(const Pattern& pattern, std::optional<StandbyCursor> after, StandbyDone done) {
  if (node_.life.has_failed()) {
    return done(std::unexpected(wire::refusal(wire::RefusalKind::unfit, node_.life.why())));
  }
  if (fetches_.size() >= kFeedFetchesMax) {
    return done(std::unexpected(wire::refusal(wire::RefusalKind::overloaded, "too many standbys read at once; retry")));
  }
  follow(state_.applied_index());
  const auto reading = std::make_shared<Reading>();
  reading->done = std::move(done);
  StandbyPage& page = reading->page;
  page.position = state_.last_position();
  page.time_ms = state_.time_ms();
  page.tombstones_to = state_.topics().tombstones_to();
  page.is_reset = !after || after->index < known_after_ || after->index > known_to_ || after->scanned > page.position;
  page.next = page.is_reset ? StandbyCursor{.index = known_to_, .scanned = {}} : *after;
  // An event that has ended comes before the one that has taken over its id.
  page.up_to_date = add_changes(pattern, page) && scan(pattern, *reading);
  const auto fetch = fetches_.emplace(fetches_.end(), node_.reading, scope_);
  fetch->fetch(reading->places, SIZE_MAX, [this, reading, fetch](std::size_t /*bytes*/) {
    finish(*reading, *fetch);
    fetches_.erase(fetch);
  });
}

bool StandbyFeed::add_changes(const Pattern& pattern, StandbyPage& page) const {
  std::set<std::string_view> names;
  auto change = std::ranges::upper_bound(changes_, page.next.index, {}, &Change::index);
  for (std::size_t seen = 0; change != changes_.end(); ++change, ++seen) {
    if (seen >= kFeedPageChanges && change->index != page.next.index) { break; }
    page.next.index = change->index;
    if (const auto* const name = std::get_if<std::string>(&change->what)) {
      if (includes_name(pattern, *name)) { names.insert(*name); }
      continue;
    }
    const auto& ended = std::get<Schedule::Ended>(change->what);
    const std::string_view topic = state_.topics()[TopicId{ended.topic}].name;  // empty if it is forgotten
    if (topic.empty() || pattern.matches(topic)) {
      page.ended.push_back({.due_ms = ended.due_ms, .number = ended.number});
    }
  }
  for (const std::string_view name : names) { page.changed.emplace_back(name); }
  if (change != changes_.end()) { return false; }
  page.next.index = known_to_;
  return true;
}

/// An envelope only moves to the end, so a scan by position misses none. While an entry is applied in steps, some rows
/// lie beyond the last position, and cannot be read yet.
bool StandbyFeed::scan(const Pattern& pattern, Reading& reading) const {
  const Schedule& schedule = state_.schedule();
  StandbyPage& page = reading.page;
  std::size_t bytes = 0;
  std::size_t looks = node_.reading.turns.looks();
  const auto only = pattern.is_topic() ? state_.topics().find(pattern.text()) : std::nullopt;
  const auto next = [&] {
    return only ? schedule.next_of(*only, page.next.scanned) : schedule.rows().upper_bound(page.next.scanned);
  };
  for (auto row = next(); row != schedule.rows().end() && row->first <= page.position; row = next(), --looks) {
    if (looks == 0 || bytes >= kFeedPageBytes) { return false; }
    const auto& [position, event] = *row;
    page.next.scanned = position;
    if (schedule.is_cancelled(*row) || !pattern.matches(state_.topics()[TopicId{event.topic}].name)) { continue; }
    bytes += EnvelopeCache::bytes_of(event);
    reading.places.emplace(position, event.offset);
    reading.keys.push_back({.due_ms = event.due_ms, .number = event.number});
  }
  page.next.scanned = page.position;
  return true;
}

void StandbyFeed::finish(Reading& reading, const EnvelopeCache& envelopes) {
  auto key = reading.keys.begin();
  for (const auto& [position, offset] : reading.places) {
    const EventCopy* const envelope = envelopes.find(position);
    if (envelope == nullptr) {
      return reading.done(std::unexpected(wire::refusal(
          wire::RefusalKind::overloaded, "a delayed event has just been erased, or cannot be read here now; retry")));
    }
    wire::PublishBuilder builder;
    builder.add(envelope->view());
    reading.page.waiting.push_back(
        {.key = *key++, .envelope = wire::PublishView::verify(builder.finish().value()).value(), .position = position});
  }
  reading.done(std::move(reading.page));
}

}  // namespace weir::broker
