#include "broker/http/routes/topic_dry_run.hpp"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "broker/core/features/admin/admin.hpp"
#include "broker/core/state/query/omitted_settings.hpp"
#include "broker/core/state/query/topic_condition.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/topic_defaults.hpp"
#include "broker/http/api/uncounted_effects.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/http/routes/topic_json.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/metrics/topic_counts.hpp"
#include "broker/service/session/barrier.hpp"
#include "values/partition_name.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace asio = boost::asio;

namespace {

constexpr std::size_t kDryRunTopicsListed = 100;

/// The settings that would be in force for a topic. Empty: it would be removed.
using SettingsAfter = std::function<std::optional<wire::TopicSettings>(const TopicInfo&)>;
using WouldLose = std::expected<std::uint64_t, Failure>;

struct DryRunLosses {
  std::uint64_t topics = 0;
  std::uint64_t events = 0;
  std::string listed;

  void add(const TopicInfo& topic, std::uint64_t lost, bool is_removed) {
    events += lost;
    if (++topics > kDryRunTopicsListed) { return; }
    JsonObject object(listed += listed.empty() ? "" : ",");
    object.text("topic", topic.name).number("events", lost).number("of", retained_events(topic));
    object.raw("removed", is_removed ? "true" : "false").end();
  }
};

/// Of the first event that was stored at `time_ms` or later; `end` if there is none.
asio::awaitable<std::expected<Offset, Failure>> offset_at(std::shared_ptr<NetThread> thread, std::string partition,
                                                          std::uint64_t time_ms, Offset end) {
  const auto [topic, number] = values::split_partition(partition);
  const auto selector = std::make_shared<const Selector>(Selector{.patterns = {Pattern::partition(topic, number)}});
  const From from = FromTime{.time_ms = time_ms};
  const auto start = co_await thread->gateway().call(&Node::start_read, *selector, from);
  if (!start) { co_return std::unexpected(failure_of(start.error())); }
  for (ReadState state = start->state;;) {
    auto read = [&](auto done) {
      thread->gateway().read(selector, state, ReadLimits{.events_max = 1}, thread->executor(), std::move(done));
    };
    const auto batch = co_await call_and_wait<std::expected<ReadBatch, ReadError>>(std::move(read));
    if (!batch) { co_return std::unexpected(failure_of(batch.error())); }
    if (!batch->events.empty()) { co_return batch->events.front().offset; }
    if (batch->up_to_date) { co_return end; }
    state = batch->next;
  }
}

/// Each partition has the limits for itself. That of bytes is applied as if all events had the same size.
asio::awaitable<WouldLose> beyond_retention(std::shared_ptr<NetThread> thread, TopicInfo topic,
                                            RetentionLimits limits) {
  const std::uint64_t oldest_ms = limits.age_ms == 0 ? 0 : wall_clock_ms() - std::min(wall_clock_ms(), limits.age_ms);
  if (topic.last_time_ms < oldest_ms) { co_return retained_events(topic); }
  if (topic.partitions.empty()) { topic.partitions.push_back({topic.first_offset, topic.next_offset, topic.bytes}); }
  std::uint64_t lost = 0;
  for (std::uint32_t number = 0; number < topic.partitions.size(); ++number) {
    const PartitionInfo partition = topic.partitions[number];
    const std::uint64_t count = partition.next_offset - partition.first_offset;
    std::uint64_t kept = limits.count == 0 ? count : std::min(count, limits.count);
    if (limits.bytes != 0 && partition.bytes > limits.bytes) {
      const double share = static_cast<double>(limits.bytes) / static_cast<double>(partition.bytes);
      kept = std::min(kept, static_cast<std::uint64_t>(share * static_cast<double>(count)));
    }
    if (oldest_ms != 0 && kept > 0) {
      std::string name = values::partition_name(topic.name, number);
      const auto first = co_await offset_at(thread, std::move(name), oldest_ms, partition.next_offset);
      if (!first) { co_return std::unexpected(first.error()); }
      kept = std::min(kept, partition.next_offset - std::min(*first, partition.next_offset));
    }
    lost += count - kept;
  }
  co_return lost;
}

asio::awaitable<Decision> foresee_condition(std::shared_ptr<NetThread> thread, wire::TopicChange asked) {
  if (!asked.expected && !asked.must_exist) { co_return Decision{}; }
  const auto selector = std::make_shared<const Selector>(Selector{.patterns = {Pattern::partition(asked.topic, 0)}});
  const From from = FromLatest{};
  const auto start = co_await thread->gateway().call(&Node::start_read, *selector, from);
  if (!start) { co_return std::unexpected(failure_of(start.error())); }
  const TopicVersion version{start->topic_exists ? start->partitions : 0, start->next_offset, start->incarnation};
  if (const auto refused = check_condition(asked, version)) {
    co_return std::unexpected(failure_of(*refused, Retry::safe));
  }
  co_return Decision{};
}

/// A change that tightens no limit deletes nothing that retention would not delete anyway.
bool is_stricter(const RetentionLimits& after, const RetentionLimits& before) {
  const auto is_lower = [](std::uint64_t limit, std::uint64_t other) {
    return limit != 0 && (other == 0 || limit < other);
  };
  return is_lower(after.age_ms, before.age_ms) || is_lower(after.bytes, before.bytes) ||
         is_lower(after.count, before.count);
}

/// A topic that gets its first window loses nothing by that if it is younger than the window.
bool loses_ids(const TopicInfo& topic, const wire::TopicSettings& before, const wire::TopicSettings& after,
               const RetentionLimits& broker) {
  const bool is_young = before.dedup_ms == wire::Setting{} && after.dedup_ms.kind == wire::Setting::Kind::value &&
                        topic.since_ms + after.dedup_ms.value > wall_clock_ms();
  return !is_young && keeps_ids_for_less(before, after, broker);
}

/// The next topics that may match. A single topic is looked up, as any number of names may begin with its own.
asio::awaitable<TopicPage> next_candidates(std::shared_ptr<NetThread> thread, Pattern pattern, std::string after) {
  TopicPage page;
  if (pattern.is_topic()) {
    auto known = co_await thread->gateway().call(&Node::topic, pattern.text());
    if (known) { page.topics.push_back(*std::move(known)); }
  } else {
    const TopicQuery query{.prefix = std::string(pattern.prefix()), .after = std::move(after)};
    page = co_await thread->gateway().call(&Node::topics, query);
  }
  co_return page;
}

/// The members `before` and `after` of a response.
struct SettingsChange {
  std::string before = "null";
  std::string after = "null";
};

std::string row_settings_json(const Defaults::Row* row) {
  return row == nullptr ? "null" : pattern_settings_json(row->settings, row->senders, row->quota);
}

SettingsChange change_of_topic(const std::optional<TopicInfo>& known, const wire::TopicChange& asked,
                               const NetThread& thread) {
  const wire::SenderSettings senders = thread.senders().own(asked.topic);
  const KafkaConfigs configs = thread.kafka_configs()->of(asked.topic);
  TopicInfo after = known.value_or(TopicInfo{});
  after.settings = asked.applied_to(after.settings);
  if (asked.partitions > 1) { after.partitions.resize(asked.partitions); }
  const bool keeps_others = asked.action == wire::TopicAction::change;
  return {.before = known ? own_settings_json(*known, senders, configs) : "null",
          .after = own_settings_json(after, asked.senders.applied_to(keeps_others ? senders : wire::SenderSettings{}),
                                     asked.kafka_configs ? KafkaConfigs::of(*asked.kafka_configs) : configs)};
}

/// The topic may be compacted before or after the change, as the defaults that it assumes may be set later.
std::vector<ConfigLoss> losses_by_configs(const TopicInfo& topic, const wire::TopicChange& asked,
                                          const Defaults& assumed, const NetThread& thread) {
  const bool is_compacted = thread.senders().defaults.in_force(topic.name, topic.settings).compact == true ||
                            assumed.in_force(topic.name, asked.applied_to(topic.settings)).compact == true;
  if (!asked.kafka_configs || !is_compacted) { return {}; }
  return config_losses(thread.kafka_configs()->of(topic.name), KafkaConfigs::of(*asked.kafka_configs),
                       thread.limits().tombstones_ms);
}

Answer tally_losses(std::shared_ptr<NetThread> thread, Pattern pattern, SettingsAfter settings_of,
                    UncountedEffects uncounted, std::optional<SettingsChange> change) {
  const RetentionLimits broker = thread->limits().retention;
  DryRunLosses losses;
  std::string next_after;
  do {
    TopicPage page = co_await next_candidates(thread, pattern, next_after);
    for (const TopicInfo& topic : page.topics) {
      if (!pattern.matches(topic.name)) { continue; }
      const std::optional<wire::TopicSettings> after = settings_of(topic);
      WouldLose lost = retained_events(topic);
      if (after) {
        const wire::TopicSettings before =
            thread->senders().defaults.effective(topic.name, topic.settings, thread->kafka_configs()->of(topic.name));
        uncounted.add_change(before, *after);
        if (loses_ids(topic, before, *after, broker)) { uncounted.add_shorter_dedup(); }
        if (!is_stricter(limits_of(broker, *after), limits_of(broker, before))) { continue; }
        lost = co_await beyond_retention(thread, topic, limits_of(broker, *after));
      } else {
        uncounted.add_removal();
      }
      if (!lost) { co_return to_response(lost.error()); }
      if (*lost > 0 || !after) { losses.add(topic, *lost, !after); }
    }
    next_after = std::move(page.next_after);
  } while (!next_after.empty());
  Response response = json_response({});
  JsonObject object(response.body);
  object.raw("dry_run", "true").number("topics", losses.topics).number("events", losses.events);
  object.raw("losses", '[' + losses.listed + ']');
  if (const std::string effects = uncounted.json(); !effects.empty()) { object.raw("not_counted", effects); }
  if (change) { object.raw("before", change->before).raw("after", change->after); }
  object.end();
  response.body += '\n';
  response.is_dry_run = true;
  co_return response;
}

}  // namespace

