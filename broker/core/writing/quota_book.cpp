#include "broker/core/writing/quota_book.hpp"

#include <algorithm>
#include <iterator>

#include "broker/core/state/query/topic_usage.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

QuotaBook::Account QuotaBook::account_of(const Defaults::Row& row, std::string_view topic) {
  std::string_view rest = row.quota.tenant_level == 0 ? std::string_view() : values::whole_topic(topic);
  for (unsigned level = 1; level < row.quota.tenant_level; ++level) { rest.remove_prefix(rest.find('/') + 1); }
  return {row.pattern.text(), std::string(rest.substr(0, rest.find('/')))};
}

QuotaUsage QuotaBook::used(const Account& account) const {
  const auto found = used_.find(account);
  return found == used_.end() ? QuotaUsage{} : found->second;
}

std::expected<UsagePage, wire::Refused> QuotaBook::usage(const UsageQuery& query) const {
  const Defaults& defaults = state_.topics().defaults();
  const Defaults::Row* const row = defaults.find(query.pattern);
  if (row == nullptr || !row->quota.is_set()) {
    return std::unexpected(
        wire::refusal(wire::RefusalKind::no_topic, "the pattern '" + query.pattern + "' has no quota"));
  }
  const auto is_counting = [&query](const Row& each) {
    return each.uncounted && each.defaults.pattern.text() == query.pattern;
  };
  if (defaults_digest_ != defaults.digest() || std::ranges::any_of(rows_, is_counting)) {
    return std::unexpected(
        wire::refusal(wire::RefusalKind::overloaded, "this node is still counting its topics; retry"));
  }
  UsagePage page{.quota = row->quota};
  for (auto each = used_.lower_bound({query.pattern, query.from});
       each != used_.end() && each->first.first == query.pattern; ++each) {
    if (page.rows.size() == query.count_max) {
      page.next = each->first.second;
      break;
    }
    page.rows.push_back({.tenant = each->first.second, .usage = each->second});
  }
  return page;
}

void QuotaBook::press(const Account& account) {
  const auto changed = compactable_.extract(account);
  if (changed.empty()) { return; }
  for (const TopicId id : changed.mapped()) {
    const Topic topic = state_.topics()[id];
    Position& last = pressed_[std::string(values::whole_topic(topic.name))];
    last = std::max(last, topic.last_position);
  }
}

void QuotaBook::applied(const Applied& applied) {
  if (defaults_digest_ != state_.topics().defaults().digest()) { tick(); }
  if (rows_.empty()) { return; }
  for (const TopicId topic : applied.touched) { count(topic); }
  for (const Schedule::Ended& ended : applied.ended_delays) { count(TopicId{ended.topic}); }
}

void QuotaBook::tick() {
  follow_defaults();
  std::size_t budget = looks_;
  for (Row& row : rows_) { count_more(row, budget); }
}

void QuotaBook::count_more(Row& row, std::size_t& budget) {
  if (!row.uncounted) { return; }
  const Pattern& pattern = row.defaults.pattern;
  const auto& names = state_.topics().by_name();
  for (auto each = names.lower_bound(std::string_view(*row.uncounted));
       each != names.end() && each->first.starts_with(pattern.prefix()); ++each, --budget) {
    *row.uncounted = each->first;
    if (budget == 0) { return; }
    if (!pattern.matches(each->first)) { continue; }
    const std::uint64_t now = count(each->second);
    counted_.set(each->second, now);
    book(row, each->second, 0, now);
  }
  row.uncounted.reset();
}

void QuotaBook::reset() {
  defaults_digest_ = 0;
  rows_.clear();
  used_.clear();
  compactable_.clear();
  pressed_.clear();
  counted_ = {};
}

void QuotaBook::follow_defaults() {
  const Defaults& defaults = state_.topics().defaults();
  if (defaults_digest_ == defaults.digest()) { return; }
  std::map<std::string, Row> before;
  for (Row& row : std::exchange(rows_, {})) {
    before.emplace(std::string(row.defaults.pattern.text()), std::move(row));
  }
  for (const Defaults::Row& row : defaults.rows()) {
    if (!row.quota.is_set()) { continue; }
    const auto known = before.find(row.pattern.text());
    if (known != before.end() && known->second.defaults.quota.tenant_level == row.quota.tenant_level) {
      rows_.push_back(std::move(before.extract(known).mapped()));
    } else {
      rows_.push_back({.defaults = row, .uncounted = std::string(row.pattern.prefix())});
    }
  }
  for (const auto& [pattern, row] : before) {
    used_.erase(used_.lower_bound({pattern, ""}), used_.lower_bound({pattern + '\0', ""}));
    compactable_.erase(compactable_.lower_bound({pattern, ""}), compactable_.lower_bound({pattern + '\0', ""}));
  }
  if (rows_.empty()) { counted_ = {}; }
  defaults_digest_ = defaults.digest();
}

/// A topic is removed, and so taken out here, by an earlier entry than the one that forgets its name.
std::uint64_t QuotaBook::count(TopicId id) {
  const Topic topic = state_.topics()[id];
  const std::uint64_t before = counted_[id];
  const std::uint64_t now = topic.removed ? 0 : kept_usage(state_, id) + waiting_usage(state_, id) + 1;
  // A tombstone has no size, and still gives compaction something to do.
  if (now == before && topic.settings.compact != true) { return now; }
  bool has_quota = false;
  for (const Row& row : rows_) {
    if ((row.uncounted && topic.name >= *row.uncounted) || !row.defaults.pattern.matches(topic.name)) { continue; }
    book(row, id, before, now);
    has_quota = true;
  }
  counted_.set(id, has_quota ? now : 0);
  return now;
}

void QuotaBook::book(const Row& row, TopicId id, std::uint64_t before, std::uint64_t now) {
  const Topic topic = state_.topics()[id];
  const std::uint64_t more_live = std::min<std::uint64_t>(now, 1) - std::min<std::uint64_t>(before, 1);  // may wrap
  const auto account = used_.try_emplace(account_of(row.defaults, topic.name)).first;
  account->second.bytes += now - before - more_live;
  account->second.topics += values::is_later_partition(topic.name) ? 0 : more_live;
  if (topic.settings.compact == true) {
    compactable_[account->first].insert(id);
  } else if (const auto known = compactable_.find(account->first); known != compactable_.end()) {
    known->second.erase(id);
    if (known->second.empty()) { compactable_.erase(known); }
  }
  if (account->second == QuotaUsage{}) { used_.erase(account); }
}

}  // namespace weir::broker
