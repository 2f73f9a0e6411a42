#include "broker/core/state/apply/state_machine.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/apply/copy_rules.hpp"
#include "broker/core/state/apply/event_removal.hpp"
#include "broker/core/state/apply/expired_tokens.hpp"
#include "broker/core/state/apply/idle_rows.hpp"
#include "broker/core/state/apply/kafka_commits.hpp"
#include "broker/core/state/apply/key_erasure.hpp"
#include "broker/core/state/apply/publishing/publish_pass.hpp"
#include "broker/core/state/apply/reason_erasure.hpp"
#include "broker/core/state/apply/replaced_ids.hpp"
#include "broker/core/state/apply/retraction_records.hpp"
#include "broker/core/state/apply/sender_changes.hpp"
#include "broker/core/state/apply/topic_lifecycle.hpp"
#include "broker/core/state/query/group_start.hpp"
#include "broker/core/state/query/topic_condition.hpp"
#include "raft/check.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Rows that are forgotten with each applied entry. An entry adds one row at most, so memory that retention has freed
/// is gone soon, and no entry takes long.
constexpr std::size_t kRowsTrimmed = 256;
constexpr std::size_t kPartsTrimmed = 4096;
/// The same for leases that have ended, and for those that went with their topic.
constexpr std::size_t kLeasesDropped = 64;
/// How many rows of delayed events are looked at, while some belong to removed topics.
constexpr std::size_t kScheduleLooks = 1024;
/// How much free_packed() does, in units of what one entry does.
constexpr int kTrimsAtOnce = 8;

[[nodiscard]] wire::Refused name_is_taken(const std::string& name, const char* by) {
  return wire::refusal(wire::RefusalKind::conflict, "'" + name + "' is " + by + "; delete it, or choose another name");
}

}  // namespace

/// The entry that is being applied. Its parts refer to each other, so it stays where it is.
struct StateMachine::Applying {
  Applying(TransactionRules rules, const Past& prefetched)
      : transactions(std::move(rules)), entry(prefetched.entry), past(prefetched) {}

  TransactionRules transactions;
  DecodedEntryPtr entry;
  const Past& past;
  std::optional<PublishPass> events;  ///< only of an entry with events
  std::optional<Applied> done;        ///< of another entry, while follow_up() is not finished
  ReasonErasure reasons;
};

StateMachine::StateMachine(std::unique_ptr<BuiltHistory> built) : StateView(std::move(built)) {}
StateMachine::~StateMachine() = default;
StateMachine::StateMachine(StateMachine&&) noexcept = default;
StateMachine& StateMachine::operator=(StateMachine&&) noexcept = default;

void StateMachine::begin(const Past& past, const IdHashes& hashes) {
  const DecodedEntryPtr& entry = past.entry;
  WEIR_CHECK(!is_applying() && entry->index == applied_index_.next());
  WEIR_CHECK(entry->command != raft::Command::hollow, entry->index);
  is_applying_ = true;
  applying_ = std::make_unique<Applying>(TransactionRules(*this, tables_), past);
  if (entry->publish() != nullptr) { applying_->events.emplace(scope(), delta_, entry, hashes, applying_->past); }
}

EntryScope StateMachine::scope() {
  return {.state = *this,
          .tables = tables_,
          .transactions = applying_->transactions,
          .reasons = applying_->reasons,
          .removed = removed_};
}

std::optional<Applied> StateMachine::go_on(std::size_t looks) {
  WEIR_CHECK(is_applying());
  const DecodedEntry& entry = *applying_->entry;
  const raft::Index index_before = std::exchange(applied_index_, entry.index);
  const std::uint64_t time_before = std::exchange(time_ms_, std::max(time_ms_, entry.time_ms()));
  if (const auto* const noted = entry.retain();
      noted != nullptr && noted->time_note && logged_leaps() != nullptr && !applying_->done) {
    tables_.leaps.apply(*noted->time_note, time_before, time_ms_);
  }
  tables_.topics.set_time(time_ms_, leaps());
  if (!applying_->events && !applying_->done) { applying_->done = apply_at_once(entry, applying_->past); }
  if (applying_->events ? !applying_->events->resume(looks) : !follow_up(looks)) {
    applied_index_ = index_before;
    time_ms_ = time_before;
    return std::nullopt;
  }
  Applied applied = applying_->events ? applying_->events->take() : *std::move(applying_->done);
  applied.touched = tables_.topics.take_touched();
  applying_->transactions.finish(applied);
  applying_.reset();
  is_applying_ = false;
  trim();
  drop_old_retractions(*this, tables_);
  applied.ended_delays = tables_.schedule.take_ended();
  applied.removed = std::exchange(removed_, {});
  return applied;
}

