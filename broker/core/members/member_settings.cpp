#include "broker/core/members/member_settings.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "values/quantity.hpp"

namespace weir::broker {
namespace {

/// 0 is no limit.
[[nodiscard]] std::uint64_t laxer_limit(std::uint64_t one, std::uint64_t other) {
  return one == 0 || other == 0 ? 0 : std::max(one, other);
}

/// The same on every member that sees the same values.
[[nodiscard]] std::string difference_text(const std::string& key,
                                          const std::map<std::string_view, std::string_view>& values_by_name) {
  std::string list;
  for (const auto& [name, value] : values_by_name) {
    list.append(list.empty() ? "" : ", ").append(name).append(" has ").append(value.empty() ? "none" : value);
  }
  return "the setting " + key + " differs (" + list + "): give all members the same value, and restart them one by one";
}

}  // namespace

const wire::Hello* MemberSettings::hello_of(const wire::Member& member) const {
  return roster_.is_current(member.node) ? roster_.hello_of(member.node) : nullptr;
}

std::vector<std::string> MemberSettings::differences() const {
  const wire::SharedSettings& own = self_.config().cluster.shared;
  const auto differs = [&](const wire::Member& member) {
    const wire::Hello* hello = hello_of(member);
    return hello != nullptr && hello->settings != own;
  };
  std::vector<std::string> texts;
  if (std::ranges::none_of(members_.all(), differs)) { return texts; }
  for (const auto& [key, value] : own) {
    std::map<std::string_view, std::string_view> values_by_name{{self_.name(), value}};
    bool is_equal = true;
    for (const wire::Member& member : members_.all()) {
      const wire::Hello* hello = hello_of(member);
      // Another release may not know this setting, or state none.
      if (hello == nullptr || !hello->settings.contains(key)) { continue; }
      values_by_name[member.name] = hello->settings.at(key);
      is_equal = is_equal && hello->settings.at(key) == value;
    }
    if (!is_equal) { texts.push_back(difference_text(key, values_by_name)); }
  }
  return texts;
}

VolatileVoters MemberSettings::volatile_voters() const {
  VolatileVoters voters;
  const auto add = [&voters](const std::string& name, const wire::SharedSettings& stated) {
    if (const auto volatility = volatility_in(stated)) { voters.emplace(name, *volatility); }
  };
  if (!members_.are_known()) {
    add(self_.name(), self_.config().cluster.shared);
    return voters;
  }
  for (const wire::Member& member : members_.all()) {
    if (member.kind != wire::MemberKind::voter) { continue; }
    if (member.node == self_.id()) {
      add(member.name, self_.config().cluster.shared);
    } else if (const wire::Hello* const hello = hello_of(member)) {
      add(member.name, hello->settings);
    } else if (const auto known = volatile_voters_.find(member.name); known != volatile_voters_.end()) {
      voters.insert(*known);
    }
  }
  return voters;
}

std::vector<std::string> MemberSettings::durability_warnings() const {
  return volatility_warnings(volatile_voters());
}

void MemberSettings::compare() {
  if (!members_.are_known()) { return; }
  volatile_voters_ = volatile_voters();
  std::vector<std::string> found = differences();
  if (self_.config().members.size() == 1 && members_.all().size() > 1 && members_.include_self()) {
    found.push_back("the setting peers of " + self_.name() +
                    " lists no other member: without its data, it would found a second cluster; list all members, and "
                    "restart it");
  }
  for (const std::string& text : found) {
    if (std::ranges::count(warnings_, text) == 0) { life_.notice(text); }
  }
  warnings_ = std::move(found);
}

std::optional<std::vector<const wire::Hello*>> MemberSettings::hellos_of_majority() const {
  std::vector<const wire::Hello*> hellos;
  std::size_t voters = 0;
  std::size_t present = 0;
  for (const wire::Member& member : members_.all()) {
    if (member.kind != wire::MemberKind::voter) { continue; }
    const wire::Hello* hello = hello_of(member);
    ++voters;
    present += member.node == self_.id() || hello != nullptr ? 1 : 0;
    if (hello != nullptr) { hellos.push_back(hello); }
  }
  return present * 2 > voters ? std::optional(std::move(hellos)) : std::nullopt;
}

bool MemberSettings::is_retention_paused() const {
  const auto has_paused = [this](const wire::Member& member) {
    const wire::Hello* const hello = hello_of(member);
    return hello != nullptr && hello->settings.contains("retention.paused") &&
           hello->settings.at("retention.paused") == "true";
  };
  return self_.config().retention.is_paused ||
         (members_.are_known() && std::ranges::any_of(members_.all(), has_paused));
}

std::optional<RetentionLimits> MemberSettings::retention() const {
  const auto hellos = hellos_of_majority();
  if (!hellos || is_retention_paused()) { return std::nullopt; }
  RetentionLimits limits = self_.config().retention;
  for (const wire::Hello* hello : *hellos) {
    if (!hello->retention) { continue; }
    limits = {.age_ms = laxer_limit(limits.age_ms, hello->retention->age_ms),
              .bytes = laxer_limit(limits.bytes, hello->retention->bytes),
              .count = laxer_limit(limits.count, hello->retention->count),
              .remember_ms = std::max(limits.remember_ms, hello->retention->remember_ms)};
  }
  return limits;
}

std::optional<std::uint64_t> MemberSettings::longest_ms(const std::string& key, std::uint64_t own_ms) const {
  const auto hellos = members_.are_known() ? hellos_of_majority() : std::nullopt;
  if (!hellos) { return std::nullopt; }
  std::uint64_t longest = own_ms;
  for (const wire::Hello* hello : *hellos) {
    const auto stated = hello->settings.find(key);
    if (stated != hello->settings.end()) {
      longest = std::max(longest, values::parse_span_ms(stated->second).value_or(0));
    }
  }
  return longest;
}

}  // namespace weir::broker
