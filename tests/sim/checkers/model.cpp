#include "tests/sim/checkers/model.hpp"

#include <algorithm>
#include <expected>
#include <utility>

#include "broker/core/names/internal_topics.hpp"

namespace weir::sim {

void Model::apply(const raft::Entry& entry) {
  applied_index_ = entry.index;
  using raft::Command;
  const bool is_of_members =
      entry.command == Command::noop || entry.command == Command::config || entry.command == Command::digest;
  if (level_ < wire::kLevelServed && !is_of_members && entry.command != Command::level) {
    return verdict_.fail("entry " + std::to_string(entry.index.value) + " is committed below the level that is served");
  }
  if (entry.command == Command::retain || entry.command == Command::pack) { removal_before_loss_ = last_removal_; }
  apply_content(entry);
  schedule_.end_entry();
  if (events_.empty() && claim_entries_.empty() && packs_.empty()) { first_index_ = entry.index.next(); }
  first_indexes_.push_back(first_index_);
}

void Model::check(const std::string& name, const broker::LocalState& state) {
  learn_numbers(state.topics());
  if (state.is_applying() || state.applied_index() != applied_index_) { return; }
  if (std::exchange(compared_at_[name], applied_index_) == applied_index_) { return; }
  if (erasure_at_ == applied_index_) { check_erased_keys(name, state); }
  check_kafka(name, state);
  check_endings(name, state);
  check_refused_puts(name, state);
}

void Model::apply_content(const raft::Entry& entry) {
  const auto apply_if = [this](const auto& decoded, auto... more) {
    if (!decoded) { return verdict_.fail("a committed entry cannot be read: " + decoded.error().text); }
    apply(*decoded, more...);
  };
  if (entry.command == raft::Command::publish || entry.command == raft::Command::batch) {
    apply_if(wire::PublishView::verify_framed(entry.data));
  } else if (entry.command == raft::Command::dedup) {
    apply_if(wire::decode_dedup(entry.data));
  } else if (entry.command == raft::Command::retain) {
    apply_if(wire::decode_retain(entry.data));
  } else if (entry.command == raft::Command::topic) {
    apply_if(wire::decode_topic(entry.data));
  } else if (entry.command == raft::Command::group) {
    apply_if(wire::decode_group(entry.data));
  } else if (entry.command == raft::Command::token) {
    apply_if(wire::decode_token(entry.data));
  } else if (entry.command == raft::Command::pack) {
    apply_if(wire::decode_pack(entry.data));
  } else if (entry.command == raft::Command::kafka) {
    apply_if(wire::decode_kafka(entry.data), entry.term);
  } else if (entry.command == raft::Command::digest) {
    // It stores nothing, but later events cannot be earlier than its log time.
    if (const auto digest = wire::decode_digest(entry.data)) { pass(digest->time_ms); }
  } else if (entry.command == raft::Command::level) {
    if (const auto level = wire::decode_level(entry.data)) {
      pass(level->time_ms);
      level_ = std::max(level_, level->level);
      if (level_ >= wire::Level::exact_floors && !exact_from_) { exact_from_ = applied_index_; }
      if (level_ >= wire::Level::selected_removals) { selects_from_ = std::min(selects_from_, applied_index_); }
      groups_.raise(level_);
      ids_.raise(level_);
      transactions_.raise(level_);
    }
  }
}

void Model::pass(std::uint64_t time_ms) {
  time_ms_ = std::max(time_ms_, time_ms);
  ids_.begin(applied_index_, time_ms_);
  transactions_.pass(time_ms_);
}

void Model::apply(const wire::DedupEntry& entry) {
  pass(entry.time_ms);
  for (const wire::ReplacedId& replaced : entry.replaced) {
    if (ids_.record_replaced(replaced, entry.time_ms)) { claim_entries_.push_back(applied_index_); }
  }
  for (const auto& claim : entry.claims) {
    if (const ModelDelayed* const waiting = find_delayed(claim.topic, claim.id)) {
      if (claim.action == wire::ClaimAction::release && claim.owner.empty()) {
        schedule_.cancel(waiting->envelope, applied_index_);
      }
      continue;
    }
    const KnownId* const known = ids_.find({claim.topic, claim.source, claim.id});
    const bool is_packed_claim =
        known != nullptr && known->position == 0 && known->expires_ms == 0 && known->since <= packed_to_;
    coverage_.packed_claims += is_packed_claim ? 1 : 0;
    if (!ids_.apply(claim, entry.time_ms)) { continue; }
    claim_entries_.push_back(applied_index_);
    if (default_expire_ms_ != 0 && claim.topic.starts_with(kEndingPrefix)) { open_topic(claim.topic); }
    const auto used = topics_.find(claim.topic);
    if (used != topics_.end() && expire_ms(used->first, used->second) != 0) { used->second.since_ms = time_ms_; }
  }
}

void Model::apply(const wire::GroupEntry& entry) {
  pass(entry.time_ms);
  for (const auto& change : entry.changes) {
    if (change.start == wire::GroupStart::time && change.to != Position{}) { check_start(change); }
    if (change.action == wire::GroupAction::remove) { removal_before_loss_ = last_removal_; }
    groups_.apply(change, log());
  }
}

/// The leader names the first event at or after the time. It may pass over those that are gone.
void Model::check_start(const wire::GroupChange& change) {
  coverage_.packed_starts += change.to.value <= position_before(packed_to_.next()) ? 1 : 0;
  const auto is_on_wrong_side = [&change](const ModelEvent& event) {
    const bool is_wanted = event.time_ms >= change.time_ms;
    return event.position < change.to.value ? is_wanted && !event.removed_by : !is_wanted;
  };
  if (const auto wrong = std::ranges::find_if(events_, is_on_wrong_side); wrong != events_.end()) {
    verdict_.fail("a group that starts at time " + std::to_string(change.time_ms) + " is put before position " +
                  std::to_string(change.to.value) + ", and position " + std::to_string(wrong->position) + " has time " +
                  std::to_string(wrong->time_ms));
  }
}

void Model::apply(const wire::TokenEntry& entry) {
  pass(entry.time_ms);
  for (const auto& change : entry.changes) {
    const bool is_admin = change.name == kAdminToken;
    if (change.action == wire::TokenAction::remove) {
      if (!is_admin) { tokens_.erase(change.name); }
    } else if (change.action != wire::TokenAction::replace && (is_admin || !tokens_.empty())) {
      tokens_.insert(change.name);
    }
  }
}

std::uint64_t Model::next_offset(const std::string& topic) const {
  const auto known = topics_.find(topic);
  return known == topics_.end() ? 0 : known->second.positions.size();
}

std::uint64_t Model::first_offset(const std::string& topic) const {
  const auto known = topics_.find(topic);
  return known == topics_.end() ? 0 : known->second.first_offset;
}

std::uint64_t Model::bytes(const std::string& topic) const {
  const auto known = topics_.find(topic);
  return known == topics_.end() ? 0 : known->second.bytes;
}

Model::Usage Model::usage(std::string_view prefix) const {
  Usage usage;
  for (auto each = topics_.lower_bound(prefix); each != topics_.end() && each->first.starts_with(prefix); ++each) {
    const Topic& topic = each->second;
    const bool is_compacted = settings_of(each->first).back().compact == true;
    // Metadata is kept by ranges of events. Once some have gone, only a recount of all makes it exact.
    const bool is_recounted = is_compacted && !topic.positions.empty() && !packs_.empty() &&
                              events_[topic.positions.back() - 1].log_index <= packs_.back().last;
    Usage own;
    for (const std::uint64_t position : topic.positions) {
      const ModelEvent& event = events_[position - 1];
      own.least += event.removed_by ? 0 : event.body.size();
      own.most += event.omitted_by ? 0 : event.body.size();
      const bool must_count = is_recounted || (event.is_under_quota && topic.first_offset == 0);
      usage.least += must_count && !event.removed_by ? event.metadata : 0;
      usage.most += is_recounted && event.omitted_by ? 0 : event.metadata;
    }
    usage.least += is_compacted ? own.least : std::min(own.least, each->second.bytes);
    usage.most += is_compacted ? own.most : std::max(own.most, each->second.bytes);
  }
  return usage;
}

std::size_t Model::topic_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(topics_, [](const auto& topic) {
    return !topic.second.is_removed && !broker::is_internal(topic.first) && partition_in(topic.first) == 0;
  }));
}

std::uint64_t Model::position_before(raft::Index index) const {
  return static_cast<std::uint64_t>(std::ranges::lower_bound(events_, index, {}, &ModelEvent::log_index) -
                                    events_.begin());
}

}  // namespace weir::sim
