#include "broker/core/history/shelf/pack_rules.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/names/internal_topics.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] bool has_erased_keys_of(const Tables& tables, TopicId topic) {
  const auto row = tables.erased_keys.rows().lower_bound(ErasedKey::Key(topic, {}));
  return row != tables.erased_keys.rows().end() && row->first.first == topic;
}

}  // namespace

bool RuleCopy::go_on(const LocalState& state, std::size_t looks) {
  const Topics& topics = state.topics();
  if (!std::exchange(has_begun_, true)) {
    known_to_ = state.last_position();
    known_at_ = state.applied_index();
    rows_from_ = topics.rows_from();
    lasting_from_ = topics.lasting_from();
    dedup_rule_since_ = state.level_since(wire::Level::dedup_rule).value_or(raft::Index{kNumberLimit});
    if (topics.forgotten().count() > 0) { of_others_ = {.created_at = known_at_.next(), .created_after = known_to_}; }
  }
  for (auto topic = topics.first_from(next_); topic; topic = topics.first_from(next_)) {
    if (looks-- == 0) { return false; }
    add(state, *topic, topics[*topic].name);
    next_ = topic->next();
  }
  // One that is forgotten during the copy may come twice, with the same rule.
  const RuleHistory& history = topics.rule_history();
  for (auto each = history.forgotten().lower_bound(next_forgotten_); entry_ && each != history.forgotten().end();
       ++each) {
    if (looks-- == 0) { return false; }
    if (history.as_of(*entry_, each->first) != nullptr) { add(state, each->first, each->second); }
    next_forgotten_ = each->first.next();
  }
  return true;
}

void RuleCopy::add(const LocalState& state, TopicId topic, std::string_view name) {
  const Topics& topics = state.topics();
  const TopicRule rule = entry_ ? topics.rule_as_of(*entry_, topic) : topics[topic].rule();
  if (rule.created_at.value > entry_.value_or(known_at_.value)) { return; }
  const bool is_compacted = topics[topic].settings.compact == true;
  const TopicRule keeps_all{.created_at = rule.created_at, .created_after = rule.created_after};
  const bool has_erased_keys =
      topics[topic].closed && state.level() >= wire::Level::exact_floors && has_erased_keys_of(state.tables(), topic);
  const bool has_usage =
      has_usage_ && (is_compacted || topics[topic].has_holes) && topics.defaults().limits_bytes_of(name);
  if (rule != keeps_all || is_compacted || has_usage || has_erased_keys || of_others_ != TopicRule{}) {
    rules_.push_back({.topic = topic,
                      .name = std::string(name),
                      .rule = rule,
                      .is_compacted = is_compacted,
                      .has_erased_keys = has_erased_keys});
  }
  if (has_usage) { rules_.back().usage = packed_usage(state, topic, state.shelf()->last_position); }
}

PackRules::PackRules(RuleCopy copy) : copy_(std::move(copy)) {
  if (!std::ranges::is_sorted(copy_.rules_, {}, &RuleCopy::Named::topic)) {
    std::ranges::sort(copy_.rules_, {}, &RuleCopy::Named::topic);
  }
  by_name_.reserve(copy_.rules_.size());
  for (const RuleCopy::Named& named : copy_.rules_) { by_name_.emplace(named.name, &named); }
}

const TopicRule& PackRules::rule(std::string_view topic) const {
  const auto found = by_name_.find(topic);
  return found == by_name_.end() ? copy_.of_others_ : found->second->rule;
}

const RuleCopy::Named* PackRules::find(std::string_view topic) const {
  const auto found = by_name_.find(topic);
  return found == by_name_.end() ? nullptr : found->second;
}

bool PackRules::is_compacted(std::string_view topic) const {
  const RuleCopy::Named* const named = find(topic);
  return named != nullptr && named->is_compacted;
}

TopicRule PackRules::rule(TopicId topic) const {
  const auto found = std::ranges::lower_bound(copy_.rules_, topic, {}, &RuleCopy::Named::topic);
  if (found != copy_.rules_.end() && found->topic == topic) { return found->rule; }
  return {.first_offset = Offset{has_forgotten() ? kNumberLimit : 0}};
}

Offset PackRules::first_offset(std::string_view topic, Position position) const {
  if (position > copy_.known_to_) { return {}; }
  const TopicRule& own = rule(topic);
  return position <= own.created_after ? Offset{kNumberLimit} : own.first_offset;
}

bool PackRules::keeps(const storage::packs::Id& id) const {
  if (id.log_index > copy_.known_at_) { return true; }
  if (id.kind == storage::packs::IdKind::batch_key) {
    const auto results = decode_batch_results(id.detail);
    return results && results->is_kept(id.log_index, id.time_ms, key_horizon());
  }
  const TopicRule& own = rule(id.topic);
  const Horizon& horizon = copy_.horizon_;
  if (id.kind == storage::packs::IdKind::replaced) {
    return own.knows_replaced(id.log_index, id.time_ms, horizon.time_ms, horizon.leaps);
  }
  if (id.kind != storage::packs::IdKind::event) { return keeps_claim(id, own); }
  return id.log_index >= own.created_at && own.knows_id(id.offset, id.time_ms, horizon.time_ms, horizon.leaps);
}

bool PackRules::is_loose_key(const storage::packs::Id& key) const {
  const auto results = decode_batch_results(key.detail);
  return results && results->last_offsets.empty() && !results->is_held(key.log_index, key.time_ms, key_horizon());
}

bool PackRules::keys_may_outlast(TopicId topic) const {
  const RuleCopy::Named* const envelopes = find(kScheduleTopic);
  return rule(topic).has_window() || (envelopes != nullptr && envelopes->topic == topic);
}

KeyHorizon PackRules::key_horizon() const {
  return {.rule_of = [this](std::string_view topic) { return rule(topic); },
          .now_ms = copy_.horizon_.time_ms,
          .leaps = copy_.horizon_.leaps,
          .lasting_from = copy_.lasting_from_};
}

bool PackRules::keeps_claim(const storage::packs::Id& id, const TopicRule& own) const {
  const Horizon& horizon = copy_.horizon_;
  if (id.log_index < horizon.claims_before || id.time_ms < horizon.claims_before_ms) { return false; }
  const auto is_in_window = [&](const TopicRule& rule) {
    return id.time_ms >= rule.claims_from(horizon.time_ms, horizon.leaps, horizon.aged_before_ms);
  };
  if (id.log_index < own.created_at) {
    if (id.log_index >= copy_.rows_from_) { return false; }
    // It was made when its name needed no row, and counts again if that row is forgotten.
    if (!own.pinned && is_in_window({})) { return true; }
  }
  return id.log_index >= own.claims_before && is_in_window(own);
}

}  // namespace weir::broker
