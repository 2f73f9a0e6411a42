#include "broker/service/read/read_plan.hpp"

#include <utility>

#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// From 2001 to 2100, in seconds or a finer unit. A reader that gave one as an offset would wait for ever.
bool may_be_unix_time(std::uint64_t number) {
  constexpr std::uint64_t kFirst = 978'307'200;
  constexpr std::uint64_t kEnd = 4'102'444'800;
  while (number >= kEnd) { number /= 1000; }
  return number >= kFirst;
}

}  // namespace

std::expected<std::shared_ptr<const Selector>, values::InputError> parse_selector(
    const std::vector<std::string_view>& patterns) {
  if (patterns.size() > kPatternsMax) {
    return std::unexpected(
        values::over_limit("one reader can name at most " + std::to_string(kPatternsMax) + " patterns"));
  }
  auto selector = std::make_shared<Selector>();
  for (const std::string_view text : patterns) {
    auto pattern = Pattern::parse(text);
    if (!pattern) { return std::unexpected(std::move(pattern.error())); }
    selector->patterns.push_back(std::move(*pattern));
  }
  return selector;
}

std::expected<void, std::string> check_offsets(const ReadPlan& plan, Offset next) {
  const auto* from = std::get_if<FromOffset>(&plan.from);
  const auto* until = std::get_if<Offset>(&plan.until);
  for (const std::uint64_t offset : {from != nullptr ? from->offset.value : 0, until != nullptr ? until->value : 0}) {
    if (offset / 2 <= next.value || !may_be_unix_time(offset)) { continue; }
    return std::unexpected("offset " + std::to_string(offset) + " is far beyond the next one (" +
                           std::to_string(next.value) + "); if it is a time, write it like 2026-11-20T08:00:00Z");
  }
  return {};
}

Decision authorize(const Caller& caller, const ReadScope& scope) {
  if (allows(caller, wire::Verb::admin, {})) { return {}; }
  for (const Pattern& pattern : scope.selector->patterns) {
    if (auto decision = authorize(caller, wire::Verb::subscribe, values::whole_topic(pattern.text())); !decision) {
      return decision;
    }
  }
  return {};
}

Decision authorize(const Caller& caller, const ReadPlan& plan) {
  const Decision reads = authorize(caller, static_cast<const ReadScope&>(plan));
  const auto* group = std::get_if<FromGroup>(&plan.from);
  return !reads || group == nullptr ? reads : authorize(caller, wire::Verb::group, group->name);
}

}  // namespace weir::broker