bool StateMachine::follow_up(std::size_t looks) {
  const auto forget_forever = [this](TopicId topic) { tables_.ids.forget_forever(topic); };
  return tables_.topics.follow_defaults(
             {.index = applied_index_, .time_ms = time_ms_, .packed_to = tables_.packs.last_position()}, looks,
             forget_forever) &&
         tables_.key_timers.drop_cancelled(looks) && tables_.key_timers.drop_erased(tables_.topics, looks) &&
         tables_.removed_events.resume_dropping(looks) && applying_->transactions.go_on(looks) &&
         applying_->reasons.go_on(*this, tables_.groups, looks) && tables_.ids.resume_concealing(looks);
}

Applied StateMachine::apply(const Past& past, const IdHashes& hashes) {
  begin(past, hashes);
  return *go_on(SIZE_MAX);
}

Applied StateMachine::apply_at_once(const DecodedEntry& entry, const Past& past) {
  track_copies(scope(), entry);
  Applied applied;
  if (const auto* dedup = entry.dedup()) {
    for (std::uint32_t i = 0; i < dedup->claims.size(); ++i) {
      applied.outcomes.push_back(claim(dedup->claims[i], {.log_index = entry.index, .ordinal = i}, past));
    }
    record_replaced_ids(tables_, *dedup, entry.index, delta_);
  } else if (const auto* topic_entry = entry.topic()) {
    for (const auto& asked : topic_entry->changes) { applied.outcomes.push_back(change(asked)); }
  } else if (const auto* group_entry = entry.group()) {
    for (const auto& asked : group_entry->changes) { applied.outcomes.push_back(change(asked)); }
  } else if (const auto* token_entry = entry.token()) {
    for (const auto& asked : token_entry->changes) { applied.outcomes.push_back(change(asked)); }
  } else if (const auto* kafka_entry = entry.kafka()) {
    for (const auto& asked : kafka_entry->changes) {
      applied.outcomes.push_back(change(asked, entry.term, wire::stamp_of(entry.index, applied.outcomes.size())));
    }
  } else if (const auto* config = std::get_if<wire::ConfigEntry>(&entry.content)) {
    applied.config = *config;
  } else if (const auto* floors = entry.retain()) {
    retain(*floors);
  } else if (const auto* raised = entry.level(); raised != nullptr && raised->level > level()) {
    raise_level(raised->level);
  } else if (const auto* packing = entry.pack()) {
    pack(*packing, entry.term);
  }
  return applied;
}

