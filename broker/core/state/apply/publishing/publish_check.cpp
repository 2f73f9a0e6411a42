#include "broker/core/state/apply/publishing/publish_check.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/apply/copy_rules.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "raft/check.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] EventOrigin origin_of_request(const wire::PublishView& events, const wire::RequestView& request) {
  if (request.copy && !request.producer && request.takes.empty()) { return kFromStandby; }
  if (!request.producer) { return request.takes.empty() ? kFromClient : kFromSchedule; }
  if (!request.takes.empty()) { return kFromCommit; }
  return events.topics()[events.topic_number(request.first_event)] == kStagingTopic ? kForStaging : kFromProducer;
}

}  // namespace

/// Delayed, committed and copied events were checked when they were accepted, so few rules hold for them.
std::span<const PublishCheck::Rule> PublishCheck::rules() {
  constexpr unsigned kRecords = kFromProducer | kForStaging;
  constexpr unsigned kNew = kFromClient | kRecords;
  constexpr wire::Level kWhole = wire::Level::whole_transactions;
  using Check = PublishCheck;
  constexpr unsigned kKeyed = kNew | kFromCommit | kFromSchedule | kFromStandby;
  static constexpr std::array kRules{
      Rule{.of_request = &Check::batches_have_their_turn, .origins = kFromCommit},
      Rule{.of_request = &Check::envelope_has_records, .origins = kForStaging},
      Rule{.of_request = &Check::partition_exists, .origins = kRecords},
      Rule{.of_request = &Check::sequence_continues, .origins = kRecords},
      Rule{.of_request = &Check::records_fit_topic, .origins = kRecords},
      Rule{.of_events = &Check::events_are_in_their_partitions,
           .count = &Check::partitioned_events,
           .origins = kFromClient | kFromSchedule | kFromStandby},
      Rule{.of_request = &Check::batch_key_is_looked_up, .origins = kKeyed},
      Rule{.of_events = &Check::events_are_recalled, .count = &Check::events_to_recall, .origins = kKeyed},
      Rule{.of_request = &Check::batch_key_is_new, .origins = kKeyed},
      Rule{.of_events = &Check::committed_records_are_new_or_duplicates,
           .count = &Check::all_events,
           .origins = kFromCommit},
      Rule{.of_request = &Check::events_are_due, .origins = kFromSchedule},
      Rule{.of_events = &Check::events_are_new_or_duplicates, .count = &Check::all_events, .origins = kNew},
      Rule{.of_events = &Check::copies_fit_their_topics, .count = &Check::all_events, .origins = kFromStandby},
      Rule{.of_events = &Check::staged_ids_are_free,
           .count = &Check::staged_records,
           .origins = kForStaging,
           .since = kWhole},
      Rule{.of_request = &Check::staged_ids_have_room, .origins = kForStaging, .since = kWhole},
      Rule{.of_request = &Check::expectations_hold, .origins = kNew | kFromStandby},
      Rule{.of_request = &Check::commits_hold, .origins = kNew | kFromStandby},
      Rule{.of_request = &Check::tables_have_room, .origins = kNew},
      Rule{.of_events = &Check::no_commit_is_in_the_way,
           .count = &Check::contested_events,
           .origins = kFromClient | kFromProducer | kFromStandby,
           .since = kWhole},
  };
  return kRules;
}

PublishCheck::PublishCheck(const StateView& state, const EntryStore& store, const DecodedEntryPtr& entry,
                           const IdHashes& hashes, const Past& past)
    : state_(state),
      tables_(state.tables()),
      topics_(state.topics()),
      search_(state),
      store_(store),
      entry_(entry),
      events_(*entry->publish()),
      hashes_(hashes),
      past_(past),
      may_be_in_log_(hashes.may_be_in_log(state.ids().index())),
      partition_counts_(store.may_be_partitioned() ? events_.topics().size() : 0) {}

