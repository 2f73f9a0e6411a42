#include "broker/core/state/apply/publish_pass.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "broker/core/state/query/lost_deletes.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/core/state/query/same_content.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {

PublishPass::PublishPass(const StateView& state, Tables& tables, TransactionRules& transactions, DeltaWriter& delta,
                         const DecodedEntryPtr& entry, const IdHashes& hashes, const Past& past)
    : state_(state),
      search_(state),
      tables_(tables),
      transactions_(transactions),
      topics_(tables.topics),
      delta_(delta),
      entry_(entry),
      events_(*entry->publish()),
      envelopes_(
          static_cast<std::size_t>(std::ranges::find(events_.topics(), kScheduleTopic) - events_.topics().begin())),
      has_marks_(state.level() >= wire::Level::marks && events_.has_marks()),
      past_(past),
      parts_(events_.topics().size()),
      hashes_(hashes),
      may_be_in_log_(hashes.may_be_in_log(tables.ids.index())),
      results_(events_.event_count()) {
  current_.may_be_partitioned = may_be_partitioned(events_, topics_);
}

bool PublishPass::go_on(std::size_t looks) {
  looks_.all = events_.request_count() == 1 ? looks : SIZE_MAX;
  looks_.left = looks_.all;
  applied_.outcomes.reserve(events_.request_count());
  while (applied_.outcomes.size() < events_.request_count()) {
    auto outcome = decide();
    if (!outcome) { break; }
    applied_.outcomes.push_back(*std::move(outcome));
    stage_ = Stage::begin;
  }
  tables_.ids.update_index(delta_);
  return applied_.outcomes.size() == events_.request_count() && finish();
}

bool PublishPass::may_look(std::size_t looks) {
  if (looks > looks_.left && looks_.left < looks_.all) { return false; }
  looks_.left -= std::min(looks, looks_.left);
  return true;
}

// --- one request

std::optional<wire::Outcome> PublishPass::decide() {
  if (stage_ == Stage::begin) { begin_request(); }
  if (stage_ == Stage::place) {
    if (auto outcome = current_.request.producer ? check_batch() : std::nullopt) { return outcome; }
    const auto checked = current_.request.producer ? true : check_places();
    if (!checked) { return refuse(checked.error()); }
    if (!*checked) { return std::nullopt; }
    stage_ = current_.batch ? Stage::recall : Stage::check;
  }
  if (stage_ == Stage::recall) { return recall(); }
  if (stage_ == Stage::check && takes_staged(current_.request)) {
    if (!check_committed()) { return std::nullopt; }
    accepted_.staged = current_.request.takes;
    stage_ = Stage::store;
  }
  if (stage_ == Stage::check && !current_.request.takes.empty()) {
    if (auto refused = check_takes()) { return refuse(*std::move(refused)); }
    accepted_.takes = current_.request.takes;
    stage_ = Stage::store;
  }
  if (stage_ == Stage::check) {
    const auto checked = check_ids();
    if (!checked) { return refuse(checked.error()); }
    if (!*checked) { return std::nullopt; }
    if (auto refused = check_rest()) { return refuse(*std::move(refused)); }
    if (is_batch()) { accepted_.commits = current_.request.commits; }
    remember_key();
    stage_ = Stage::store;
  }
  return store();
}

void PublishPass::begin_request() {
  commit();
  current_.request = events_.request(static_cast<std::uint32_t>(applied_.outcomes.size()));
  current_.next = 0;
  current_.batch = find_batch();
  current_.siblings.begin(current_.request.event_count);
  current_.repeats.clear();
  current_.next_repeat = 0;
  current_.forever_bytes = 0;
  current_.scheduled = {};
  current_.marks = {};
  current_.staging.reset();
  current_.without_room.reset();
  stage_ = current_.batch ? Stage::recall : Stage::check;
  if (current_.request.producer || current_.may_be_partitioned) { stage_ = Stage::place; }
}

wire::Outcome PublishPass::refuse(wire::Refused refused) {
  skip_request();
  return refused;
}

/// The leader has placed the events by the partitions that it knew of then.
std::expected<bool, wire::Refused> PublishPass::check_places() {
  for (; current_.next < current_.request.event_count; ++current_.next) {
    if (!may_look()) { return false; }
    const std::uint32_t ordinal = current_.request.first_event + current_.next;
    const auto [topic, partition] = values::split_partition(topic_of(ordinal));
    std::uint32_t& count = parts_[events_.topic_number(ordinal)].partition_count;
    if (count == 0) { count = std::max(1U, topics_.partition_count(topic)); }
    if (state_.level() >= wire::Level::standby && events_.is_placed(ordinal)) {
      if (partition < count) { continue; }
      return std::unexpected(
          wire::refusal(wire::RefusalKind::no_topic, partition_text(topic_of(ordinal)) + " not found"));
    }
    const std::string_view key = events_.key(ordinal);
    if (partition >= count || (count > 1 && !key.empty() && partition != partition_of_key(key, count))) {
      return std::unexpected(wire::refusal(
          wire::RefusalKind::moved_on,
          "the partitions of topic '" + std::string(topic) + "' have just changed; nothing was stored, retry"));
    }
  }
  current_.next = 0;
  return true;
}