wire::Outcome StateMachine::change(const wire::TopicChange& asked) {
  if (asked.level() >= wire::Level::retained_ids && asked.level() > level()) {
    return wire::refusal(wire::RefusalKind::level_too_low, "the change needs level " + to_string(asked.level()));
  }
  if (asked.action == wire::TopicAction::erase_key) { return erase_key(scope(), asked); }
  if (asked.action == wire::TopicAction::remove_events) { return remove_events(scope(), asked); }
  if (auto refused = check_conditions(asked, *this)) { return *std::move(refused); }
  if (asked.is_of_pattern()) {
    wire::Outcome outcome = tables_.topics.change(asked, {});
    tables_.senders.take(tables_.topics.defaults());
    return outcome;
  }
  if (auto refused = refuse_senders(tables_, asked)) { return *std::move(refused); }
  const bool has_configs = asked.kafka_configs && asked.action != wire::TopicAction::remove;
  if (auto refused = has_configs ? tables_.kafka.notes.refuse(asked, tables_.topics) : std::nullopt) {
    return *std::move(refused);
  }
  wire::Outcome outcome = tables_.topics.change(asked, {.index = applied_index_,
                                                        .time_ms = level() >= wire::Level::packs ? time_ms_ : 0,
                                                        .packed_to = tables_.packs.last_position()});
  if (auto* changed = std::get_if<wire::TopicChanged>(&outcome)) {
    const TopicId topic = *tables_.topics.find(asked.topic);
    if (tables_.topics[topic].dedup.forever_from == raft::Index{}) { tables_.ids.forget_forever(topic); }
    if (changed->what == wire::TopicWhat::removed) {
      follow_removal(scope(), topic);
      note_removal();
      follow_floors();
    }
    change_senders(tables_, asked, *changed);
    const bool has_new_configs =
        has_configs && tables_.kafka.notes.set_configs(asked.topic, asked.kafka_configs.value());
    if (has_new_configs && changed->what == wire::TopicWhat::unchanged) { changed->what = wire::TopicWhat::changed; }
  }
  return outcome;
}

wire::Outcome StateMachine::change(const wire::TokenChange& asked) {
  const std::uint64_t lead_ms = tables_.leaps.lead_ms(time_ms_);
  if (!asked.is_revocation()) { return change_making_room(tables_.tokens, asked, time_ms_, level(), lead_ms); }
  if (level() < wire::Level::guarded_rows) { remove_ended_revocations(tables_.revocations, asked.asked_ms); }
  return change_revocations(tables_.revocations, asked, lead_ms == 0 ? UINT64_MAX : time_ms_ - lead_ms);
}

wire::Outcome StateMachine::change(const wire::GroupChange& asked) {
  switch (asked.action) {
    case wire::GroupAction::put:
    case wire::GroupAction::create:
      return put_group(asked);
    case wire::GroupAction::claim:
      return tables_.groups.claim(asked, now());
    case wire::GroupAction::commit:
      return tables_.groups.commit({.group = asked.group, .lease = asked.lease, .position = asked.to}, now());
    case wire::GroupAction::renew:
      return tables_.groups.renew(asked, now());
    case wire::GroupAction::nack:
      return give_back(asked);
    case wire::GroupAction::queue:
      return tables_.groups.queue(asked, now());
    case wire::GroupAction::retry:
    case wire::GroupAction::dead_letter:
    case wire::GroupAction::skip:
      return tables_.groups.resolve(asked, now());
    case wire::GroupAction::want:
      return wire::refusal(wire::RefusalKind::malformed, "a want has no place in the log");
    case wire::GroupAction::remove:
      break;
  }
  if (remove_replays(scope(), asked.group)) {
    note_removal();
    follow_floors();
  }
  return tables_.groups.remove(asked.group);
}

wire::Outcome StateMachine::put_group(const wire::GroupChange& asked) {
  if (tables_.kafka.groups.find(asked.group) != nullptr) { return name_is_taken(asked.group, "a Kafka group"); }
  const auto start = start_of(asked, *this);
  if (!start) { return start.error(); }
  if (auto refused = check_added_topics(asked, *this)) { return *std::move(refused); }
  const Group* const known = tables_.groups.find(asked.group);
  const bool drops_pattern = known != nullptr && !asked.patterns.empty() &&
                             std::ranges::any_of(known->patterns, [&asked](const std::string& pattern) {
                               return std::ranges::find(asked.patterns, pattern) == asked.patterns.end();
                             });
  wire::Outcome outcome = tables_.groups.put(asked, *start, level());
  if (drops_pattern && level() >= wire::Level::erased_reasons && !std::holds_alternative<wire::Refused>(outcome)) {
    applying_->reasons.add_whole(asked.group);
  }
  return outcome;
}