void PublishCheck::begin(std::uint32_t request) {
  WEIR_CHECK(request < events_.request_count() && !response_, entry_->index, request);
  request_number_ = request;
  plan_.request = events_.request(request);
  WEIR_CHECK(ordinal_of(all_events()) <= events_.event_count(), entry_->index, request);
  plan_.origin = origin_of_request(events_, plan_.request);
  plan_.skipped.clear();
  plan_.staging.reset();
  plan_.overtaken.clear();
  retried_events_ = 0;
  place_ = {};
  recall_.reset();
  siblings_.begin(plan_.request.event_count);
  marks_ = {};
  needs_ = {};
}

bool PublishCheck::searches_index() const {
  const auto first = may_be_in_log_.begin() + plan_.request.first_event;
  const auto last = first + plan_.request.event_count;
  return plan_.origin == kForStaging || std::find(first, last, true) != last;
}

PublishCheck::Progress PublishCheck::resume(Budget& budget) {
  const wire::Level level = state_.level();
  for (const std::span<const Rule> all = rules(); place_.rule < all.size(); place_ = {.rule = place_.rule + 1}) {
    const Rule& rule = all[place_.rule];
    if ((rule.origins & plan_.origin) == 0 || level < rule.since) { continue; }
    if (!run(rule, budget)) { return Progress::unfinished; }
    if (response_) { return Progress::responded; }
  }
  WEIR_CHECK(plan_.staging.has_value() == (plan_.origin == kForStaging), entry_->index, plan_.origin);
  WEIR_CHECK(!recall_ && retried_events_ == 0, entry_->index, request_number_);
  return Progress::passed;
}

bool PublishCheck::run(const Rule& rule, Budget& budget) {
  if (rule.of_request != nullptr) {
    response_ = (this->*rule.of_request)();
    return true;
  }
  const std::uint32_t count = (this->*rule.count)();
  WEIR_CHECK(place_.event <= count, entry_->index, place_.event, count);
  const std::uint32_t first = place_.event;
  place_.event += budget.spend_up_to(count - first);
  if (place_.event > first) { response_ = (this->*rule.of_events)(Numbers(first, place_.event)); }
  return response_ || place_.event == count;
}

wire::Outcome PublishCheck::take_outcome() {
  WEIR_CHECK(response_.has_value(), entry_->index, request_number_);
  return *std::exchange(response_, std::nullopt);
}

/// EntryStore walks the events and this list side by side, and copies a sibling's result.
void PublishCheck::skip(const SkippedEvent& event) {
  WEIR_CHECK(event.ordinal >= ordinal_of(0) && event.ordinal < ordinal_of(all_events()), entry_->index, event.ordinal);
  WEIR_CHECK(plan_.skipped.empty() || plan_.skipped.back().ordinal < event.ordinal, entry_->index, event.ordinal);
  WEIR_CHECK(event.why != SkippedEvent::Why::duplicate_of_sibling ||
                 (event.sibling >= ordinal_of(0) && event.sibling < event.ordinal),
             entry_->index, event.ordinal, event.sibling);
  plan_.skipped.push_back(event);
}

// --- rules about each event

/// The leader has placed the events by the partitions that it knew of then.
PublishCheck::Response PublishCheck::events_are_in_their_partitions(Numbers numbers) {
  for (const std::uint32_t number : numbers) {
    const std::uint32_t ordinal = ordinal_of(number);
    const auto [topic, partition] = values::split_partition(topic_of(ordinal));
    WEIR_CHECK(events_.topic_number(ordinal) < partition_counts_.size(), entry_->index, ordinal);
    std::uint32_t& count = partition_counts_[events_.topic_number(ordinal)];
    if (count == 0) { count = std::max(1U, topics_.partition_count(topic)); }
    if (state_.level() >= wire::Level::standby && events_.is_placed(ordinal)) {
      if (partition < count) { continue; }
      return wire::refusal(wire::RefusalKind::no_topic, partition_text(topic_of(ordinal)) + " not found");
    }
    const std::string_view key = events_.key(ordinal);
    if (partition >= count || (count > 1 && !key.empty() && partition != partition_of_key(key, count))) {
      return wire::refusal(wire::RefusalKind::moved_on, "the partitions of topic '" + std::string(topic) +
                                                            "' have just changed; nothing was stored, retry");
    }
  }
  return std::nullopt;
}