std::expected<bool, wire::Refused> PublishPass::check_ids() {
  const bool has_ids_in_memory = search_.has_ids_in_memory();
  for (; current_.next < current_.request.event_count; ++current_.next) {
    if (!may_look()) { return false; }
    const std::uint32_t ordinal = current_.request.first_event + current_.next;
    if (!may_be_in_log_[ordinal] && !has_ids_in_memory) {
      if (auto refused = count_new(ordinal)) { return std::unexpected(*std::move(refused)); }
      continue;
    }
    auto finding = check_id(ordinal);
    if (!finding) { return std::unexpected(std::move(finding.error())); }
    if (finding->kind == Finding::Kind::fresh) {
      if (auto refused = count_new(ordinal)) { return std::unexpected(*std::move(refused)); }
    } else {
      current_.repeats.push_back({.ordinal = ordinal, .finding = *finding});
    }
  }
  current_.next = 0;
  return true;
}

/// A repeat is recognised before anything else is checked. If all its events are stored, the request was accepted
/// before.
std::optional<wire::Refused> PublishPass::check_rest() const {
  const bool is_repeat = current_.repeats.size() == current_.request.event_count;
  if (!is_repeat) {
    if (auto refused = check_expectations()) { return refused; }
  }
  if (auto refused = check_commits(is_repeat ? Groups::With::nothing_new : Groups::With::new_events)) {
    return refused;
  }
  if (current_.without_room) { return tables_.ids.no_room_forever(*current_.without_room); }
  return current_.scheduled.memory == 0 ? std::nullopt : tables_.schedule.refuse(current_.scheduled);
}

std::optional<IdMatch> PublishPass::find_id(std::uint32_t ordinal) {
  const std::string_view topic = destination(events_, ordinal);
  if (!may_be_in_log_[ordinal]) { return search_.match_in_memory(hashes_[ordinal], topic, id_of(ordinal)); }
  tables_.ids.update_index(delta_);
  return search_.match(hashes_[ordinal], topic, id_of(ordinal), past_);
}

std::expected<PublishPass::Finding, wire::Refused> PublishPass::check_id(std::uint32_t ordinal) {
  if (events_.id(ordinal).empty() || !topics_.remembers_ids(destination(events_, ordinal))) { return Finding{}; }
  const auto known = find_id(ordinal);
  if (known) { return compare(*known, ordinal, ordinal - current_.request.first_event); }
  if (!may_be_in_log_[ordinal]) { return Finding{}; }
  const auto same = [this, ordinal](std::uint32_t other) {
    return hashes_[ordinal] == hashes_[other] && is_same_id(ordinal, other);
  };
  const auto sibling = current_.siblings.find_or_add(hashes_[ordinal].low, ordinal, same);
  if (!sibling) { return Finding{}; }
  if (!is_same_content(events_.event(*sibling), events_.event(ordinal), state_.level())) {
    return std::unexpected(wire::Refused{.kind = wire::RefusalKind::id_reuse,
                                         .event = ordinal - current_.request.first_event,
                                         .offset = {},
                                         .detail = "the same id stands twice in this batch with different content; "
                                                   "nothing was stored",
                                         .names_no_event = true});
  }
  return Finding{.kind = Finding::Kind::duplicate_of_sibling, .original = {}, .sibling = *sibling};
}

bool PublishPass::is_same_id(std::uint32_t ordinal, std::uint32_t other) const {
  return destination(events_, ordinal) == destination(events_, other) && events_.id(ordinal) == events_.id(other) &&
         events_.source(ordinal) == events_.source(other);
}

std::expected<PublishPass::Finding, wire::Refused> PublishPass::compare(const IdMatch& match, std::uint32_t ordinal,
                                                                        std::uint32_t in_request) {
  if (match.scheduled != nullptr) {
    const ScheduledEvent& waiting = match.scheduled->second;
    if (is_same_content(waiting.content, events_.event(ordinal), state_.level())) {
      return Finding{.kind = Finding::Kind::duplicate, .original = waiting.result(wire::Storing::scheduled)};
    }
    return std::unexpected(wire::Refused{.kind = wire::RefusalKind::id_reuse,
                                         .event = in_request,
                                         .offset = {},
                                         .detail = "this id belongs to a delayed event with other content",
                                         .names_no_event = true});
  }
  if (!match.is_event()) { return std::unexpected(refuse_claimed(match, in_request)); }
  wire::EventResult stored = original(match);
  stored.storing = wire::Storing::duplicate;
  if (!has_same_content(match, ordinal)) {
    return std::unexpected(wire::Refused{
        .kind = wire::RefusalKind::id_reuse,
        .event = in_request,
        .offset = stored.offset,
        .detail = "this id was stored with other content at offset " + std::to_string(stored.offset.value) +
                  (stored.partition == 0 ? "" : " of partition " + std::to_string(stored.partition)) +
                  "; nothing was stored now"});
  }
  return Finding{.kind = Finding::Kind::duplicate, .original = stored, .sibling = 0};
}