/// A worker may still have had an event that is erased already. Its reason then calls for another erasure, also if the
/// nack is refused, as it is in the log.
wire::Outcome StateMachine::give_back(const wire::GroupChange& asked) {
  wire::Outcome outcome = tables_.groups.give_back(asked, now());
  const auto* const changed = std::get_if<wire::GroupChanged>(&outcome);
  const Position finished_to = changed == nullptr ? Position{} : changed->committed;
  if (level() >= wire::Level::erased_reasons && !asked.reason.empty() && any_lost_to(*this) > finished_to) {
    note_removal();
  }
  return outcome;
}

wire::Outcome StateMachine::change(const wire::KafkaChange& asked, raft::Term term, wire::Stamp stamp) {
  if (asked.action == wire::KafkaAction::new_producer) {
    return wire::KafkaChanged{.number = tables_.kafka.producers.new_id(time_ms_)};
  }
  if (asked.action == wire::KafkaAction::open_topic) { return open_topic(asked); }
  if (asked.action == wire::KafkaAction::keep_name) {
    if (const auto topic = tables_.topics.find_expired(asked.name)) { tables_.topics.note_use(*topic); }
    return wire::KafkaChanged{};
  }
  if (!asked.is_of_group() && !asked.is_of_transaction()) { return tables_.kafka.notes.change(asked, tables_.topics); }
  if (tables_.groups.find(asked.name) != nullptr) { return name_is_taken(asked.name, "one of weir's own groups"); }
  if (asked.is_of_transaction()) { return applying_->transactions.change(asked, stamp); }
  wire::Outcome outcome = change_kafka_group(tables_, asked, {.term = term, .time_ms = time_ms_, .level = level()});
  if (!tables_.staged_offsets.rows().empty() && outcome == wire::Outcome(wire::KafkaChanged{})) {
    for (const auto& each : asked.offsets) { applying_->transactions.supersede({asked.name, each.partition}, stamp); }
  }
  return outcome;
}

wire::Outcome StateMachine::open_topic(const wire::KafkaChange& asked) {
  const std::string topic(values::whole_topic(asked.name));
  if (asked.partitions == 0 || level() < wire::Level::topic_configs) {
    static_cast<void>(tables_.topics.find_or_create(topic, applied_index_));
    return wire::KafkaChanged{};
  }
  if (!tables_.topics.find_live(topic)) {
    wire::Outcome created = change(wire::TopicChange{
        .topic = topic, .action = wire::TopicAction::create, .settings = {}, .partitions = asked.partitions});
    if (std::holds_alternative<wire::Refused>(created)) { return created; }
  }
  return wire::KafkaChanged{.number = tables_.topics.partition_count(topic)};
}

void StateMachine::raise_level(wire::Level level) {
  // Below Level::kafka there was no Kafka port, and so no program that relies on its copies being deduplicated.
  if (this->level() >= wire::Level::kafka && this->level() < wire::Level::copied_ids &&
      level >= wire::Level::copied_ids) {
    tables_.topics.keep_copied_ids();
  }
  const bool erased_all = this->level() >= wire::Level::erased_reasons;
  tables_.levels.raise(level, applied_index_);
  tables_.groups.raise(level);
  tables_.topics.set_level(level);
  if (level_since(wire::Level::expiry) == applied_index_) { tables_.topics.allow_expiry(applied_index_); }
  if (level_since(wire::Level::lasting_ids) == applied_index_) { tables_.topics.let_ids_last(applied_index_); }
  if (level_since(wire::Level::dated_losses) == applied_index_) {
    tables_.topics.date_earlier_losses(applied_index_, tables_.packs.last_position());
  }
  if (level_since(wire::Level::exact_floors) == applied_index_) { erase_earlier_keys(scope()); }
  if (level_since(wire::Level::selected_removals) == applied_index_) { tables_.ids.begin_concealing(); }
  if (level_since(wire::Level::whole_usage) == applied_index_) {
    tables_.header_sizes.count_whole_after(last_position());
  }
  if (level_since(wire::Level::gaps_by_parent) == applied_index_) {
    tables_.forgotten_parents.add_unknown({.to = tables_.topics.forgotten().to(), .at = applied_index_});
  }
  if (erased_all) { return; }
  // What was removed before there were packs may still be on the disks.
  if (tables_.topics.some_removed_to() != Position{} || tables_.topics.live_count() < tables_.topics.size()) {
    note_removal();
  }
}

