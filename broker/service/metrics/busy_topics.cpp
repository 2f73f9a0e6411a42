#include "broker/service/metrics/busy_topics.hpp"

#include <algorithm>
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
  for (const TopicInfo& topic : found.topics) {
    bytes_ += topic.bytes;
    // Two topics of nearly the same size must not take turns.
    const bool is_named = std::ranges::find(named_, topic.name) != named_.end();
    candidates_.push_back({.name = topic.name, .bytes = topic.bytes, .weight = topic.bytes * (is_named ? 2 : 1)});
  }
  std::ranges::sort(candidates_, [](const Candidate& a, const Candidate& b) {
    return std::tie(b.weight, a.name) < std::tie(a.weight, b.name);
  });
  if (candidates_.size() > kNamedMax) { candidates_.resize(kNamedMax); }
  after_ = found.next_after;
  if (!after_.empty()) { return false; }
  choose();
  return true;
}

void BusyTopics::choose() {
  named_.clear();
  other_bytes_ = std::exchange(bytes_, 0);
  for (Candidate& topic : candidates_) {
    other_bytes_ -= topic.bytes;
    named_.push_back(std::move(topic.name));
  }
  candidates_.clear();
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
