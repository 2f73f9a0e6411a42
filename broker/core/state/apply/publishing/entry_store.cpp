#include "broker/core/state/apply/publishing/entry_store.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/apply/copy_rules.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "raft/check.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

EntryStore::EntryStore(const EntryScope& scope, DeltaWriter& delta, const DecodedEntry& entry, const IdHashes& hashes)
    : scope_(scope),
      state_(scope.state),
      tables_(scope.tables),
      topics_(scope.tables.topics),
      delta_(delta),
      entry_(entry),
      events_(*entry.publish()),
      hashes_(hashes),
      envelopes_(
          static_cast<std::size_t>(std::ranges::find(events_.topics(), kScheduleTopic) - events_.topics().begin())),
      has_marks_(state_.level() >= wire::Level::marks && events_.has_marks()),
      may_be_partitioned_(broker::may_be_partitioned(events_, topics_)),
      parts_(events_.topics().size()),
      results_(events_.event_count()) {}

Offset EntryStore::next_offset(std::string_view topic) const {
  if (stored_ > 0 && numbers_.empty()) {
    for (std::uint32_t number = 0; number < events_.topics().size(); ++number) {
      numbers_.emplace(events_.topics()[number], number);
    }
  }
  if (const auto number = numbers_.find(topic); number != numbers_.end()) {
    const Part& part = parts_[number->second];
    if (part.count > 0) { return part.first_offset + part.count; }
  }
  const auto known = topics_.find(topic);
  return known ? topics_.events().next_offset(*known) : Offset{};
}

// --- one request

std::optional<wire::Published> EntryStore::store(const PublishPlan& plan, Budget& budget) {
  const wire::RequestView& request = plan.request;
  if (!std::exchange(cursor_.has_begun, true)) { begin_request(plan); }
  for (; cursor_.event < request.event_count; ++cursor_.event) {
    if (!budget.spend()) { return std::nullopt; }
    const std::uint32_t ordinal = request.first_event + cursor_.event;
    if (cursor_.skipped < plan.skipped.size() && plan.skipped[cursor_.skipped].ordinal == ordinal) {
      skip_event(plan.skipped[cursor_.skipped++]);
    } else {
      store_event(plan, ordinal);
    }
  }
  WEIR_CHECK(cursor_.skipped == plan.skipped.size(), cursor_.skipped, plan.skipped.size());
  cursor_ = {.request = cursor_.request + 1};
  // All results are copied together at the end. Reading each one right after it was written, in pieces, stalls the
  // processor.
  const auto first = results_.begin() + request.first_event;
  wire::Published published{.results = {first, first + static_cast<std::ptrdiff_t>(request.event_count)}};
  if (request.producer && request.producer->id != 0) { remember_batch(plan, published); }
  return published;
}

void EntryStore::begin_request(const PublishPlan& plan) {
  const wire::RequestView& request = plan.request;
  WEIR_CHECK(request.first_event == stored_ + skipped_.size(), request.first_event, stored_, skipped_.size());
  for (const StagedId::Key& key : plan.overtaken) { scope_.transactions.overtake(key); }
  if (plan.origin == kFromCommit || plan.origin == kFromSchedule) {
    (plan.origin == kFromCommit ? deferred_.staged : deferred_.delayed) = request.takes;
  } else if (is_batch()) {
    deferred_.commits = request.commits;
    track_copies(scope_, events_, request);
    if (request.request_id.empty()) { return; }
    const storage::IdHash key = hash_of_batch(request.request_id);
    const storage::IdPlace place{.log_index = entry_.index, .ordinal = cursor_.request};
    const bool is_loose = plan.skipped.size() == request.event_count && state_.level() >= wire::Level::lasting_ids;
    if (!is_loose) { tables_.ids.add(key, place); }
    index_ids();  // the next request may have the same key
    if (is_loose) { tables_.ids.add_claim(key, place, state_.time_ms(), delta_); }
  }
}

void EntryStore::skip(const wire::RequestView& request, std::uint32_t retried_events) {
  for (std::uint32_t i = 0; i < request.event_count; ++i) { skipped_.push_back(request.first_event + i); }
  applied_.duplicates += retried_events;
  ++cursor_.request;
}

void EntryStore::skip_event(const SkippedEvent& skipped) {
  skipped_.push_back(skipped.ordinal);
  if (skipped.why == SkippedEvent::Why::dropped) {
    scope_.transactions.count_dropped(1);
  } else {
    ++applied_.duplicates;
  }
  const bool has_sibling = skipped.why == SkippedEvent::Why::duplicate_of_sibling;
  results_[skipped.ordinal] = (has_sibling ? results_[skipped.sibling] : skipped.original).as_duplicate();
}

