#include "broker/core/writing/quota_book.hpp"

#include <algorithm>
#include <ranges>

#include "broker/core/state/query/topic_usage.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

template <class Value>
void erase_accounts(std::map<QuotaBook::Account, Value>& accounts, const std::string& pattern) {
  accounts.erase(accounts.lower_bound({pattern, ""}), accounts.lower_bound({pattern + '\0', ""}));
}

}  // namespace

QuotaBook::Account QuotaBook::account_of(const Defaults::Row& row, std::string_view topic) {
  return {row.pattern.text(), std::string(row.tenant_of(topic))};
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
  if (defaults_digest_ != defaults.digest() || uncounted_.contains(query.pattern)) {
    return std::unexpected(
        wire::refusal(wire::RefusalKind::overloaded, "this node is still counting its topics; retry"));
  }
  UsagePage page{.quota = row->quota};
  const auto note_own_quota = [&](const std::string& tenant) {
    if (const auto* const own = defaults.own_quota(*row, tenant, state_.level())) {
      page.own_quotas[tenant] = own->quota;
    }
  };
  note_own_quota(query.from);
  for (auto each = used_.lower_bound({query.pattern, query.from});
       each != used_.end() && each->first.first == query.pattern; ++each) {
    if (page.rows.size() == query.count_max) {
      page.next = each->first.second;
      break;
    }
    page.rows.push_back({.tenant = each->first.second, .usage = each->second});
    note_own_quota(each->first.second);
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

void QuotaBook::note_full(const Account& account, std::uint64_t limit) {
  if (oversized_.contains(account)) { full_[account] = limit; }
}

std::vector<TopicId> QuotaBook::take_oversized() {
  std::vector<TopicId> topics;
  for (const auto& [account, limit] : std::exchange(full_, {})) {
    const auto known = oversized_.find(account);
    if (known == oversized_.end()) { continue; }
    for (const TopicId id : known->second) {
      if (const std::uint64_t kept = exceeded_retention(id); kept != 0 && kept <= limit) { topics.push_back(id); }
    }
  }
  return topics;
}

std::uint64_t QuotaBook::exceeded_retention(TopicId id) const {
  const std::uint64_t kept = limits_of(retention_, state_.topics()[id].settings).bytes;
  const bool is_exceeded = kept != 0 && state_.level() >= wire::Level::whole_usage &&
                           state_.tables().header_sizes.bytes_of(id) != 0 && kept_usage(state_, id) > kept;
  return is_exceeded ? kept : 0;
}

void QuotaBook::applied(const DecodedEntry& entry, const Applied& applied) {
  if (const std::uint64_t digest = state_.topics().defaults().digest(); defaults_digest_ != digest) {
    // A book with quotas has followed every entry before this one, so only the patterns in it can have changed.
    if (const auto* const changed = entry.topic(); changed != nullptr && !tenant_levels_.empty()) {
      for (const wire::TopicChange& change : changed->changes) { follow(change.topic); }
      defaults_digest_ = digest;
    }
    tick();
  }
  if (tenant_levels_.empty()) { return; }
  for (const TopicId topic : applied.touched) { count(topic); }
  for (const Schedule::Ended& ended : applied.ended_delays) { count(TopicId{ended.topic}); }
}

void QuotaBook::tick() {
  follow_defaults();
  for (std::size_t budget = looks_; !uncounted_.empty() && budget > 0; budget -= std::min<std::size_t>(budget, 1)) {
    auto& [pattern, next] = *uncounted_.begin();
    if (count_more(*state_.topics().defaults().find(pattern), next, budget)) { uncounted_.erase(uncounted_.begin()); }
  }
}

bool QuotaBook::count_more(const Defaults::Row& row, std::string& next, std::size_t& budget) {
  const auto& names = state_.topics().by_name();
  for (auto each = names.lower_bound(std::string_view(next));
       each != names.end() && each->first.starts_with(row.pattern.prefix()); ++each, --budget) {
    next = each->first;
    if (budget == 0) { return false; }
    if (!row.pattern.matches(each->first)) { continue; }
    const std::uint64_t now = count(each->second);
    counted_.set(each->second, now);
    book(row, each->second, 0, now);
  }
  return true;
}

void QuotaBook::reset() {
  defaults_digest_ = 0;
  tenant_levels_.clear();
  uncounted_.clear();
  used_.clear();
  compactable_.clear();
  pressed_.clear();
  oversized_.clear();
  full_.clear();
  counted_ = {};
}

void QuotaBook::follow_defaults() {
  const Defaults& defaults = state_.topics().defaults();
  if (defaults_digest_ == defaults.digest()) { return; }
  const auto known = tenant_levels_ | std::views::keys | std::ranges::to<std::vector>();
  for (const std::string& pattern : known) { follow(pattern); }
  for (const Defaults::Row* const row : defaults.all()) { follow(row->pattern.text()); }
  defaults_digest_ = defaults.digest();
}

void QuotaBook::follow(const std::string& pattern) {
  const Defaults::Row* const row = state_.topics().defaults().find(pattern);
  const bool has_quota = row != nullptr && row->quota.is_set();
  if (const auto known = tenant_levels_.find(pattern); known != tenant_levels_.end()) {
    if (has_quota && known->second == row->quota.tenant_level) { return; }
    tenant_levels_.erase(known);
    uncounted_.erase(pattern);
    erase_accounts(used_, pattern);
    erase_accounts(compactable_, pattern);
    erase_accounts(oversized_, pattern);
    if (tenant_levels_.empty()) { counted_ = {}; }
  }
  if (!has_quota) { return; }
  tenant_levels_.emplace(pattern, row->quota.tenant_level);
  uncounted_.emplace(pattern, row->pattern.prefix());
}

/// A topic is removed, and so taken out here, by an earlier entry than the one that forgets its name.
std::uint64_t QuotaBook::count(TopicId id) {
  const Topic topic = state_.topics()[id];
  const std::uint64_t before = counted_[id];
  const std::uint64_t now = topic.removed ? 0 : kept_usage(state_, id) + waiting_usage(state_, id) + 1;
  // Without a change of size, compaction may have a tombstone to follow, and retention another limit.
  if (now == before && topic.settings.compact != true && exceeded_retention(id) == 0) { return now; }
  bool has_quota = false;
  for (const Defaults::Row* const row : state_.topics().defaults().quotas_over(topic.name)) {
    const auto uncounted = uncounted_.find(row->pattern.text());
    if (uncounted != uncounted_.end() && topic.name >= uncounted->second) { continue; }
    book(*row, id, before, now);
    has_quota = true;
  }
  counted_.set(id, has_quota ? now : 0);
  return now;
}

void QuotaBook::book(const Defaults::Row& row, TopicId id, std::uint64_t before, std::uint64_t now) {
  const Topic topic = state_.topics()[id];
  const std::uint64_t more_live = std::min<std::uint64_t>(now, 1) - std::min<std::uint64_t>(before, 1);  // may wrap
  const auto account = used_.try_emplace(account_of(row, topic.name)).first;
  account->second.bytes += now - before - more_live;
  account->second.topics += values::is_later_partition(topic.name) ? 0 : more_live;
  for (const auto& [sets, belongs] : {std::pair(&compactable_, topic.settings.compact == true),
                                      std::pair(&oversized_, exceeded_retention(id) != 0)}) {
    if (belongs) {
      (*sets)[account->first].insert(id);
    } else if (const auto known = sets->find(account->first); known != sets->end()) {
      known->second.erase(id);
      if (known->second.empty()) { sets->erase(known); }
    }
  }
  if (account->second == QuotaUsage{}) { used_.erase(account); }
}

}  // namespace weir::broker