ChangeOptions change_options(const Request& request, const NetThread& thread) {
  return {.timeout_ms = timeout_ms_of(request, thread), .is_dry_run = request.inputs[in::kDryRun]};
}

void add_capacity(Response& response, const CapacityUses& uses) {
  if (!response.is_dry_run || uses.empty()) { return; }
  std::string json;
  JsonArray rows(json);
  for (const CapacityUse& use : uses) {
    JsonObject object(rows.next());
    object.text("of", use.of).number("needs", use.needs).number("used", use.used).number("limit", use.limit).end();
  }
  rows.end();
  add_last_member(response.body, "capacity", json);
}

Answer dry_run_change(std::shared_ptr<NetThread> thread, wire::TopicChange asked,
                      std::vector<wire::TopicChange> assumed, std::uint32_t timeout_ms) {
  const auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return to_response(passed.error()); }
  const Decision foreseen = co_await foresee_condition(thread, asked);
  if (!foreseen) { co_return to_response(foreseen.error()); }
  const auto status = co_await thread->status();
  Defaults defaults = thread->senders().defaults;
  SettingsChange change{.before = row_settings_json(defaults.find(asked.topic))};
  if (asked.is_of_pattern()) { assumed.push_back(asked); }
  for (const wire::TopicChange& each : assumed) {
    const wire::Outcome outcome = defaults.change(each, status->level.in_force);
    if (const auto* refused = std::get_if<wire::Refused>(&outcome)) {
      co_return to_response(failure_of(*refused, Retry::safe));
    }
  }
  const auto refused = co_await thread->gateway().call(&Admin::foresee, asked, defaults);
  if (refused) { co_return to_response(failure_of(*refused, Retry::safe)); }
  UncountedEffects uncounted;
  if (asked.is_of_pattern()) {
    const Defaults::Row* const row = defaults.find(asked.topic);
    if (row != nullptr) { uncounted.add_future(row->settings); }
    change.after = row_settings_json(row);
  } else {
    const auto known = co_await thread->gateway().call(&Node::topic, asked.topic);
    const bool needs_topic = asked.action == wire::TopicAction::remove || asked.action == wire::TopicAction::change;
    if (!known && needs_topic) { co_return to_response(not_found("topic '" + asked.topic + "' not found")); }
    if (!known) { uncounted.add_future(defaults.in_force(asked.topic, asked.settings)); }
    if (known) { uncounted.add_of_configs(losses_by_configs(*known, asked, defaults, *thread)); }
    change = change_of_topic(known, asked, *thread);
  }
  const auto shown = asked.action == wire::TopicAction::remove ? std::nullopt : std::optional(change);
  const SettingsAfter settings_of = [&](const TopicInfo& topic) -> std::optional<wire::TopicSettings> {
    if (!asked.is_of_pattern() && asked.action == wire::TopicAction::remove) { return std::nullopt; }
    const bool keeps_own = asked.is_of_pattern() || asked.action == wire::TopicAction::create;
    const KafkaConfigs configs = asked.kafka_configs && !keeps_own ? KafkaConfigs::of(*asked.kafka_configs)
                                                                   : thread->kafka_configs()->of(topic.name);
    return defaults.effective(topic.name, keeps_own ? topic.settings : asked.applied_to(topic.settings), configs);
  };
  const CapacityUses uses = co_await thread->gateway().call(&Admin::capacity_for_topic, asked, defaults);
  Response response = co_await tally_losses(thread, Pattern::parse(asked.topic).value(), settings_of, uncounted, shown);
  add_capacity(response, uses);
  co_return response;
}

Answer dry_run_removal(std::shared_ptr<NetThread> thread, Pattern pattern, std::uint32_t timeout_ms) {
  const auto passed = co_await pass_barrier(thread, timeout_ms);
  if (!passed) { co_return to_response(passed.error()); }
  const SettingsAfter removes_all = [](const TopicInfo& /*topic*/) { return std::nullopt; };
  const UncountedEffects none;
  co_return co_await tally_losses(thread, pattern, removes_all, none, std::nullopt);
}

}  // namespace weir::broker::http