void StateMachine::note_removal() {
  if (level() >= wire::Level::packs) { tables_.packs.note_removal(applied_index_, time_ms_); }
}

// --- retention. A floor holds from the moment its entry is applied; memory follows in small steps.

void StateMachine::retain(const wire::RetainEntry& entry) {
  if (entry.time_note) { return; }
  if (level() >= wire::Level::guarded_rows && entry.idle_as_of_ms != 0) { return remove_rows(tables_, entry); }
  const bool has_packs = level() >= wire::Level::packs;
  for (const auto& floor : entry.floors) {
    const auto topic = tables_.topics.find(floor.topic);
    if (topic && has_packs && floor.removed_to != Position{}) {
      tables_.topics.raise_floor(*topic, floor, applied_index_);
      tables_.header_sizes.drop_before(*topic, tables_.topics[*topic].first_offset);
    } else if (topic && tables_.packs.packed_to() == raft::Index{}) {
      // After a cut, only some members would have the rows that say what goes.
      tables_.topics.raise_floor(*topic, std::min(floor.first_offset, events().next_offset(*topic)), applied_index_);
    }
    if (topic) { tables_.removed_events.drop_before(*topic, tables_.topics[*topic].first_offset); }
  }
  if (level() >= wire::Level::lost_envelopes && std::ranges::any_of(entry.floors, has_envelopes, &wire::Floor::topic)) {
    drop_lost_envelopes(scope());
  }
  tables_.retained_delays.follow(entry.floors, tables_.schedule, time_ms_, tables_.topics);
  if (level() >= wire::Level::expiry) { end_topics(scope(), entry); }
  const bool do_ids_last = level() >= wire::Level::lasting_ids;
  const std::uint64_t before_ms = has_packs ? std::min(entry.claims_before_ms, time_ms_) : 0;
  do_ids_last ? tables_.topics.age_before(before_ms) : tables_.ids.forget_claims_before_ms(before_ms);
  if (!do_ids_last) { tables_.ids.forget_claims_before(std::min(entry.claims_before, applied_index_)); }
  note_removal();
  follow_floors();
}

/// While there is a pack, the oldest one says where everything begins: members that have built it no longer know more.
void StateMachine::follow_floors() {
  if (tables_.packs.rows().empty() && tables_.topics.has_outlived_ids()) {
    // The log keeps them until they are packed.
    first_index_ = std::max(first_index_, tables_.packs.packed_to().next());
  } else if (tables_.packs.rows().empty()) {
    const raft::Index claims = tables_.ids.first_claims().value_or(applied_index_.next());
    first_index_ = std::max(first_index_, std::min(claims, events().first_kept().value_or(claims)));
  } else {
    first_index_ = std::max(first_index_, tables_.packs.rows().front().first_index);
  }
  follow_first_index();
}

void StateMachine::follow_first_index() {
  removed_to_ =
      tables_.packs.rows().empty() ? events().position_before(first_index_) : tables_.packs.rows().front().after;
  tables_.ids.forget_before(first_needed());
}

void StateMachine::trim() {
  if (last_position() == Position{} && !tables_.ids.first_claims() && tables_.packs.rows().empty()) {
    first_index_ = applied_index_.next();  // nothing was ever stored
  }
  // Until all members know Level::deliveries, the rows that are still there decide where some groups start (start_of).
  // So they must be those of the first release, which looked at the number of rows alone.
  tables_.topics.drop_rows_before(first_needed(), kRowsTrimmed,
                                  level() >= wire::Level::deliveries ? kPartsTrimmed : SIZE_MAX);
  tables_.ids.sweep();
  tables_.leased_ids.drop_ended(time_ms_, kLeasesDropped);
  tables_.leased_ids.free_forgotten(kLeasesDropped);
  tables_.schedule.drop_cancelled(kScheduleLooks);
  if (level() < wire::Level::guarded_rows) { remove_idle_rows(tables_, time_ms_); }
}

