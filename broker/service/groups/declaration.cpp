#include "broker/service/groups/declaration.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/core/state/tables/groups/group.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

/// Finds the first retained event after a position that one selector matches and another does not. It asks topic by
/// topic, as a read of the first selector might scan any number of the other's events.
class DifferenceSearch {
 public:
  DifferenceSearch(std::shared_ptr<NetThread> thread, Selector within, Selector without, Position after)
      : thread_(std::move(thread)), within_(std::move(within)), without_(std::move(without)), after_(after) {}

  /// May end early, with any event up to `enough`.
  asio::awaitable<std::expected<std::optional<PassedEvent>, Failure>> run(Position enough) {
    for (const Pattern& pattern : within_.patterns) {
      if (is_covered(pattern)) { continue; }
      TopicQuery query{.prefix = std::string(pattern.prefix())};
      do {
        std::vector<std::string> names{pattern.text()};
        if (!pattern.is_topic()) {
          TopicPage page = co_await thread_->gateway().call(&Node::topics, query);
          names.clear();
          for (TopicInfo& topic : page.topics) {
            if (topic.last_time_ms != 0 && pattern.matches(topic.name)) { names.push_back(std::move(topic.name)); }
          }
          query.after = std::move(page.next_after);
        }
        const Decision searched = co_await search(std::move(names));
        if (!searched) { co_return std::unexpected(searched.error()); }
        if (first_ && first_->position <= enough) { co_return first_; }
      } while (!query.after.empty());
    }
    co_return first_;
  }

 private:
  [[nodiscard]] bool is_covered(const Pattern& pattern) const {
    const auto covers = [&pattern](const Pattern& other) { return other.covers(pattern); };
    return std::ranges::any_of(without_.patterns, covers) &&
           (without_.except == within_.except || without_.except.empty() || !pattern.matches(without_.except));
  }

  /// Reads as many topics at a time as a group can name.
  asio::awaitable<Decision> search(std::vector<std::string> names) {
    std::erase_if(names, [this](const std::string& name) { return !within_.matches(name) || without_.matches(name); });
    while (!names.empty()) {
      const std::size_t rest = names.size() - std::min(names.size(), wire::kGroupPatternsMax);
      const std::vector<std::string> some(names.begin() + static_cast<std::ptrdiff_t>(rest), names.end());
      names.resize(rest);
      const auto selector = std::make_shared<const Selector>(selector_of(some));
      const ReadLimits one{.events_max = 1};
      ReadState state;
      state.after = after_;
      for (bool is_done = false; !is_done;) {
        const auto batch =
            co_await result_of(thread_->gateway(), &Gateway::read, selector, state, one, thread_->executor());
        if (!batch) { co_return std::unexpected(failure_of(batch.error())); }
        if (!batch->events.empty()) { note(batch->events.front()); }
        is_done = !batch->events.empty() || batch->up_to_date;
        state = batch->next;
      }
    }
    co_return Decision{};
  }

  void note(const ReadEvent& event) {
    if (first_ && first_->position < event.position) { return; }
    first_ = PassedEvent{.topic = std::string(event.view().topic),
                         .offset = event.offset,
                         .position = event.position,
                         .has_partitions = event.has_partitions};
  }

  std::shared_ptr<NetThread> thread_;
  Selector within_;
  Selector without_;
  Position after_;
  std::optional<PassedEvent> first_;
};

}  // namespace

asio::awaitable<std::expected<GroupPlan, Failure>> plan_declaration(std::shared_ptr<NetThread> thread,
                                                                    GroupDeclaration asked) {
  GroupPlan plan{.change = std::move(asked.change)};
  wire::GroupChange& change = plan.change;
  if (change.patterns.empty() && !asked.is_dry_run) { co_return plan; }
  const Decision passed = co_await pass_barrier(thread, asked.timeout_ms);
  if (!passed) { co_return std::unexpected(passed.error()); }
  const auto status = co_await thread->status();
  plan.before = co_await thread->gateway().call(&ConsumerGroups::group, change.group, GroupDetail::settings);
  const GroupInfo before = plan.before.value_or(GroupInfo{});
  if (std::ranges::is_permutation(change.patterns, before.patterns)) { change.patterns = before.patterns; }
  const bool seeks = change.start != wire::GroupStart::keep && !change.start_if_new;
  if (change.action == wire::GroupAction::create || seeks) { co_return plan; }

  const Selector after = group_selector(change.group, change.patterns.empty() ? before.patterns : change.patterns,
                                        change.dead_letters.value_or(before.dead_letters).topic);
  Position clear_to = status->position;
  if (plan.before && (!asked.skips || asked.is_dry_run)) {
    // Its earlier dead letters are no work that the group has missed.
    DifferenceSearch added(thread, after, group_selector(change.group, before.patterns, {}), Position{});
    const auto first = co_await added.run(before.frontier);
    if (!first) { co_return std::unexpected(first.error()); }
    if (*first) { clear_to = std::min(clear_to, (*first)->position.prev()); }
    if (*first && (*first)->position <= before.frontier) { plan.passes = *first; }
  }
  if (plan.before && asked.is_dry_run) {
    DifferenceSearch dropped(thread, selector_of(before), after, before.committed);
    const auto first = co_await dropped.run(status->position);
    if (!first) { co_return std::unexpected(first.error()); }
    plan.drops = *first;
  }
  if (!asked.skips) {
    change.planned_for = patterns_digest(before.patterns);
    change.clear_to = clear_to;
  }
  co_return plan;
}

}  // namespace weir::broker
