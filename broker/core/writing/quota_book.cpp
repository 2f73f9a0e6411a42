#include "broker/core/writing/quota_book.hpp"

#include <algorithm>
#include <iterator>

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
  if (uncounted_ || defaults_digest_ != defaults.digest()) {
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

void QuotaBook::applied(const Applied& applied) {
  if (defaults_digest_ != state_.topics().defaults().digest()) { tick(); }
  if (rows_.empty()) { return; }
  for (const TopicId topic : applied.touched) { count(topic); }
  for (const Schedule::Ended& ended : applied.ended_delays) { count(TopicId{ended.topic}); }
}

void QuotaBook::tick() {
  follow_defaults();
  for (std::size_t looks = looks_; uncounted_ && looks > 0; --looks) {
    const TopicId topic = *uncounted_;
    count(topic);
    uncounted_ = state_.topics().first_from(topic.next());
  }
}

void QuotaBook::reset() {
  defaults_digest_ = 0;
  rows_.clear();
  used_.clear();
  counted_ = {};
  uncounted_.reset();
}

void QuotaBook::follow_defaults() {
  const Defaults& defaults = state_.topics().defaults();
  if (defaults_digest_ == defaults.digest()) { return; }
  std::vector<Defaults::Row> rows;
  std::ranges::copy_if(defaults.rows(), std::back_inserter(rows), &wire::Quota::is_set, &Defaults::Row::quota);
  const auto shape = [](const Defaults::Row& row) { return std::pair(row.pattern.text(), row.quota.tenant_level); };
  if (!std::ranges::equal(rows, rows_, {}, shape, shape)) {
    reset();
    rows_ = std::move(rows);
    uncounted_ = state_.topics().first_from({});
  }
  defaults_digest_ = defaults.digest();
}

/// A topic is removed, and so taken out here, by an earlier entry than the one that forgets its name.
void QuotaBook::count(TopicId id) {
  const Topic topic = state_.topics()[id];
  const std::uint64_t before = counted_[id];
  const std::uint64_t waiting =
      state_.schedule().payload_of(id) + state_.tables().staged_batches.index().size_of(id).bytes;
  const std::uint64_t now = topic.removed ? 0 : topic.bytes + waiting + 1;
  if (now == before) { return; }
  const std::uint64_t more_live = std::min<std::uint64_t>(now, 1) - std::min<std::uint64_t>(before, 1);  // may wrap
  for (const Defaults::Row& row : rows_) {
    if (!row.pattern.matches(topic.name)) { continue; }
    const auto account = used_.try_emplace(account_of(row, topic.name)).first;
    account->second.bytes += now - before - more_live;
    account->second.topics += values::is_later_partition(topic.name) ? 0 : more_live;
    if (account->second == QuotaUsage{}) { used_.erase(account); }
    counted_.set(id, now);
  }
}

}  // namespace weir::broker