/// All or nothing: the leader retries without those that were cancelled meanwhile.
PublishCheck::Response PublishCheck::events_are_due() {
  const std::vector<wire::Take>& takes = plan_.request.takes;
  WEIR_CHECK(!takes.empty() && !plan_.request.producer, entry_->index);
  std::set<Position> seen;
  const auto may_take = [&](const wire::Take& take) {
    const Schedule::Row* const row = tables_.schedule.find(take.position);
    if (row == nullptr) { return ends_timer(take) && seen.insert(take.position).second; }
    return seen.insert(take.position).second &&
           (store_.is_envelope(take.ordinal) || row->second.due_ms <= state_.time_ms());
  };
  if (takes.size() == plan_.request.event_count && std::ranges::all_of(takes, may_take)) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::moved_on, "an event is not due, or no longer scheduled");
}

bool PublishCheck::ends_timer(const wire::Take& take) const {
  const auto topic = store_.is_envelope(take.ordinal) ? std::nullopt : topics_.find(destination(events_, take.ordinal));
  if (!topic || topics_[*topic].closed) { return false; }
  const KeyTimers::Timer* const timer = tables_.key_timers.find(*topic, events_.key(take.ordinal));
  return timer != nullptr && timer->position == take.position && timer->due_ms() <= state_.time_ms();
}

PublishCheck::Response PublishCheck::events_are_new_or_duplicates(Numbers numbers) {
  const bool has_ids_in_memory = search_.has_ids_in_memory();
  for (const std::uint32_t number : numbers) {
    const std::uint32_t ordinal = ordinal_of(number);
    if (may_be_in_log_[ordinal] || has_ids_in_memory) {
      Duplicate duplicate = check_id(ordinal);
      if (!duplicate) { return std::move(duplicate.error()); }
      if (duplicate->has_value()) {
        skip(**duplicate);
        continue;
      }
    }
    if (auto refused = check_new(ordinal)) { return *std::move(refused); }
  }
  return std::nullopt;
}

/// The other cluster may have forgotten an id that this one still knows, so no id refuses a copy.
PublishCheck::Response PublishCheck::copies_fit_their_topics(Numbers numbers) {
  WEIR_CHECK(plan_.request.copy.has_value(), entry_->index);
  for (const std::uint32_t number : numbers) {
    const std::uint32_t ordinal = ordinal_of(number);
    if (has_envelopes(topic_of(ordinal))) {
      return wire::refusal(wire::RefusalKind::malformed, "a copy cannot be delayed");
    }
    const Duplicate duplicate = plan_.request.copy->stores_duplicates ? std::nullopt : check_id(ordinal);
    if (duplicate && duplicate->has_value()) {
      skip(**duplicate);
    } else if (auto refused = check_new(ordinal)) {
      return *std::move(refused);
    }
  }
  return std::nullopt;
}

std::optional<wire::Refused> PublishCheck::check_new(std::uint32_t ordinal) {
  WEIR_CHECK(plan_.request.takes.empty(), entry_->index, ordinal);
  if (store_.has_marks() || topics_.has_closed()) {
    if (auto refused = marks_.check(tables_, events_, ordinal)) {
      refused->event = ordinal - plan_.request.first_event;
      return refused;
    }
  }
  if (topics_.has_dedup_settings()) { count_forever(destination(events_, ordinal), id_of(ordinal)); }
  if (!store_.is_envelope(ordinal)) { return std::nullopt; }
  if (!open_envelope(events_.event(ordinal), state_.time_ms())) {
    return wire::refusal(wire::RefusalKind::malformed, "a delayed event lacks its topic or its time");
  }
  needs_.scheduled.memory += Schedule::memory_of(id_of(ordinal));
  if (state_.level() >= wire::Level::marks && !events_.key(ordinal).empty()) {
    needs_.scheduled.memory += Schedule::kKeyBytes;
  }
  needs_.scheduled.payload += store_.delayed_bytes(ordinal);
  return std::nullopt;
}

