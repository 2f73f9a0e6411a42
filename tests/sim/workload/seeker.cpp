#include "tests/sim/workload/seeker.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/ending_writer.hpp"
#include "tests/sim/workload/request_maker.hpp"

namespace weir::sim {
namespace {

constexpr const char* kLateGroup = "late";

/// The events after a position that a selector matches.
[[nodiscard]] std::vector<const ModelEvent*> matching(const Model& model, const broker::Selector& selector,
                                                      std::uint64_t after) {
  std::map<std::string_view, bool> matches;
  std::vector<const ModelEvent*> events;
  for (const ModelEvent& event : std::span(model.events()).subspan(std::min(after, model.events().size()))) {
    const auto [known, is_new] = matches.try_emplace(event.topic);
    if (is_new) { known->second = selector.matches(event.topic); }
    if (known->second) { events.push_back(&event); }
  }
  return events;
}

/// A hole is counted from the merge that leaves it until the node has rewritten its pack.
[[nodiscard]] bool may_count_as_hole(const ModelEvent& event, raft::Index as_of) {
  return event.is_compacted || (event.is_withdrawn && event.is_omitted(as_of));
}

/// Whether a node retained the event during all that time, and at some moment of it.
[[nodiscard]] bool was_always_there(const ModelEvent& event, raft::Index from, raft::Index to) {
  return event.log_index <= from && !event.is_gone(to);
}
[[nodiscard]] bool was_ever_there(const ModelEvent& event, raft::Index from, raft::Index to) {
  return event.log_index <= to && (!event.is_gone(from) || may_count_as_hole(event, to));
}

/// Changes when a request fails; empty while reads of evicted events fail without one.
[[nodiscard]] std::optional<std::uint64_t> bucket_failures_of(SimNode& node) {
  const broker::BucketStatus bucket = node.node().status().bucket;
  return bucket.is_down || !bucket.bad_packs.empty() ? std::nullopt : std::optional(bucket.failures);
}

[[nodiscard]] raft::Index applied_at(SimNode& node) {
  return node.node().state().applied_index();
}

}  // namespace

const Model& Seeker::model() const {
  return world_.checkers->model;
}

void Seeker::start() {
  world_.timeline.after(dice_.between(20, among_ == Among::ending_topics ? 200 : 600) * kMillisecond, [this] {
    if (retired_) { return; }
    SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
    if (node.ready() && !model().events().empty()) {
      node.later(0, [this, &node, kind = dice_.below(10)] {
        if (kind == 3) { declare_group(node); }
        kind < 1 ? start_group(node) : kind < 3 ? ask_lags(node) : seek(node);
      });
    }
    start();
  });
}

std::vector<std::string> Seeker::draw_patterns() {
  if (among_ == Among::ending_topics) {
    std::vector<std::string> patterns{dice_.chance(1, 3) ? "e/*" : kEndingTopics[dice_.below(kEndingTopics.size())]};
    if (dice_.chance(1, 5)) { patterns.emplace_back(kLastingTopic); }
    return patterns;
  }
  const std::vector<std::vector<std::string>> sets{{"**"}, {"a/*"}, {"a/2", "c/**"}, {"b", "c/x/z"}};
  if (dice_.chance(1, 2)) { return {kTopics[dice_.below(kTopics.size())]}; }
  return sets[dice_.below(sets.size())];
}

std::uint64_t Seeker::draw_time() {
  return model().events()[dice_.below(model().events().size())].time_ms + dice_.below(3) - 1;
}

// --- reads

Seeker::Seek Seeker::draw_seek(SimNode& node) {
  Seek seek{.selector = broker::selector_of(draw_patterns()),
            .from = broker::FromTime{draw_time()},
            .begun_at = applied_at(node),
            .reads_left = 1 + dice_.below(3)};
  const bool may_have_several = world_.has_kafka && seek.selector.single_topic().value_or(kTopics[0]) != kTopics[0];
  if (may_have_several && dice_.chance(2, 3)) {
    const std::string whole(*seek.selector.single_topic());
    const std::uint32_t number = dice_.between(0, std::max(1U, model().partition_count(whole)) - 1);
    seek.selector.patterns = {broker::Pattern::partition(whole, number)};
  }
  const auto topic = seek.selector.single_topic();
  // An offset is one of a partition.
  if (topic && (!may_have_several || seek.selector.patterns.front().is_partition()) && dice_.chance(1, 2)) {
    seek.from = broker::FromOffset{Offset{dice_.below(model().next_offset(std::string(*topic)) + 1)}};
  } else if (dice_.chance(1, 3)) {
    const std::size_t events = among_ == Among::ending_topics ? 150 : model().events().size();
    seek.from = broker::FromLast{1 + dice_.below((events / (topic ? kTopics.size() : 1)) + 1)};
  } else if (dice_.chance(1, 3)) {
    const Position position{dice_.below(node.node().state().last_position().value + 1)};
    seek.from = broker::FromCursor{.epoch = node.node().status().epoch, .position = position};
    seek.has_first = true;
  }
  return seek;
}

void Seeker::seek(SimNode& node) {
  const auto seek = std::make_shared<Seek>(draw_seek(node));
  if (dice_.chance(1, 6)) {
    const std::uint64_t last = node.node().state().last_position().value;
    seek->state = {.after = Position{dice_.chance(1, 2) ? last : dice_.below(last + 1)},
                   .direction = broker::Direction::backward};
    seek->has_first = true;
    return read(node, seek);
  }
  node.node().start_read(seek->selector, seek->from, [this, &node, seek](const auto& started) {
    if (!started) { return; }
    seek->state = started->state;
    seek->begun_after = started->state.after;
    seek->created_at = started->lifecycle.created_at;
    world_.history.note("seek", node.place(), seek->from.index(), seek->state.after.value);
    world_.history.coverage.packed_seeks += seek->state.after < node.node().state().shelf()->last_position ? 1 : 0;
    read(node, seek);
  });
}

void Seeker::read(SimNode& node, const std::shared_ptr<Seek>& seek) {
  broker::ReadLimits limits;
  limits.events_max = 1 + dice_.below(among_ == Among::ending_topics ? 30 : 300);
  limits.bytes_max = dice_.chance(1, 3) ? 1 + dice_.below(3'000) : limits.bytes_max;
  node.read(seek->selector, seek->state, limits, [this, &node, seek](const auto& batch) {
    world_.history.coverage.failed_fetches += !batch && batch.error() == broker::ReadError::bucket_unavailable ? 1 : 0;
    if (!batch) { return; }
    world_.history.coverage.backward_pages += seek->state.direction == broker::Direction::backward ? 1 : 0;
    // An offset means nothing to a new topic of the same name. The broker's sessions drop it then.
    if (seek->state.offset_floor != Offset{} && batch->lifecycle.created_at != seek->created_at) { return; }
    got(node, seek, *batch);
  });
}

void Seeker::got(SimNode& node, const std::shared_ptr<Seek>& seek, const broker::ReadBatch& batch) {
  if (!seek->has_first && (!batch.events.empty() || batch.up_to_date)) {
    const Position first = batch.events.empty() ? batch.applied.next() : batch.events.front().position;
    check_soon([this, seek = *seek, first, ended_at = applied_at(node)] { check_start(seek, first.value, ended_at); });
    if (batch.events.empty()) { return; }
    seek->has_first = true;
    seek->state.after = first.prev();
  }
  if (seek->has_first) {
    world_.checkers->readers.read("that seeks", seek->selector, seek->state, batch, applied_at(node));
    --seek->reads_left;
  }
  seek->state = batch.next;
  if (seek->reads_left > 0 && !batch.up_to_date) {
    node.later(dice_.between(100, 5'000), [this, &node, seek] { read(node, seek); });
  }
}

void Seeker::check_start(const Seek& seek, std::uint64_t first, raft::Index ended_at) {
  if (std::holds_alternative<broker::FromLast>(seek.from)) { return check_last(seek, first, ended_at); }
  const auto* const offset = std::get_if<broker::FromOffset>(&seek.from);
  for (const ModelEvent* const event : matching(model(), seek.selector, 0)) {
    if (event->position > first || event->log_index > ended_at) { return; }
    const bool is_wanted = offset != nullptr ? event->offset >= offset->offset.value
                                             : event->time_ms >= std::get<broker::FromTime>(seek.from).time_ms;
    if (event->position == first ? !is_wanted : is_wanted && !event->is_gone(ended_at)) {
      return world_.checkers->verdict.fail(
          "a reader of " + seek.selector.text() + "from " + (offset != nullptr ? "an offset" : "a time") +
          " begins at position " + std::to_string(first) + ", which is wrong by " + std::to_string(event->position));
    }
  }
}

void Seeker::check_last(const Seek& seek, std::uint64_t first, raft::Index ended_at) {
  const std::uint64_t count = std::get<broker::FromLast>(seek.from).count;
  std::uint64_t at_least = 0;
  std::uint64_t at_most = 0;
  std::uint64_t holes_before = 0;  // the read may have begun with these: compacted, or removed before it got them
  bool has_more = false;
  for (const ModelEvent* const event : matching(model(), seek.selector, 0)) {
    const bool is_there = was_always_there(*event, seek.begun_at, ended_at);
    has_more = has_more || (is_there && event->position < first);
    const bool has_gone_since =
        event->position > seek.begun_after.value && was_ever_there(*event, seek.begun_at, ended_at);
    if (event->position < first) {
      holes_before = is_there ? 0 : holes_before + (may_count_as_hole(*event, ended_at) || has_gone_since ? 1 : 0);
    }
    at_least += is_there && event->position >= first ? 1 : 0;
    at_most += event->position >= first && was_ever_there(*event, seek.begun_at, ended_at) ? 1 : 0;
  }
  if (at_least > count || (has_more && at_most + holes_before < count)) {
    world_.checkers->verdict.fail("a reader of the last " + std::to_string(count) + " of " + seek.selector.text() +
                                  "begins at position " + std::to_string(first) + ", and gets " +
                                  std::to_string(at_least) + " to " + std::to_string(at_most));
  }
}

// --- groups

void Seeker::start_group(SimNode& node) {
  const wire::GroupChange change{.group = kLateGroup,
                                 .action = wire::GroupAction::put,
                                 .patterns = draw_patterns(),
                                 .start = wire::GroupStart::time,
                                 .time_ms = draw_time()};
  node.node().write(change, 2'000, [this, time_ms = change.time_ms](const wire::Outcome& outcome) {
    if (const auto* const changed = std::get_if<wire::GroupChanged>(&outcome)) {
      check_soon([this, time_ms, committed = changed->committed] { check_group_start(time_ms, committed); });
    }
  });
}

void Seeker::check_group_start(std::uint64_t time_ms, Position committed) {
  for (const ModelEvent& event : model().events()) {
    if (event.position <= committed.value && event.time_ms >= time_ms && !event.removed_by) {
      return world_.checkers->verdict.fail("a group that starts at time " + std::to_string(time_ms) +
                                           " passes over position " + std::to_string(event.position));
    }
  }
}

void Seeker::declare_group(SimNode& node) {
  const auto& state = node.node().state();
  if (state.level() < wire::Level::declarations) { return; }
  // A group that has gone far can gain hardly any topic, so new ones follow.
  const std::string name = among_ == Among::ending_topics ? "zone-ending-" : "zone-";
  wire::GroupChange change{.group = name + std::to_string(model().events().size() / 2048),
                           .patterns = draw_patterns(),
                           .start = wire::GroupStart::earliest,
                           .start_if_new = true};
  const broker::Group* const found = state.groups().find(change.group);
  const broker::Group known = found == nullptr ? broker::Group{} : *found;
  const broker::Selector before = broker::selector_of(known.patterns);
  change.planned_for = broker::patterns_digest(known.patterns);
  change.clear_to = Position{model().events().size()};
  for (const ModelEvent* const event : matching(model(), broker::selector_of(change.patterns), 0)) {
    if (event->removed_by || before.matches(event->topic)) { continue; }
    change.clear_to = Position{event->position - 1};
    break;
  }
  world_.timeline.after(
      dice_.between(0, 200) * kMillisecond, [this, &node, change, before, was_at = known.committed()] {
        if (retired_ || !node.ready()) { return; }
        node.later(0, [this, &node, change, before, was_at] { write_declaration(node, change, before, was_at); });
      });
}

void Seeker::write_declaration(SimNode& node, const wire::GroupChange& change, const broker::Selector& before,
                               Position was_at) {
  // The group only ever moves forward, and sometimes not beyond what the plan has seen.
  const Position last = node.node().state().last_position();
  const wire::GroupChange commit{.group = change.group,
                                 .action = wire::GroupAction::commit,
                                 .to = std::min(last, change.clear_to + dice_.below(3))};
  node.node().write(commit, 2'000, [](const wire::Outcome& /*outcome*/) {});
  node.node().write(change, 2'000, [this, patterns = change.patterns, before, was_at](const wire::Outcome& outcome) {
    const auto* const changed = std::get_if<wire::GroupChanged>(&outcome);
    if (changed == nullptr || changed->what == wire::GroupWhat::created) { return; }
    ++world_.history.coverage.group_declarations;
    check_soon([this, patterns, before, was_at, committed = changed->committed] {
      if (committed < was_at) { return world_.checkers->verdict.fail("a declaration moves its group back"); }
      for (const ModelEvent* const event : matching(model(), broker::selector_of(patterns), 0)) {
        if (event->position > committed.value || event->removed_by || before.matches(event->topic)) { continue; }
        return world_.checkers->verdict.fail("a group gains a topic behind position " +
                                             std::to_string(event->position));
      }
    });
  });
}

void Seeker::ask_lags(SimNode& node) {
  const auto failures = bucket_failures_of(node);
  node.node().feature<broker::ConsumerGroups>().groups(
      {.count_max = 2}, [this, &node, failures, begun_at = applied_at(node)](std::vector<broker::GroupInfo> groups) {
        if (world_.with_damaged_pack == &node || !failures || bucket_failures_of(node) != failures) { return; }
        for (broker::GroupInfo& group : groups) {
          world_.history.coverage.packed_lags += group.committed < node.node().state().shelf()->last_position ? 1 : 0;
          check_soon([this, group = std::move(group), begun_at, ended_at = applied_at(node)] {
            check_lag(group, begun_at, ended_at);
          });
        }
      });
}

/// In the log, the entry that the group is in may count as a whole.
void Seeker::check_lag(const broker::GroupInfo& group, raft::Index begun_at, raft::Index ended_at) {
  const auto& events = model().events();
  const std::uint64_t committed = group.committed.value;
  const std::uint64_t after = committed == 0 ? 0 : model().position_before(events.at(committed - 1).log_index);
  std::uint64_t at_least = 0;
  std::uint64_t at_most = 0;
  std::uint64_t subtracted = 0;  // withdrawn events that may have left before they were counted
  std::uint64_t oldest_min_ms = UINT64_MAX;
  std::uint64_t oldest_max_ms = UINT64_MAX;
  for (const ModelEvent* const event : matching(model(), broker::selector_of(group), after)) {
    const bool was_stored = event->is_withdrawn && !event->is_omitted(begun_at);
    const bool may_count = was_ever_there(*event, begun_at, ended_at) || (was_stored && event->position <= committed);
    at_most += may_count ? 1 : 0;
    subtracted += (was_stored && event->is_omitted(ended_at)) || event->is_named_late ? 1 : 0;
    if (may_count || was_stored) { oldest_min_ms = std::min(oldest_min_ms, event->time_ms); }
    if (event->position > committed && was_always_there(*event, begun_at, ended_at)) {
      ++at_least;
      oldest_max_ms = std::min(oldest_max_ms, event->time_ms);
    }
  }
  const std::uint64_t oldest_ms = group.oldest_ms.value_or(UINT64_MAX);
  if (group.lag + subtracted < at_least || group.lag > at_most || oldest_ms < oldest_min_ms ||
      (group.lag > 0 && oldest_ms > oldest_max_ms)) {
    world_.checkers->verdict.fail("group " + group.name + " behind position " + std::to_string(committed) +
                                  " has a lag of " + std::to_string(group.lag) + " since " + std::to_string(oldest_ms) +
                                  ", not of " + std::to_string(at_least) + " to " + std::to_string(at_most) +
                                  " since " + std::to_string(oldest_min_ms) + " to " + std::to_string(oldest_max_ms));
  }
}

}  // namespace weir::sim
