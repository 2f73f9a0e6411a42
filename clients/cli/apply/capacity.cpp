#include "clients/cli/apply/capacity.hpp"

#include <algorithm>
#include <cstdint>
#include <format>
#include <map>
#include <ranges>
#include <string>
#include <utility>

#include "clients/cli/apply/lists.hpp"
#include "clients/cpp/json_fields.hpp"
#include "values/topic_names.hpp"

namespace weir::cli {
namespace {

using Quotas = std::map<std::string, boost::json::object, std::less<>>;

client::Result<void> check_fits(const TableUse& use) {
  if (use.used + use.needs <= use.limit) { return {}; }
  return client::failure(client::errc::refused,
                         std::format("the file needs {} more {}, but {} of at most {} are in use; nothing was changed",
                                     use.needs, use.of, use.used, use.limit));
}

/// By pattern, as they are once the plan is applied.
client::Result<Quotas> quotas_after(client::Client& broker, const std::vector<PlannedChange>& plan) {
  Quotas quotas;
  const auto listed = for_each_listed(broker, kPatternList, [&quotas](const Declaration& stored) {
    quotas[stored.name] = client::object_from(stored.members, "quota");
  });
  if (!listed) { return std::unexpected(listed.error()); }
  for (const PlannedChange& change : plan) {
    if (change.declared.is_pattern()) { quotas[change.declared.name] = client::object_from(change.after, "quota"); }
  }
  std::erase_if(quotas, [](const auto& each) { return each.second.empty(); });
  return quotas;
}

/// The pattern with the topic's own level in place of its `*` at `tenant`, which counts from 1; 0 is none.
std::string with_tenant(std::string_view pattern, std::string_view topic, std::uint64_t tenant) {
  auto levels = std::views::split(pattern, '/') | std::ranges::to<std::vector<std::string>>();
  const auto own = std::views::split(topic, '/') | std::ranges::to<std::vector<std::string>>();
  if (tenant > 0) { levels.at(tenant - 1) = own.at(tenant - 1); }
  return levels | std::views::join_with('/') | std::ranges::to<std::string>();
}

/// By the pattern of each account that new topics count in. `used` is left at 0.
std::map<std::string, TableUse> quota_uses(const Quotas& quotas, const std::vector<std::string>& topics) {
  std::map<std::string, TableUse> uses;
  for (const auto& [pattern, quota] : quotas) {
    const std::uint64_t limit = client::json_u64(quota, "topics").value_or(0);
    const std::string_view prefix = std::string_view(pattern).substr(0, pattern.find('*'));
    for (auto topic = std::ranges::lower_bound(topics, prefix);
         limit > 0 && topic != topics.end() && topic->starts_with(prefix); ++topic) {
      if (!values::pattern_covers(pattern, *topic)) { continue; }
      const std::string account = with_tenant(pattern, *topic, client::json_u64(quota, "tenant").value_or(0));
      if (account != pattern && quotas.contains(account)) { continue; }  // the tenant has a quota of its own
      TableUse& use = uses[account];
      use = {.of = "topics in the quota of " + account, .needs = use.needs + 1, .used = 0, .limit = limit};
    }
  }
  return uses;
}

/// The topics are counted by their list, because a quota that the file sets has no usage yet.
client::Result<void> check_quotas(client::Client& broker, const std::vector<PlannedChange>& plan) {
  std::vector<std::string> created;
  for (const PlannedChange& change : plan) {
    const Declaration& declared = change.declared;
    if (declared.kind == DeclaredKind::topic && !declared.is_pattern() && !change.before) {
      created.push_back(declared.name);
    }
  }
  if (created.empty()) { return {}; }
  std::ranges::sort(created);
  const auto quotas = quotas_after(broker, plan);
  if (!quotas) { return std::unexpected(quotas.error()); }
  for (auto& [account, use] : quota_uses(*quotas, created)) {
    const auto count = [&](const Declaration& topic) {
      if (values::pattern_covers(account, topic.name)) { ++use.used; }
    };
    auto checked = for_each_listed(broker, kTopicList, count, std::string_view(account).substr(0, account.find('*')));
    if (checked) { checked = check_fits(use); }
    if (!checked) { return checked; }
  }
  return {};
}

}  // namespace

client::Result<void> check_capacity(client::Client& broker, const std::vector<PlannedChange>& plan) {
  std::map<std::string, TableUse> sums;
  for (const PlannedChange& change : plan) {
    for (const TableUse& use : change.uses) {
      const auto [sum, is_first] = sums.emplace(use.of, use);
      if (!is_first) { sum->second.needs += use.needs; }
    }
  }
  for (const TableUse& sum : std::views::values(sums)) {
    if (auto checked = check_fits(sum); !checked) { return checked; }
  }
  return check_quotas(broker, plan);
}

}  // namespace weir::cli
