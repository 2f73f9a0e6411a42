#include "broker/service/metrics/busy_topics.hpp"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "broker/service/metrics/topic_counts.hpp"

namespace weir::broker {

TopicQuery BusyTopics::next() const {
  const std::scoped_lock lock(mutex_);
  return {.after = after_, .count_max = kPageMax};
}

bool BusyTopics::look(const TopicQuery& asked, const TopicPage& found) {
  const std::scoped_lock lock(mutex_);
  // Another scrape has looked at these meanwhile.
  if (asked.after != after_) { return false; }
  for (const TopicInfo& topic : found.topics) { weigh(topic); }
  largest_.keep(kLargestMax);
  busiest_.keep(kBusiestMax);
  after_ = found.next_after;
  if (!after_.empty()) { return false; }
  choose();
  return true;
}

/// A chosen topic has an advantage, as a series that comes and goes gives no rate: its size counts twice, and it keeps
/// half of its earlier activity. So it also stays through a pause, until another one is busier.
void BusyTopics::weigh(const TopicInfo& topic) {
  const auto enter = [&topic](Ranking& ranking, double weight) {
    ranking.candidates.push_back({.name = topic.name, .bytes = topic.bytes, .weight = weight});
  };
  bytes_ += topic.bytes;
  enter(largest_, static_cast<double>(topic.bytes) * (largest_.find(topic.name) != nullptr ? 2 : 1));

  counts_.push_back({.name_hash = std::hash<std::string>{}(topic.name), .events = published_events(topic)});
  const std::uint64_t added = growth(counts_.back());
  if (const Candidate* const before = busiest_.find(topic.name)) {
    enter(busiest_, static_cast<double>(added) + (before->weight / 2));
  } else if (added > 0) {
    enter(busiest_, static_cast<double>(added));
  }
}

std::uint64_t BusyTopics::growth(const Count& now) const {
  if (!counts_before_) { return 0; }
  const auto before = std::ranges::lower_bound(*counts_before_, now.name_hash, {}, &Count::name_hash);
  // A topic with fewer events than before was removed and created again.
  const bool is_new =
      before == counts_before_->end() || before->name_hash != now.name_hash || before->events > now.events;
  return is_new ? now.events : now.events - before->events;
}

void BusyTopics::choose() {
  named_.clear();
  other_bytes_ = std::exchange(bytes_, 0);
  for (Ranking* const ranking : {&largest_, &busiest_}) {
    ranking->chosen = std::exchange(ranking->candidates, {});
    for (const Candidate& topic : ranking->chosen) {
      if (std::ranges::find(named_, topic.name) != named_.end()) { continue; }
      other_bytes_ -= topic.bytes;
      named_.push_back(topic.name);
    }
  }
  std::ranges::sort(counts_, {}, &Count::name_hash);
  counts_before_ = std::exchange(counts_, {});
}

const BusyTopics::Candidate* BusyTopics::Ranking::find(const std::string& name) const {
  const auto found = std::ranges::find(chosen, name, &Candidate::name);
  return found == chosen.end() ? nullptr : &*found;
}

void BusyTopics::Ranking::keep(std::size_t count_max) {
  std::ranges::sort(candidates, [](const Candidate& a, const Candidate& b) {
    return std::tie(b.weight, a.name) < std::tie(a.weight, b.name);
  });
  if (candidates.size() > count_max) { candidates.resize(count_max); }
}

std::vector<std::string> BusyTopics::named() const {
  const std::scoped_lock lock(mutex_);
  return named_;
}

TopicShares BusyTopics::shares(Position position, std::vector<TopicInfo> named) {
  const std::scoped_lock lock(mutex_);
  const auto now = static_cast<std::int64_t>(position.value);
  std::int64_t others = counted_to_ < 0 ? 0 : now - counted_to_;
  std::map<std::string, std::int64_t> counted;
  for (const TopicInfo& topic : named) {
    const auto events = static_cast<std::int64_t>(published_events(topic));
    const auto before = counted_.find(topic.name);
    if (before != counted_.end()) { others -= events - before->second; }
    counted.emplace(topic.name, events);
  }
  counted_ = std::move(counted);
  other_events_ += others;
  counted_to_ = now;
  // Events that arrive during a scrape are counted in a topic first and in the position later. A counter never falls.
  other_events_shown_ = std::max(other_events_shown_, other_events_);
  return {.named = std::move(named),
          .other_bytes = other_bytes_,
          .other_events = static_cast<std::uint64_t>(other_events_shown_)};
}

}  // namespace weir::broker
