// What RETAIN, TOPIC and PACK entries mean to the model. Members believe what a leader has worked out and put into an
// entry, so the model checks that by its own events.
#include <algorithm>
#include <array>

#include "broker/core/names/internal_topics.hpp"
#include "tests/sim/checkers/model.hpp"

namespace weir::sim {
namespace {

/// Whether a PUT would keep events or ids for less long by what it leaves out. Requires a topic that is not compacted,
/// and matches no pattern.
[[nodiscard]] bool omits_too_much(const wire::TopicChange& change, const wire::TopicSettings& before) {
  using Kind = wire::Setting::Kind;
  const std::array broker{change.omitted.broker_age_ms, change.omitted.broker_bytes, change.omitted.broker_count};
  const auto is_omitted = [&change](std::size_t slot) { return (change.omitted.slots & (1U << slot)) != 0; };
  for (std::size_t slot = 0; slot < broker.size(); ++slot) {
    const wire::Setting was = before.in_order()[slot];
    const bool was_longer = was.kind == Kind::off || was.value > broker[slot];
    if (is_omitted(slot) && broker[slot] != 0 && was_longer) { return true; }
  }
  // No client here sets a duration that is longer than the five minutes of the default.
  return is_omitted(broker.size()) && before.dedup_ms.kind == Kind::forever;
}

}  // namespace

/// From this entry on, nothing below the floors is found, neither events nor their ids.
void Model::apply(const wire::RetainEntry& entry) {
  if (entry.time_note) {
    if (entry.time_note->is_ahead && level_ < wire::Level::dated_lead) {
      verdict_.fail("a lead of log time is noted below its feature level");
    }
    ids_.note(*entry.time_note, std::max(time_ms_, entry.time_ms));
    return pass(entry.time_ms);
  }
  pass(entry.time_ms);
  if (entry.idle_as_of_ms != 0) {
    if (entry.idle_as_of_ms > time_ms_) {
      return verdict_.fail("entry " + std::to_string(applied_index_.value) + " may not remove idle rows");
    }
    constexpr int kRounds = 16;
    for (int round = 0; round < kRounds; ++round) { end_idle_rows(entry.idle_as_of_ms); }
    return;
  }
  for (const auto& floor : entry.floors) {
    const auto known = topics_.find(floor.topic);
    if (known == topics_.end()) { continue; }
    Topic& topic = known->second;
    const bool says_what_goes = floor.removed_to != Position{};
    const bool counts = says_what_goes ? floor.from.value == topic.first_offset : packed_to_ == raft::Index{};
    if (!counts || floor.first_offset.value <= topic.first_offset) { continue; }
    if (says_what_goes && floor.removed_to.value <= topic.created_after) { continue; }
    check_floor(topic, floor);
    if (!verdict_.holds()) { return; }
    ++coverage_.floors_raised;
    coverage_.packed_floors += events_[topic.positions[topic.first_offset] - 1].log_index <= packed_to_ ? 1 : 0;
    const std::uint64_t bytes_left = topic.bytes - std::min(topic.bytes, floor.bytes);
    raise_floor(topic, floor.first_offset.value);
    if (topic.has_omitted && topic.first_offset < topic.positions.size()) { topic.bytes = bytes_left; }
  }
  end_topics(entry);
  if (entry.claims_before_ms != 0 &&
      (default_limits_.age_ms == 0 || entry.claims_before_ms + default_limits_.age_ms > time_ms_)) {
    verdict_.fail("entry " + std::to_string(applied_index_.value) + " ends claims that are not old enough");
  }
  const raft::Index claims_before =
      level_ >= wire::Level::lasting_ids ? raft::Index{} : std::min(entry.claims_before, applied_index_);
  ids_.end_claims(claims_before, entry.claims_before_ms);
  std::erase_if(claim_entries_, [claims_before](raft::Index index) { return index < claims_before; });
  follow_floors();
}

void Model::check_floor(const Topic& topic, const wire::Floor& floor) {
  const std::uint64_t first = floor.first_offset.value;
  const std::string what = "the floor of " + floor.topic + " at offset " + std::to_string(first);
  if (first > topic.positions.size()) { return verdict_.fail(what + " is beyond its events"); }
  const ModelEvent& last = events_[topic.positions[first - 1] - 1];
  if (first < topic.positions.size() && events_[topic.positions[first] - 1].log_index == last.log_index) {
    ++coverage_.inner_floors;
  }
  const auto of_entry = std::ranges::upper_bound(topic.positions, position_before(last.log_index));
  const auto from = std::max(topic.first_offset, static_cast<std::uint64_t>(of_entry - topic.positions.begin()));
  const auto removes_it = [&](const wire::TopicSettings& settings) {
    return is_beyond(topic, last, topic.sums.back() - topic.sums[from], settings);
  };
  const bool one_waits = floor.topic == broker::kStagingTopic ? transactions_.waits_up_to(last.position)
                                                              : schedule_.waits_up_to(last.position);
  if (broker::has_envelopes(floor.topic)
          ? one_waits
          : first > topic.deleted_before && std::ranges::none_of(settings_of(floor.topic), removes_it)) {
    return verdict_.fail(what + " removes an event that is to be kept");
  }
  if (floor.removed_to == Position{}) { return; }
  if (floor.removed_to.value != last.position) {
    return verdict_.fail(what + " ends at position " + std::to_string(floor.removed_to.value) + ", not at " +
                         std::to_string(last.position));
  }
  check_floor_bytes(topic, floor);
}

/// Holes may stop counting before the floor reaches them, and a leader that has yet to build a merge subtracts them
/// once more. They never count for more than they had: a limit of bytes would remove other events for that.
void Model::check_floor_bytes(const Topic& topic, const wire::Floor& floor) {
  const std::uint64_t first = floor.first_offset.value;
  if (topic.has_omitted && first == topic.positions.size()) { return; }
  const std::uint64_t staying = topic.sums.back() - topic.sums[first];
  std::uint64_t going = topic.sums[first] - topic.sums[topic.first_offset];
  for (std::uint64_t offset = first; topic.has_omitted && offset < topic.positions.size(); ++offset) {
    const ModelEvent& event = events_[topic.positions[offset] - 1];
    going += event.omitted_by ? event.body.size() : 0;
  }
  if (floor.bytes > going || topic.bytes > floor.bytes + staying) {
    verdict_.fail("the floor of " + floor.topic + " at offset " + std::to_string(first) + " says that " +
                  std::to_string(floor.bytes) + " of " + std::to_string(topic.bytes) + " bytes go; at most " +
                  std::to_string(going) + " do, and at most " + std::to_string(staying) + " stay");
  }
}

bool Model::is_beyond(const Topic& topic, const ModelEvent& event, std::uint64_t bytes,
                      const wire::TopicSettings& settings) const {
  const auto in_force = [&settings](const wire::Setting& own, std::uint64_t otherwise) {
    return own.kind == wire::Setting::Kind::unset && settings.compact != true ? otherwise : own.value;
  };
  const std::uint64_t age_ms = in_force(settings.age_ms, default_limits_.age_ms);
  const std::uint64_t bytes_max = in_force(settings.bytes, default_limits_.bytes);
  const std::uint64_t count = in_force(settings.count, default_limits_.count);
  return (age_ms != 0 && event.time_ms + age_ms < time_ms_) || (bytes_max != 0 && bytes > bytes_max) ||
         (count != 0 && topic.positions.size() - event.offset > count);
}

/// A floor need not pass holes, and the size of those right behind it is only estimated.
std::string Model::topic_beyond_limits() const {
  const auto is_stored = [this](std::uint64_t position) { return !events_[position - 1].omitted_by; };
  for (const auto& [name, topic] : topics_) {
    const auto retained = std::span(topic.positions).subspan(topic.first_offset);
    const auto first_stored = std::ranges::find_if(retained, is_stored);
    if (first_stored == retained.end() || broker::is_internal(name)) { continue; }
    const ModelEvent& oldest = events_[*first_stored - 1];
    // A limit of bytes spares the last entry.
    const bool is_last_entry = oldest.log_index == events_[retained.back() - 1].log_index;
    const std::uint64_t bytes = is_last_entry || first_stored != retained.begin() ? 0 : topic.bytes;
    if (oldest.deleted_by || is_beyond(topic, oldest, bytes, settings_of(name).back())) { return name; }
  }
  return {};
}

void Model::raise_floor(Topic& topic, std::uint64_t first_offset) {
  topic.bytes = topic.sums.back() - topic.sums[std::max(topic.first_offset, first_offset)];
  for (; topic.first_offset < first_offset; ++topic.first_offset) {
    ModelEvent& event = events_[topic.positions[topic.first_offset] - 1];
    event.removed_by = event.removed_by.value_or(applied_index_);
    event.trimmed_by = applied_index_;
    omit(event);
    const std::string name(topic_in(event.topic));
    if (KnownId* const known = event_ids_[event.position - 1]) { ids_.remove_event(name, *known); }
    if (const auto key = key_ids_.find(event.position); key != key_ids_.end()) {
      ids_.remove_event(name, *key->second);
    }
    if (ids_.outlives_retention(name)) { with_outlived_ids_.insert(name); }
  }
}

/// Clients here put all settings, remove a topic or events, or erase a key. Below Level::packs, none makes a window
/// longer.
void Model::apply(const wire::TopicEntry& entry) {
  pass(entry.time_ms);
  if (std::ranges::count(entry.changes, wire::TopicAction::remove, &wire::TopicChange::action) > 0) {
    removal_before_loss_ = last_removal_;
  }
  for (const auto& change : entry.changes) {
    if (change.action == wire::TopicAction::remove_events) {
      withdraw(change);
    } else if (change.is_of_pattern()) {
      if (change.topic.starts_with(kEndingPrefix)) { default_expire_ms_ = change.settings.expire_ms.value_or(0); }
      has_quota_ = has_quota_ || change.quota.has_value();
    } else if (change.action == wire::TopicAction::erase_key) {
      if (is_closed(change.topic)) { topics_.at(change.topic).erased_keys.insert(change.key); }
    } else if (!meets_condition(change)) {
      ++coverage_.failed_conditions;
    } else if (change.action == wire::TopicAction::put) {
      if (change.partitions != 0 && change.partitions < partition_count(change.topic)) { continue; }
      if (change.omitted.slots != 0 && topics_.contains(change.topic) &&
          omits_too_much(change, settings_of(change.topic).back())) {
        with_refused_put_.insert(change.topic);
        continue;
      }
      // Only an event brings an expired topic back with its own `expire`. A PUT creates it with the settings it names.
      const auto gone = topics_.find(change.topic);
      if (gone != topics_.end() && gone->second.is_removed) { gone->second.expire_ms.reset(); }
      Topic& topic = open_topic(change.topic);
      if (change.partitions != 0) { topic.partitions = change.partitions; }
      if (change.settings.expire_ms) { topic.expire_ms = change.settings.expire_ms; }
      topic.settings.push_back(change.settings);
      with_refused_put_.erase(change.topic);
      ids_.set(change.topic, change.settings);
      if (!ids_.outlives_retention(change.topic)) { with_outlived_ids_.erase(change.topic); }
    } else if (const auto known = topics_.find(change.topic); known != topics_.end() && !known->second.is_removed) {
      ++coverage_.topic_removals;
      known->second.is_pinned = true;
      remove_topic(change.topic, known->second, broker::LossCause::deleted);
      follow_floors();
    }
  }
}

/// check_floor() would not notice a setting that was reset, as it accepts a floor by any earlier settings.
void Model::check_refused_puts(const std::string& name, const broker::LocalState& state) {
  const auto is_changed = [&](const std::string& topic) {
    const auto known = state.topics().find_live(topic);
    return known && state.topics()[*known].own_settings().in_order() != settings_of(topic).back().in_order();
  };
  const auto changed = std::ranges::find_if(with_refused_put_, is_changed);
  if (changed == with_refused_put_.end()) { return; }
  verdict_.fail(name + " has reset a setting of " + *changed + " that a PUT left out");
}

/// The removal of a topic that does not exist fails anyway.
bool Model::meets_condition(const wire::TopicChange& change) const {
  const std::uint32_t partitions = partition_count(change.topic);
  if (partitions == 0 && change.must_exist) { return false; }
  return !change.expected ||
         (partitions <= 1 && change.expected->next.value == next_offset(change.topic) &&
          change.expected->incarnation.value_or(incarnation(change.topic)) == incarnation(change.topic));
}

void Model::remove_topic(const std::string& name, Topic& topic, broker::LossCause cause) {
  const bool has_survivors = cause == broker::LossCause::expired;
  for (auto& [each, partition] : topics_) {
    if (topic_in(each) == name) { raise_floor(partition, partition.positions.size()); }
  }
  topic.partitions = 1;
  topic.is_removed = true;
  topic.is_closed = false;
  topic.since_ms = time_ms_;
  topic.settings.emplace_back();
  with_refused_put_.erase(name);
  if (!has_survivors) { topic.expire_ms.reset(); }
  with_outlived_ids_.erase(name);
  topic.timers.clear();
  topic.erased_keys.clear();
  ids_.remove_topic(name);
  producers_.remove_topic(name);
  if (!has_survivors) { consumers_.forget_topic(name); }
  schedule_.cancel_topic(name, applied_index_);
  transactions_.remove_topic(name, wire::stamp_of(applied_index_));
}

// --- packs

/// An entry that does not fit the packs that there are changes nothing.
void Model::apply(const wire::PackEntry& entry) {
  pass(entry.time_ms);
  coverage_.erasures += entry.action == wire::PackAction::erase ? 1 : 0;
  if (entry.action == wire::PackAction::erase) {
    erasure_at_ = applied_index_;
    erasure_to_ = entry.last;
    for (auto& [name, topic] : topics_) {
      std::erase_if(topic.timers,
                    [this](const auto& timed) { return events_[timed.second.position - 1].removed_by.has_value(); });
    }
  }
  if (entry.action == wire::PackAction::mark || entry.action == wire::PackAction::erase) { return; }
  if (entry.action == wire::PackAction::archive) { return; }
  if (entry.action == wire::PackAction::recount) {
    ++coverage_.recounts;
    return;
  }
  if (entry.action == wire::PackAction::store) { return record(entry); }
  const auto first = std::ranges::find(packs_, entry.first, &Pack::first);
  const auto last = std::ranges::find(packs_, entry.last, &Pack::last);
  if (entry.action == wire::PackAction::cut) {
    cut(entry.last);
  } else if (first != packs_.end() && last != packs_.end()) {
    const auto place = packs_.erase(first, last + 1);
    end_copies(entry.first, entry.last,
               entry.action == wire::PackAction::merge ? Stretch::needs_them : Stretch::needs_none);
    if (entry.action == wire::PackAction::merge) {
      ++coverage_.merges;
      compact(entry);
      const Pack merged{.number = applied_index_.value, .first = entry.first, .last = entry.last};
      ordered_[merged.number] = *packs_.insert(place, merged);
    } else {
      ++coverage_.drops;
      for (const ModelEvent& event : events_in(entry.first, entry.last)) {
        if (!event.removed_by) { verdict_.fail("a pack is dropped with position " + std::to_string(event.position)); }
        omit(events_[event.position - 1]);
      }
    }
  }
  follow_floors();
}

/// A stretch that lies before the history's beginning gets no pack.
void Model::cut(raft::Index last) {
  if (last <= packed_to_) { return; }
  const Pack pack{.number = applied_index_.value, .first = std::max(first_index_, packed_to_.next()), .last = last};
  packed_to_ = last;
  std::erase_if(claim_entries_, [last](raft::Index index) { return index <= last; });
  if (pack.first > last) { return; }
  ++coverage_.cuts;
  ordered_[pack.number] = packs_.emplace_back(pack);
}

/// The history begins with the oldest pack or, if there is none, with the oldest event or claim.
void Model::follow_floors() {
  raft::Index first = claim_entries_.empty() ? applied_index_.next() : claim_entries_.front();
  for (const auto& [name, topic] : topics_) {
    if (topic.first_offset < topic.positions.size()) {
      first = std::min(first, events_[topic.positions[topic.first_offset] - 1].log_index);
    }
  }
  if (!with_outlived_ids_.empty()) { first = packed_to_.next(); }
  first_index_ = std::max(first_index_, packs_.empty() ? first : packs_.front().first);
}

}  // namespace weir::sim