void StateMachine::free_packed() {
  if (built_->last_index() == raft::Index{}) { return; }
  tables_.topics.drop_rows_before(first_needed(), kTrimsAtOnce * kRowsTrimmed, kPartsTrimmed);
  for (int i = 0; i < kTrimsAtOnce; ++i) { tables_.ids.sweep(); }
}

// --- packs: what a PACK entry does

void StateMachine::pack(const wire::PackEntry& entry, raft::Term term) {
  if (level() < wire::Level::packs || entry.last >= applied_index_) { return; }
  switch (entry.action) {
    case wire::PackAction::cut:
      cut(entry.last);
      break;
    case wire::PackAction::merge:
      if (const auto merged = tables_.packs.merge(applied_index_.value, entry.first, entry.last)) {
        built_->order({.row = *merged,
                       .source = PackSource::packs,
                       .horizon = horizon(),
                       .compacted = std::make_shared<const wire::PositionSet>(entry.compaction.events)});
        compact(entry.compaction);
      }
      break;
    case wire::PackAction::drop:
      if (const auto dropped = tables_.packs.drop(entry.first, entry.last)) {
        tables_.removed_events.drop_within(dropped->after, dropped->last_position);
        built_->drop(entry.first, entry.last, tables_.packs);
      }
      break;
    case wire::PackAction::erase:
      apply_erasure(scope(), entry);
      return;
    case wire::PackAction::store:
      tables_.packs.store(entry.first, {.copy = entry.copy, .stored_at = applied_index_});
      return;
    case wire::PackAction::archive:
      if (level() >= wire::Level::upload_bound) {
        tables_.upload_bound = {.term = entry.last == raft::Index{} ? term : upload_bound().term, .last = entry.last};
      }
      return;
    case wire::PackAction::recount:
      for (const wire::Recount& each : entry.recounts) { tables_.topics.correct_usage(each, entry.last); }
      return;
    case wire::PackAction::mark:
      return;
  }
  follow_floors();
  follow_built();
}

/// Only notes what readers must know. Ids, floors and totals stay as they are, and a recount follows.
void StateMachine::compact(const wire::Compaction& compaction) {
  if (!compaction.events.empty()) { tables_.packs.compact(compaction.cleaned_to); }
  tables_.removed_events.drop_among(compaction.events);  // the merge hides them now
  for (const wire::LostTombstone& lost : compaction.tombstones) {
    const auto topic = tables_.topics.find(lost.topic);
    if (!topic || !tables_.topics[*topic].has_holes || lost.position > tables_.packs.last_position()) { continue; }
    if (lost.position <= tables_.topics[*topic].created_after) { continue; }
    // A floor may have passed it since the survey. Readers were told of that.
    if (level() < wire::Level::dated_losses || lost.position > tables_.topics[*topic].removed_to) {
      tables_.topics.lose_tombstone(*topic, lost.position, applied_index_);
    }
  }
}

/// Looks only at rows that are neither packed nor wholly before first_index(): every member has those.
void StateMachine::cut(raft::Index last) {
  if (last <= tables_.packs.packed_to()) { return; }
  PackRow row{.number = applied_index_.value,
              .first_index = first_uncut(),
              .last_index = last,
              .after = {},
              .last_position = {},
              .last_time_ms = 0};
  tables_.ids.pack_claims(last);
  if (row.first_index > last) {
    tables_.packs.cut(row);
    built_->follow(tables_.packs);
    return;
  }
  row.after = events().position_before(row.first_index);
  row.last_position = events().position_before(last.next());
  if (row.last_position > row.after) { row.last_time_ms = events().find_head(row.last_position)->time_ms; }
  tables_.packs.cut(row);
  built_->order({.row = tables_.packs.rows().back(), .source = PackSource::log, .horizon = horizon()});
  built_->follow(tables_.packs);
}

void StateMachine::follow_built() {
  const BuiltHistory::OpenJobs jobs = built_->open_jobs();
  tables_.topics.keep_rules(jobs.first, jobs.last);
  tables_.ids.take_pack_runs(built_->id_runs());
  tables_.ids.forget_before(first_needed());
}

}  // namespace weir::broker