void PublishCheck::count_forever(std::string_view topic, const EventId& id) {
  if (needs_.without_room || id.id.empty() || topics_.dedup_of_new(topic).kind != wire::Setting::Kind::forever) {
    return;
  }
  needs_.forever_bytes += ForeverIds::bytes_of(id);
  if (!tables_.ids.forever().has_room(needs_.forever_bytes)) { needs_.without_room = topic; }
}

// --- rules about the request

PublishCheck::Response PublishCheck::expectations_hold() {
  if (plan_.request.expectations.empty() || is_retry()) { return std::nullopt; }
  std::string_view before;
  for (const auto& expectation : plan_.request.expectations) {
    if (expectation.topic == kIncarnationName && state_.level() >= wire::Level::incarnations) {
      if (state_.incarnation(values::whole_topic(before)).value == expectation.next.value) { continue; }
      return wire::Refused{.kind = wire::RefusalKind::expectation_failed,
                           .event = 0,
                           .offset = store_.next_offset(before),
                           .detail = "the tag belongs to an earlier topic of this name; HEAD returns the current tag"};
    }
    if (expectation.topic == kLastRemovalName && state_.level() >= wire::Level::selected_removals) {
      if (may_store_copies(tables_.removed_events, events_, plan_.request, raft::Index{expectation.next.value})) {
        continue;
      }
      return wire::refusal(wire::RefusalKind::moved_on, "events were removed meanwhile; nothing was stored, try again");
    }
    const bool names_partition = before == kPartitionName || values::is_later_partition(expectation.topic);
    if (!names_partition && state_.level() >= wire::Level::named_partitions &&
        has_partitions(topics_, expectation.topic)) {
      return needs_partition(expectation.topic);
    }
    before = expectation.topic;
    if (values::is_later_partition(expectation.topic) && !topics_.has_partition(expectation.topic)) {
      return wire::refusal(wire::RefusalKind::no_topic, partition_text(expectation.topic) + " not found");
    }
    if (const Offset next = store_.next_offset(expectation.topic); next != expectation.next) {
      return wire::Refused{.kind = wire::RefusalKind::expectation_failed,
                           .event = 0,
                           .offset = next,
                           .detail = partition_text(expectation.topic) + ": next offset is " +
                                     std::to_string(next.value) + ", not " + std::to_string(expectation.next.value)};
    }
  }
  return store_.may_be_partitioned() ? check_expected_partitions(events_, plan_.request) : std::nullopt;
}

PublishCheck::Response PublishCheck::commits_hold() {
  if (!store_.is_batch()) { return std::nullopt; }
  const Groups::With with = is_retry() ? Groups::With::nothing_new : Groups::With::new_events;
  for (const auto& commit : plan_.request.commits) {
    if (auto refused = tables_.groups.check(commit, state_.now(), with)) { return *std::move(refused); }
  }
  return std::nullopt;
}

PublishCheck::Response PublishCheck::tables_have_room() {
  if (needs_.without_room) { return tables_.ids.no_room_forever(*needs_.without_room); }
  if (needs_.scheduled.memory == 0) { return std::nullopt; }
  const std::uint64_t replaced_bytes = tables_.replaced_ids.rows().size() * Schedule::memory_of({});
  return tables_.schedule.refuse(
      {.memory = needs_.scheduled.memory + replaced_bytes, .payload = needs_.scheduled.payload});
}

}  // namespace weir::broker