void EntryStore::store_event(const PublishPlan& plan, std::uint32_t ordinal) {
  Part& part = parts_[events_.topic_number(ordinal)];
  if (part.count == 0) { begin_part(ordinal); }
  results_[ordinal] = {.offset = part.first_offset + part.count,
                       .position = state_.last_position() + 1 + stored_,
                       .time_ms = state_.time_ms(),
                       .storing = wire::Storing::stored,
                       .partition = part.partition};
  ++part.count;
  part.bytes += static_cast<std::uint32_t>(events_.body_size(ordinal));
  part.last = stored_++;
  if (is_envelope(ordinal) && plan.request.takes.empty()) { schedule_event(plan, ordinal); }
  if (part.has_envelopes) { return; }
  ++applied_.stored;
  if (part.counts_metadata) { count_metadata(part, ordinal); }
  if (has_marks_ || part.has_timers) { follow_marks(plan, ordinal); }
  if (may_be_partitioned_ && events_.body_size(ordinal) == 0) { note_delete(ordinal); }
  if (!part.remembers_ids || events_.id(ordinal).empty()) { return; }
  tables_.ids.add(hashes_[ordinal], {.log_index = entry_.index, .ordinal = ordinal});
  if (part.remembers_forever) { remember_forever(plan, ordinal); }
}

void EntryStore::begin_part(std::uint32_t ordinal) {
  const std::string_view name = topic_of(ordinal);
  Part& part = parts_[events_.topic_number(ordinal)];
  part.topic = topics_.find_or_create(name, entry_.index);
  part.first_offset = topics_.events().next_offset(part.topic);
  topics_.make_room(part.topic);
  part.partition = values::split_partition(name).number;
  part.remembers_ids = topics_.remembers_ids(name);
  part.remembers_forever = topics_[part.topic].settings.dedup_ms.kind == wire::Setting::Kind::forever;
  part.has_envelopes = has_envelopes(name);
  part.has_timers = !tables_.key_timers.empty() && tables_.key_timers.has_any_of(whole_topic_of(ordinal));
  part.counts_metadata = topics_.defaults().has_quotas() && topics_.defaults().limits_bytes_of(name);
}

/// A topic is not closed before the last step, so that no reader finds it closed without its last event.
void EntryStore::end_request() {
  for (const auto& commit : std::exchange(deferred_.commits, {})) {
    static_cast<void>(tables_.groups.commit(commit, state_.now()));
  }
  for (const wire::Take& take : std::exchange(deferred_.delayed, {})) { take_delayed(take); }
  for (const wire::Take& take : std::exchange(deferred_.staged, {})) {
    if (topic_of(take.ordinal) == kStagingTopic) {
      scope_.transactions.moved(take.position, results_[take.ordinal]);
    } else {
      scope_.transactions.take(take.position);
    }
  }
  for (const TopicId topic : std::exchange(deferred_.closed, {})) { topics_.close(topic); }
}

// --- the entry

/// For 65,536 topics, each stage takes milliseconds, and so has a step of its own.
bool EntryStore::finish(Budget& budget) {
  constexpr std::size_t kTopicsPerUnit = 8;
  const std::size_t cost = parts_.size() / kTopicsPerUnit;
  for (; recorded_parts_ < parts_.size(); ++recorded_parts_) {
    Part& part = parts_[recorded_parts_];
    if (part.metadata == 0) { continue; }
    if (!budget.spend()) { return false; }
    record_metadata(part, part.count);
  }
  if (finishing_ == Finishing::make_row) {
    if (!budget.spend(cost)) { return false; }
    row_ = make_row();
    finishing_ = Finishing::write_delta;
  }
  if (finishing_ == Finishing::write_delta) {
    if (!budget.spend(cost)) { return false; }
    if (stored_ > 0) { delta_.add(row_); }
    std::ranges::sort(row_.topics, {}, &TopicPart::topic);
    finishing_ = Finishing::add_row;
  }
  if (!tables_.key_timers.drop_cancelled(budget.all()) || !budget.spend(cost)) { return false; }
  end_request();
  if (stored_ > 0) { topics_.add(row_); }
  return true;
}

EntryRow EntryStore::make_row() {
  WEIR_CHECK(stored_ + skipped_.size() == events_.event_count(), stored_, skipped_.size(), events_.event_count());
  EntryRow row{.log_index = entry_.index,
               .first_position = state_.last_position().next(),
               .stored_count = stored_,
               .time_ms = state_.time_ms(),
               .skipped = std::move(skipped_),
               .topics = {}};
  row.topics.reserve(parts_.size());
  applied_.topics.reserve(parts_.size());
  for (const Part& part : parts_) {
    if (part.count == 0) { continue; }
    WEIR_CHECK(part.first_offset == topics_.events().next_offset(part.topic), part.topic, part.first_offset);
    row.topics.push_back({.topic = part.topic,
                          .first_offset = part.first_offset,
                          .count = part.count,
                          .bytes = part.bytes,
                          .last = part.last});
    applied_.topics.push_back(part.topic);
  }
  return row;
}

}  // namespace weir::broker
