#include "broker/core/state/apply/publishing/publish_check.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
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
  static constexpr std::array kRules{
      Rule{&PublishCheck::batches_have_their_turn, kFromCommit},
      Rule{&PublishCheck::envelope_has_records, kForStaging},
      Rule{&PublishCheck::partition_exists, kRecords},
      Rule{&PublishCheck::sequence_continues, kRecords},
      Rule{&PublishCheck::records_fit_topic, kRecords},
      Rule{&PublishCheck::events_are_in_their_partitions, kFromClient | kFromSchedule | kFromStandby},
      Rule{&PublishCheck::batch_key_is_new, kNew | kFromCommit | kFromSchedule | kFromStandby},
      Rule{&PublishCheck::committed_records_are_new_or_duplicates, kFromCommit},
      Rule{&PublishCheck::events_are_due, kFromSchedule},
      Rule{&PublishCheck::events_are_new_or_duplicates, kNew},
      Rule{&PublishCheck::copies_fit_their_topics, kFromStandby},
      Rule{&PublishCheck::staged_ids_are_free, kForStaging, kWhole},
      Rule{&PublishCheck::expectations_hold, kNew | kFromStandby},
      Rule{&PublishCheck::commits_hold, kNew | kFromStandby},
      Rule{&PublishCheck::tables_have_room, kNew},
      Rule{&PublishCheck::no_commit_is_in_the_way, kFromClient | kFromProducer | kFromStandby, kWhole},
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
  request_number_ = request;
  plan_.request = events_.request(request);
  plan_.origin = origin_of_request(events_, plan_.request);
  plan_.skipped.clear();
  plan_.staging.reset();
  plan_.overtaken.clear();
  retried_events_ = 0;
  rule_ = 0;
  next_ = 0;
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
  for (const std::span<const Rule> all = rules(); rule_ < all.size(); ++rule_) {
    const Rule& rule = all[rule_];
    if ((rule.origins & plan_.origin) == 0 || level < rule.since) { continue; }
    if (const Progress progress = (this->*rule.check)(budget); progress != Progress::passed) { return progress; }
    next_ = 0;
  }
  return Progress::passed;
}

PublishCheck::Progress PublishCheck::refuse(wire::Refused refused) {
  outcome_ = std::move(refused);
  return Progress::responded;
}

PublishCheck::Progress PublishCheck::refuse_if(std::optional<wire::Refused> refused) {
  return refused ? refuse(*std::move(refused)) : Progress::passed;
}

// --- rules about each event

/// The leader has placed the events by the partitions that it knew of then.
PublishCheck::Progress PublishCheck::events_are_in_their_partitions(Budget& budget) {
  for (; store_.may_be_partitioned() && next_ < plan_.request.event_count; ++next_) {
    if (!budget.spend()) { return Progress::unfinished; }
    const std::uint32_t ordinal = plan_.request.first_event + next_;
    const auto [topic, partition] = values::split_partition(topic_of(ordinal));
    std::uint32_t& count = partition_counts_[events_.topic_number(ordinal)];
    if (count == 0) { count = std::max(1U, topics_.partition_count(topic)); }
    if (state_.level() >= wire::Level::standby && events_.is_placed(ordinal)) {
      if (partition < count) { continue; }
      return refuse(wire::refusal(wire::RefusalKind::no_topic, partition_text(topic_of(ordinal)) + " not found"));
    }
    const std::string_view key = events_.key(ordinal);
    if (partition >= count || (count > 1 && !key.empty() && partition != partition_of_key(key, count))) {
      return refuse(wire::refusal(wire::RefusalKind::moved_on, "the partitions of topic '" + std::string(topic) +
                                                                   "' have just changed; nothing was stored, retry"));
    }
  }
  return Progress::passed;
}

/// All or nothing: the leader retries without those that were cancelled meanwhile.
PublishCheck::Progress PublishCheck::events_are_due(Budget& /*budget*/) {
  const std::vector<wire::Take>& takes = plan_.request.takes;
  std::set<Position> seen;
  const auto may_take = [&](const wire::Take& take) {
    const Schedule::Row* const row = tables_.schedule.find(take.position);
    if (row == nullptr) { return ends_timer(take) && seen.insert(take.position).second; }
    return seen.insert(take.position).second &&
           (store_.is_envelope(take.ordinal) || row->second.due_ms <= state_.time_ms());
  };
  if (takes.size() == plan_.request.event_count && std::ranges::all_of(takes, may_take)) { return Progress::passed; }
  return refuse(wire::refusal(wire::RefusalKind::moved_on, "an event is not due, or no longer scheduled"));
}

