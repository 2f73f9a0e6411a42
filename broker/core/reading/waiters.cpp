#include "broker/core/reading/waiters.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Nothing unless the selector names one partition, and not the first.
[[nodiscard]] std::optional<std::string_view> topic_of_later_partition(const Selector& selector) {
  const auto name = selector.single_topic();
  return name && values::is_later_partition(*name) ? std::optional(values::whole_topic(*name)) : std::nullopt;
}

}  // namespace

bool Selector::matches(std::string_view topic) const {
  return values::whole_topic(topic) != except &&
         std::ranges::any_of(patterns, [topic](const Pattern& pattern) { return pattern.matches(topic); });
}

std::optional<std::string_view> Selector::single_topic() const {
  if (patterns.size() == 1 && patterns.front().is_topic()) { return patterns.front().text(); }
  return std::nullopt;
}

std::string Selector::text() const {
  std::string text;
  for (const Pattern& pattern : patterns) {
    text += pattern.text();
    text += pattern.is_partition() ? "$ " : " ";
  }
  return text + except;
}

bool Selector::names_topics() const {
  return std::ranges::all_of(patterns, &Pattern::is_topic);
}

Selector selector_of(const std::vector<std::string>& patterns) {
  Selector selector;
  for (const auto& text : patterns) {
    if (auto pattern = Pattern::parse_stored(text)) { selector.patterns.push_back(*std::move(pattern)); }
  }
  return selector;
}

std::uint64_t Waiters::add(Selector selector, Wake wake) {
  const auto place = waiters_.emplace(++last_, Waiter{.selector = std::move(selector), .wake = std::move(wake)}).first;
  for (const Pattern& pattern : place->second.selector.patterns) { tree_.add(pattern, last_); }
  if (const auto topic = topic_of_later_partition(place->second.selector)) { of_partitions_.emplace(*topic, last_); }
  return last_;
}

void Waiters::take_out(std::uint64_t number, const Waiter& waiter) {
  for (const Pattern& pattern : waiter.selector.patterns) { tree_.remove(pattern, number); }
  if (const auto topic = topic_of_later_partition(waiter.selector)) { of_partitions_.erase({*topic, number}); }
}

void Waiters::cancel(std::uint64_t waiter) {
  const auto place = waiters_.find(waiter);
  if (place == waiters_.end()) { return; }
  if (due_.erase(waiter) == 0) { take_out(waiter, place->second); }
  waiters_.erase(place);
}

void Waiters::advance(std::span<const std::string_view> topics) {
  std::vector<std::uint64_t> found;
  for (const std::string_view topic : topics) {
    tree_.find(topic, found);
    if (values::is_later_partition(topic)) { tree_.find(values::whole_topic(topic), found); }
    for (const std::uint64_t number : found) {
      if (due_.insert(number).second) { take_out(number, waiters_.at(number)); }
    }
    found.clear();
  }
}

void Waiters::advance_removed(std::string_view topic) {
  advance(std::span(&topic, 1));
  for (auto place = of_partitions_.lower_bound({topic, 0}); place != of_partitions_.end() && place->first == topic;) {
    const std::uint64_t number = (place++)->second;
    due_.insert(number);
    take_out(number, waiters_.at(number));
  }
}

void Waiters::advance_all() {
  of_partitions_.clear();
  tree_ = {};
  for (const auto& [number, waiter] : waiters_) { due_.insert(due_.end(), number); }
}

bool Waiters::wake(std::size_t count_max) {
  // A reader that is woken may wait again at once: it is then a new waiter and not due. It may also cancel another one.
  for (; count_max > 0 && !due_.empty(); --count_max) {
    auto waiter = waiters_.extract(due_.extract(due_.begin()).value());
    waiter.mapped().wake();
  }
  return due_.empty();
}

}  // namespace weir::broker
