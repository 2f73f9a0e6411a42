#include "tests/sim/checkers/id_model.hpp"

#include <algorithm>
#include <iterator>

#include "broker/core/names/internal_topics.hpp"

namespace weir::sim {
namespace {

/// An id that is remembered to have been released so often can only be claimed with a lease, or without an owner.
constexpr std::ptrdiff_t kReleasesAllowed = 16;
/// As the manual states them.
constexpr std::uint64_t kFiveMinutesMs = 300'000;
constexpr std::uint64_t kWindowOfCompactionMs = 3'600'000;

[[nodiscard]] IdModel::Id id_in(const wire::IdClaim& claim) {
  return {claim.topic, claim.source, claim.id};
}

}  // namespace

void IdModel::begin(raft::Index index, std::uint64_t time_ms) {
  index_ = index;
  time_ms_ = time_ms;
  std::erase_if(leased_, [this](const Id& id) {
    KnownId& known = ids_.at(id).back();
    if (time_ms_ > known.expires_ms) { forget(known); }
    return known.to.has_value();
  });
  for (auto& [name, topic] : topics_) { follow_window(topic); }
  end_old_claims();
}

/// The window includes its last moment. Off is a window of no length, during which nothing is found.
void IdModel::follow_window(Topic& topic) const {
  using Kind = wire::Setting::Kind;
  if (topic.dedup.kind == Kind::off) { topic.off_until = index_; }
  if (topic.dedup.kind == Kind::off || topic.dedup.kind == Kind::value) {
    return forget_before(topic.by_time, leaps_.before(time_ms_, topic.dedup.value));
  }
  if (topic.dedup.kind == Kind::forever || level_ < wire::Level::lasting_ids) { return; }
  for (KnownId* const key : std::exchange(topic.early_keys, {})) { forget(*key); }
  forget_before(topic.in_window, leaps_.before(time_ms_, kFiveMinutesMs));
  if (topic.age.kind == Kind::off) { return; }
  const std::uint64_t own_ms = leaps_.before(time_ms_, std::max(topic.age.value, kFiveMinutesMs));
  forget_before(topic.claims, std::min(own_ms, aged_before_ms_));
}

void IdModel::forget_before(std::multimap<std::uint64_t, KnownId*>& ids, std::uint64_t time_ms) const {
  for (; !ids.empty() && ids.begin()->first < time_ms; ids.erase(ids.begin())) { forget(*ids.begin()->second); }
}

void IdModel::forget(KnownId& known) const {
  if (!known.to) { known.to = index_; }
}

bool IdModel::outlives_log(const Topic& topic, const KnownId& known) {
  return !known.is_release && topic.forever_from && known.since >= *topic.forever_from;
}

void IdModel::part(Topic& topic, KnownId& known) const {
  if (outlives_log(topic, known)) {
    topic.outlived.push_back(&known);
  } else {
    forget(known);
  }
}

// --- events and topics

KnownId* IdModel::add_event(const Id& id, std::uint64_t position) {
  if (!remembers_ids(std::get<0>(id))) { return nullptr; }
  KnownId& known = ids_[id].emplace_back(KnownId{.position = position, .since = index_, .time_ms = time_ms_});
  topics_[std::get<0>(id)].by_time.emplace(time_ms_, &known);
  return &known;
}

KnownId* IdModel::add_key(const std::string& topic) {
  KnownId& known = keys_.emplace_back(KnownId{.since = index_, .time_ms = time_ms_, .is_release = true});
  topics_[topic].by_time.emplace(time_ms_, &known);
  return &known;
}

KnownId* IdModel::add_key_in_window(const std::string& topic) {
  if (!outlives_retention(topic)) { return nullptr; }
  KnownId* const key = add_key(topic);
  topics_.at(topic).in_window.emplace(time_ms_, key);
  if (level_ < wire::Level::lasting_ids) { topics_.at(topic).early_keys.push_back(key); }
  return key;
}

void IdModel::remove_event(const std::string& topic, KnownId& known) {
  known.is_in_window = outlives_retention(topic);
  if (!known.is_in_window) { return part(topics_.at(topic), known); }
  topics_.at(topic).in_window.emplace(known.time_ms, &known);
  follow_window(topics_.at(topic));
}

bool IdModel::outlives_retention(const std::string& topic) const {
  const auto known = topics_.find(topic);
  const wire::Setting::Kind kind = known == topics_.end() ? wire::Setting::Kind::unset : known->second.dedup.kind;
  if (level_ >= wire::Level::lasting_ids) { return kind != wire::Setting::Kind::off && !broker::is_internal(topic); }
  return (kind == wire::Setting::Kind::value && !known->second.is_window_implied) ||
         kind == wire::Setting::Kind::forever;
}

void IdModel::set(const std::string& topic, const wire::TopicSettings& settings) {
  Topic& changed = topics_[topic];
  follow_window(changed);
  changed.is_window_implied = settings.compact == true && settings.dedup_ms == wire::Setting{};
  const wire::Setting dedup = changed.is_window_implied ? wire::Setting::of(kWindowOfCompactionMs) : settings.dedup_ms;
  changed.dedup = dedup;
  changed.age = settings.age_ms;
  if (!outlives_retention(topic)) { forget_before(changed.in_window, UINT64_MAX); }
  if (dedup.kind != wire::Setting::Kind::forever) {
    changed.forever_from.reset();
    for (KnownId* const known : std::exchange(changed.outlived, {})) { forget(*known); }
  } else if (!changed.forever_from) {
    changed.forever_from = index_;
  }
  follow_window(changed);
}

void IdModel::remove_topic(const std::string& topic) {
  set(topic, {});
  forget_before(topics_.at(topic).in_window, UINT64_MAX);
  forget_before(topics_.at(topic).claims, UINT64_MAX);
  const auto goes = [this, &topic](const Id& id) {
    if (std::get<0>(id) == topic) { forget(ids_.at(id).back()); }
    return std::get<0>(id) == topic;
  };
  std::erase_if(leased_, goes);
  std::erase_if(unrecorded_, goes);
}

// --- replaced events

void IdModel::add_replaced(const Id& id, const std::string& body, std::uint64_t due_ms) {
  if (level_ < wire::Level::lasting_ids) { return; }
  ids_[id].push_back({.since = index_, .replaced_body = body, .due_ms = due_ms});
  unrecorded_.insert(id);
}

bool IdModel::record_replaced(const wire::ReplacedId& replaced, std::uint64_t entry_ms) {
  const auto id = std::ranges::find_if(unrecorded_, [&](const Id& each) {
    const auto& [topic, source, name] = each;
    return wire::id_hash(topic, source, name) == replaced.hash && ids_.at(each).back().due_ms == replaced.due_ms;
  });
  if (id == unrecorded_.end()) { return false; }
  KnownId& known = ids_.at(*id).back();
  unrecorded_.erase(id);
  if (!remembers_ids(replaced.topic)) {
    forget(known);
    return false;
  }
  Topic& topic = topics_[replaced.topic];
  topic.by_time.emplace(entry_ms, &known);
  topic.in_window.emplace(entry_ms, &known);
  return true;
}

// --- claims

bool IdModel::apply(const wire::IdClaim& claim, std::uint64_t entry_ms) {
  const Id id = id_in(claim);
  if (!remembers_ids(claim.topic)) {
    refused_[id] = index_;
    return false;
  }
  if (const KnownId* const known = find(id)) {
    if (known->replaced_body && claim.action == wire::ClaimAction::release && claim.owner.empty()) {
      forget(ids_.at(id).back());
      if (unrecorded_.erase(id) > 0) { return false; }
      note_claim(id, releases_[id].emplace_back(KnownId{.since = index_, .is_release = true}), entry_ms);
      return true;
    }
    const bool is_own = known->position == 0 && !claim.owner.empty() && known->owner == claim.owner;
    return is_own && change_own(id, claim, entry_ms);
  }
  if (claim.action == wire::ClaimAction::release) { return false; }
  if (claim.lease_ms == 0) { return claim_for_good(id, claim, entry_ms); }
  ids_[id].push_back({.since = index_, .owner = claim.owner, .expires_ms = time_ms_ + claim.lease_ms});
  leased_.insert(id);
  return false;
}

bool IdModel::claim_for_good(const Id& id, const wire::IdClaim& claim, std::uint64_t entry_ms) {
  // Below Level::packs, releases still count after their topic was removed.
  const auto is_remembered = [this](const KnownId& release) {
    return !release.to || (level_ < wire::Level::packs && release.since >= claims_before_);
  };
  if (!claim.owner.empty() && std::ranges::count_if(releases_[id], is_remembered) >= kReleasesAllowed) {
    refused_[id] = index_;
    return false;
  }
  if (leased_.erase(id) > 0) { forget(ids_.at(id).back()); }
  note_claim(id, ids_[id].emplace_back(KnownId{.since = index_, .owner = claim.owner}), entry_ms);
  return true;
}

bool IdModel::change_own(const Id& id, const wire::IdClaim& claim, std::uint64_t entry_ms) {
  KnownId& known = ids_.at(id).back();
  if (claim.action == wire::ClaimAction::claim) {
    if (!leased_.contains(id)) { return false; }
    if (claim.lease_ms == 0) { return claim_for_good(id, claim, entry_ms); }
    known.expires_ms = std::max(known.expires_ms, time_ms_ + claim.lease_ms);
    return false;
  }
  const bool had_lease = leased_.erase(id) > 0;
  if (!had_lease && outlives_log(topics_.at(claim.topic), known)) {
    refused_[id] = index_;
    return false;
  }
  forget(known);
  if (!had_lease) {
    note_claim(id, releases_[id].emplace_back(KnownId{.since = index_, .is_release = true}), entry_ms);
  }
  return !had_lease;
}

void IdModel::note_claim(const Id& id, KnownId& known, std::uint64_t entry_ms) {
  Topic& topic = topics_[std::get<0>(id)];
  topic.claims.emplace(entry_ms, &known);
  topic.by_time.emplace(entry_ms, &known);
  claims_.push_back({.topic = &topic, .known = &known});
  claims_by_time_.emplace(entry_ms, claims_.back());
}

void IdModel::end_claims(raft::Index before, std::uint64_t before_ms) {
  if (level_ >= wire::Level::lasting_ids) {
    aged_before_ms_ = std::max(aged_before_ms_, before_ms);
    for (auto& [name, topic] : topics_) { follow_window(topic); }
    return;
  }
  for (; !claims_.empty() && claims_.front().known->since < before; claims_.pop_front()) {
    part(*claims_.front().topic, *claims_.front().known);
  }
  claims_before_ = std::max(claims_before_, before);
  claims_before_ms_ = std::max(claims_before_ms_, before_ms);
  end_old_claims();
}

void IdModel::end_old_claims() {
  while (!claims_by_time_.empty() && claims_by_time_.begin()->first < claims_before_ms_) {
    const Claim& claim = claims_by_time_.begin()->second;
    part(*claim.topic, *claim.known);
    claims_by_time_.erase(claims_by_time_.begin());
  }
}

// --- questions

bool IdModel::remembers_ids(const std::string& topic) const {
  const auto known = topics_.find(topic);
  return known == topics_.end() || known->second.dedup.kind != wire::Setting::Kind::off;
}

const KnownId* IdModel::find(const Id& id) const {
  const auto known = ids_.find(id);
  if (known == ids_.end() || known->second.back().to || !remembers_ids(std::get<0>(id))) { return nullptr; }
  return &known->second.back();
}

bool IdModel::is_permanent(const Id& id) const {
  const KnownId* const known = find(id);
  return known != nullptr && outlives_log(topics_.at(std::get<0>(id)), *known);
}

std::vector<std::pair<wire::IdClaim, std::uint64_t>> IdModel::leases() const {
  std::vector<std::pair<wire::IdClaim, std::uint64_t>> leases;
  for (const Id& id : leased_) {
    const auto& [topic, source, name] = id;
    if (const KnownId* const known = find(id)) {
      leases.emplace_back(wire::IdClaim{.topic = topic, .source = source, .id = name, .owner = known->owner},
                          known->expires_ms);
    }
  }
  return leases;
}

std::vector<KnownId> IdModel::known_after(const wire::IdClaim& id, raft::Index index) const {
  std::vector<KnownId> found;
  if (const auto known = ids_.find(id_in(id)); known != ids_.end()) {
    std::ranges::copy_if(known->second, std::back_inserter(found),
                         [index](const KnownId& each) { return !each.to || *each.to > index; });
  }
  return found;
}

bool IdModel::is_known_since(const wire::IdClaim& id, raft::Index index) const {
  const KnownId* const known = find(id_in(id));
  const auto topic = topics_.find(id.topic);
  return known != nullptr && known->since <= index && (topic == topics_.end() || topic->second.off_until <= index);
}

bool IdModel::was_refused_after(const wire::IdClaim& id, raft::Index index) const {
  const auto refused = refused_.find(id_in(id));
  return refused != refused_.end() && refused->second > index;
}

}  // namespace weir::sim