bool PublishCheck::ends_timer(const wire::Take& take) const {
  const auto topic = store_.is_envelope(take.ordinal) ? std::nullopt : topics_.find(destination(events_, take.ordinal));
  if (!topic || topics_[*topic].closed) { return false; }
  const KeyTimers::Timer* const timer = tables_.key_timers.find(*topic, events_.key(take.ordinal));
  return timer != nullptr && timer->position == take.position && timer->due_ms() <= state_.time_ms();
}

PublishCheck::Progress PublishCheck::events_are_new_or_duplicates(Budget& budget) {
  const bool has_ids_in_memory = search_.has_ids_in_memory();
  for (; next_ < plan_.request.event_count; ++next_) {
    if (!budget.spend()) { return Progress::unfinished; }
    const std::uint32_t ordinal = plan_.request.first_event + next_;
    if (may_be_in_log_[ordinal] || has_ids_in_memory) {
      Duplicate duplicate = check_id(ordinal);
      if (!duplicate) { return refuse(std::move(duplicate.error())); }
      if (duplicate->has_value()) {
        plan_.skipped.push_back(**duplicate);
        continue;
      }
    }
    if (auto refused = check_new(ordinal)) { return refuse(*std::move(refused)); }
  }
  return Progress::passed;
}

/// The other cluster may have forgotten an id that this one still knows, so no id refuses a copy.
PublishCheck::Progress PublishCheck::copies_fit_their_topics(Budget& budget) {
  for (; next_ < plan_.request.event_count; ++next_) {
    if (!budget.spend()) { return Progress::unfinished; }
    const std::uint32_t ordinal = plan_.request.first_event + next_;
    if (has_envelopes(topic_of(ordinal))) {
      return refuse(wire::refusal(wire::RefusalKind::malformed, "a copy cannot be delayed"));
    }
    const Duplicate duplicate = plan_.request.copy->stores_duplicates ? std::nullopt : check_id(ordinal);
    if (duplicate && duplicate->has_value()) {
      plan_.skipped.push_back(**duplicate);
    } else if (auto refused = check_new(ordinal)) {
      return refuse(*std::move(refused));
    }
  }
  return Progress::passed;
}

std::optional<wire::Refused> PublishCheck::check_new(std::uint32_t ordinal) {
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

PublishCheck::Progress PublishCheck::expectations_hold(Budget& /*budget*/) {
  if (plan_.request.expectations.empty() || is_retry()) { return Progress::passed; }
  std::string_view before;
  for (const auto& expectation : plan_.request.expectations) {
    if (expectation.topic == kIncarnationName && state_.level() >= wire::Level::incarnations) {
      if (state_.incarnation(values::whole_topic(before)).value == expectation.next.value) { continue; }
      return refuse({.kind = wire::RefusalKind::expectation_failed,
                     .event = 0,
                     .offset = store_.next_offset(before),
                     .detail = "the tag belongs to an earlier topic of this name; HEAD returns the current tag"});
    }
    before = expectation.topic;
    if (values::is_later_partition(expectation.topic) && !topics_.has_partition(expectation.topic)) {
      return refuse(wire::refusal(wire::RefusalKind::no_topic, partition_text(expectation.topic) + " not found"));
    }
    if (const Offset next = store_.next_offset(expectation.topic); next != expectation.next) {
      return refuse({.kind = wire::RefusalKind::expectation_failed,
                     .event = 0,
                     .offset = next,
                     .detail = partition_text(expectation.topic) + ": next offset is " + std::to_string(next.value) +
                               ", not " + std::to_string(expectation.next.value)});
    }
  }
  return store_.may_be_partitioned() ? refuse_if(check_expected_partitions(events_, plan_.request)) : Progress::passed;
}

PublishCheck::Progress PublishCheck::commits_hold(Budget& /*budget*/) {
  if (!store_.is_batch()) { return Progress::passed; }
  const Groups::With with = is_retry() ? Groups::With::nothing_new : Groups::With::new_events;
  for (const auto& commit : plan_.request.commits) {
    if (auto refused = tables_.groups.check(commit, state_.now(), with)) { return refuse(*std::move(refused)); }
  }
  return Progress::passed;
}

PublishCheck::Progress PublishCheck::tables_have_room(Budget& /*budget*/) {
  if (needs_.without_room) { return refuse(tables_.ids.no_room_forever(*needs_.without_room)); }
  return needs_.scheduled.memory == 0 ? Progress::passed : refuse_if(tables_.schedule.refuse(needs_.scheduled));
}

}  // namespace weir::broker