wire::Refused PublishPass::refuse_claimed(const IdMatch& match, std::uint32_t in_request) const {
  const wire::Claimed claimed = search_.describe(match);
  return {.kind = wire::RefusalKind::id_claimed,
          .event = in_request,
          .offset = {},
          .detail = claimed_text(claimed, state_.time_ms()),
          .may_end = !claimed.owner.empty() || claimed.expires_ms != 0};
}

bool PublishPass::has_same_content(const IdMatch& match, std::uint32_t ordinal) const {
  const wire::EventView event = events_.event(ordinal);
  return match.row ? is_same_content(match.row->content, event, state_.level())
                   : is_same_content(match.entry->publish()->event(match.place.ordinal), event, state_.level());
}

wire::EventResult PublishPass::original(const IdMatch& match) {
  if (match.entry == entry_) { return results_[match.place.ordinal]; }
  return match.row ? search_.original(match) : earlier_entry(match.entry).at(match.place.ordinal);
}

const StoredEntry& PublishPass::earlier_entry(const DecodedEntryPtr& entry) {
  const auto known = earlier_.find(entry->index);
  return known != earlier_.end() ? known->second
                                 : earlier_.emplace(entry->index, StoredEntry(entry, topics_)).first->second;
}

std::optional<wire::Refused> PublishPass::check_expectations() const {
  for (const auto& expectation : current_.request.expectations) {
    if (values::is_later_partition(expectation.topic) && !topics_.has_partition(expectation.topic)) {
      return wire::refusal(wire::RefusalKind::no_topic, partition_text(expectation.topic) + " not found");
    }
    const auto next = next_offset(expectation.topic);
    if (next != expectation.next) {
      return wire::Refused{.kind = wire::RefusalKind::expectation_failed,
                           .event = 0,
                           .offset = next,
                           .detail = partition_text(expectation.topic) + ": next offset is " +
                                     std::to_string(next.value) + ", not " + std::to_string(expectation.next.value)};
    }
  }
  return current_.may_be_partitioned ? check_expected_partitions(events_, current_.request) : std::nullopt;
}

EventId PublishPass::id_of(std::uint32_t ordinal) const {
  return {.source = events_.source(ordinal), .id = events_.id(ordinal)};
}

std::optional<wire::Refused> PublishPass::count_new(std::uint32_t ordinal) {
  if (has_marks_ || topics_.has_closed()) {
    if (auto refused = check_marks(ordinal)) { return refused; }
  }
  count_forever(ordinal);
  return is_envelope(ordinal) ? count_envelope(ordinal) : std::nullopt;
}

void PublishPass::count_forever(std::uint32_t ordinal) {
  if (!topics_.has_dedup_settings() || current_.without_room || events_.id(ordinal).empty()) { return; }
  const std::string_view topic = destination(events_, ordinal);
  if (topics_.dedup_of_new(topic).kind != wire::Setting::Kind::forever) { return; }
  current_.forever_bytes += ForeverIds::bytes_of(id_of(ordinal));
  if (!tables_.ids.forever().has_room(current_.forever_bytes)) { current_.without_room = topic; }
}

Offset PublishPass::next_offset(std::string_view topic) const {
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

std::optional<wire::Outcome> PublishPass::store() {
  for (; current_.next < current_.request.event_count; ++current_.next) {
    if (!may_look()) { return std::nullopt; }
    const std::uint32_t ordinal = current_.request.first_event + current_.next;
    const auto repeats = std::span(current_.repeats).subspan(current_.next_repeat);
    if (repeats.empty() || repeats.front().ordinal != ordinal) {
      store_event(ordinal);
      applied_.stored += parts_[events_.topic_number(ordinal)].has_envelopes ? 0 : 1;
      continue;
    }
    const Finding& finding = repeats.front().finding;
    ++current_.next_repeat;
    skipped_.push_back(ordinal);
    applied_.duplicates += finding.kind == Finding::Kind::dropped ? 0 : 1;
    results_[ordinal] =
        (finding.kind == Finding::Kind::duplicate_of_sibling ? results_[finding.sibling] : finding.original)
            .as_duplicate();
  }
  // All results are copied together at the end. Reading each one right after it was written, in pieces, stalls the
  // processor.
  const auto first = results_.begin() + current_.request.first_event;
  wire::Published published{.results = {first, first + static_cast<std::ptrdiff_t>(current_.request.event_count)}};
  remember_batch(published);
  return published;
}

void PublishPass::store_event(std::uint32_t ordinal) {
  const std::uint32_t number = events_.topic_number(ordinal);
  Part& part = parts_[number];
  if (part.count == 0) {
    part.topic = topics_.find_or_create(events_.topics()[number], entry_->index);
    part.first_offset = topics_.events().next_offset(part.topic);
    topics_.make_room(part.topic);
    part.partition = values::split_partition(events_.topics()[number]).number;
    part.remembers_ids = topics_.remembers_ids(events_.topics()[number]);
    part.remembers_forever = topics_[part.topic].settings.dedup_ms.kind == wire::Setting::Kind::forever;
    part.has_envelopes = has_envelopes(events_.topics()[number]);
    part.has_timers = !tables_.key_timers.empty() && tables_.key_timers.has_any_of(whole_topic_of(ordinal));
  }
  results_[ordinal] = {.offset = part.first_offset + part.count,
                       .position = state_.last_position() + 1 + stored_,
                       .time_ms = state_.time_ms(),
                       .storing = wire::Storing::stored,
                       .partition = part.partition};
  ++part.count;
  part.bytes += static_cast<std::uint32_t>(events_.body_size(ordinal));
  part.last = stored_++;
  if (is_envelope(ordinal)) { return schedule_event(ordinal); }
  if (part.has_envelopes) { return; }
  if (has_marks_ || part.has_timers) { follow_marks(ordinal); }
  if (current_.may_be_partitioned && events_.body_size(ordinal) == 0) { note_delete(ordinal); }
  if (!part.remembers_ids || events_.id(ordinal).empty()) { return; }
  tables_.ids.add(hashes_[ordinal], {.log_index = entry_->index, .ordinal = ordinal});
  if (part.remembers_forever) { remember_forever(ordinal); }
}

void PublishPass::note_delete(std::uint32_t ordinal) {
  if (state_.level() < wire::Level::key_deletes) { return; }
  if (auto deletes = deletes_after(tables_, events_.event(ordinal), results_[ordinal].position)) {
    tables_.key_deletes.put(std::string(values::whole_topic(topic_of(ordinal))), *std::move(deletes));
  }
}

void PublishPass::remember_forever(std::uint32_t ordinal) {
  const Part& part = parts_[events_.topic_number(ordinal)];
  const TopicId topic = whole_topic_of(ordinal);
  // A delayed or staged event is stored even if there is no room for its id, or its topic ignored ids for a while.
  if (!current_.request.takes.empty() && (!tables_.ids.forever().has_room(ForeverIds::bytes_of(id_of(ordinal))) ||
                                          tables_.ids.forever().find(topic, hashes_[ordinal], id_of(ordinal)))) {
    return;
  }
  tables_.ids.add_forever(topic, hashes_[ordinal], id_of(ordinal),
                          {.log_index = entry_->index,
                           .offset = results_[ordinal].offset,
                           .position = results_[ordinal].position,
                           .time_ms = results_[ordinal].time_ms,
                           .content = remembered_content(events_.event(ordinal), state_.level()),
                           .partition = part.partition},
                          delta_);
}

void PublishPass::skip_request() {
  for (std::uint32_t i = 0; i < current_.request.event_count; ++i) {
    skipped_.push_back(current_.request.first_event + i);
  }
}

// --- the entry

/// For 65,536 topics, each stage takes milliseconds, and so has a step of its own.
bool PublishPass::finish() {
  constexpr std::size_t kTopicsPerLook = 8;
  const std::size_t looks = parts_.size() / kTopicsPerLook;
  if (stage_ == Stage::begin) {
    if (!may_look(looks)) { return false; }
    row_ = make_row();
    stage_ = Stage::write_down;
  }
  if (stage_ == Stage::write_down) {
    if (!may_look(looks)) { return false; }
    if (stored_ > 0) { delta_.add(row_); }
    std::ranges::sort(row_.topics, {}, &TopicPart::topic);
    stage_ = Stage::add;
  }
  if (!tables_.key_timers.drop_cancelled(looks_.all) || !may_look(looks)) { return false; }
  commit();
  if (stored_ > 0) { topics_.add(row_); }
  return true;
}

EntryRow PublishPass::make_row() {
  EntryRow row{.log_index = entry_->index,
               .first_position = state_.last_position().next(),
               .stored_count = stored_,
               .time_ms = state_.time_ms(),
               .skipped = std::move(skipped_),
               .topics = {}};
  row.topics.reserve(parts_.size());
  applied_.topics.reserve(parts_.size());
  for (const Part& part : parts_) {
    if (part.count == 0) { continue; }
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
