#include "clients/cli/mirror/mirror_standby.hpp"

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_error.hpp"
#include "clients/cli/mirror/mirror_read.hpp"
#include "clients/cli/mirror/mirror_settings.hpp"

namespace weir::cli {
namespace {

/// Only where `dedup` is off do several waiting events share an id. Those are not all searched for each new one.
constexpr std::size_t kNamesakesSearched = 16;

}  // namespace

MirrorStandby::MirrorStandby(client::Client& source, MirrorTarget& target, const MirrorRules& rules)
    : source_(source),
      target_(target),
      topic_(target.topic()),
      pattern_(rules.pattern),
      copies_removals_(rules.copies_removals),
      removals_(source, target) {}

client::Result<MirrorStandby::Round> MirrorStandby::follow() {
  if (!is_loaded_) {
    if (auto loaded = load(); !loaded) { return from_cluster("target", std::move(loaded.error())); }
  }
  const auto page = read_feed(source_, pattern_, after_);
  if (!page) { return from_cluster("source", page.error()); }
  if (const auto& last = target_.checkpoint(); page->is_reset && last && !last->cursor.empty()) {
    // Another cluster's settings and delayed events would replace those of the source.
    const auto probe = read_one_event(source_, pattern_, "after:" + last->cursor, "application/json");
    if (!probe && (has_problem(probe.error(), "epoch-changed") || is_transient(probe.error()))) {
      return from_cluster("source", target_.explained_stop(probe.error()));
    }
  }
  if (auto copied = copy_settings_of(*page); !copied) { return std::unexpected(std::move(copied.error())); }

  after_ = page->next_after;
  position_ = page->position;
  tombstones_to_ = page->tombstones_to;
  if (page->is_reset) {
    is_listing_anew_ = true;
    ended_.clear();
    for (auto& row : rows_) { row.second.state = State::unconfirmed; }
  }
  Round round;
  for (const FeedPage::Delayed& ended : page->ended) {
    const auto row = rows_.lower_bound({.due_ms = ended.due_ms, .number = ended.number, .fingerprint = 0});
    if (row != rows_.end() && row->first.number == ended.number) { end(row, *page, round.steps); }
  }
  for (const FeedPage::Delayed& waiting : page->waiting) { hold(waiting, round.steps); }
  if (page->up_to_date && std::exchange(is_listing_anew_, false)) {
    for (auto next = rows_.begin(); next != rows_.end();) {
      const auto row = next++;
      if (row->second.state == State::unconfirmed) { end(row, *page, round.steps); }
    }
  }
  // A source that schedules without a pause must not keep its other events from being copied.
  goal_ = goal_.value_or(page->position);
  round.is_last = page->up_to_date || (!is_listing_anew_ && !page->waiting.empty() && page->listed_to >= *goal_);
  if (round.is_last) { goal_.reset(); }
  return round;
}

client::Result<void> MirrorStandby::load() {
  if (auto made = topic_.create(target_.client()); !made) { return made; }
  const auto sizes = topic_.load(target_.client());
  if (!sizes) { return std::unexpected(sizes.error()); }
  for (const auto& [key, size] : *sizes) { add(key, {.size = size, .state = State::unconfirmed}); }
  is_loaded_ = true;
  return {};
}

client::Result<void> MirrorStandby::copy_settings_of(const FeedPage& page) {
  if (!page.is_reset && page.changed.empty()) { return {}; }
  // No checkpoint guards these changes, and a lost source may come back.
  if (auto may = target_.refuse_if_promoted(); !may) { return from_cluster("target", std::move(may.error())); }
  const client::Endpoint member = source_.members().current();
  if (auto removed = copies_removals_ ? removals_.follow(page, pattern_) : client::Result<void>(); !removed) {
    return removed;
  }
  if (page.is_reset) {
    if (auto copied = copy_all_settings(source_, target_.client(), pattern_); !copied) { return copied; }
  }
  for (const std::string& name : page.changed) {
    if (auto copied = copy_settings(source_, target_.client(), name); !copied) { return copied; }
  }
  // Only the member that has served the page is known to have applied those changes.
  if (source_.members().current() == member) { return {}; }
  return client::failure(client::errc::unreachable, "source: a member was lost while its settings were read");
}

void MirrorStandby::add(const HeldKey& key, Row row) {
  rows_.emplace(key, row);
  by_fingerprint_.emplace(key.fingerprint, key);
}

void MirrorStandby::hold(const FeedPage::Delayed& waiting, Steps& steps) {
  const HeldKey key{.due_ms = waiting.due_ms, .number = waiting.number, .fingerprint = fingerprint_of(waiting.event)};
  if (const auto known = rows_.find(key); known != rows_.end()) {
    known->second.state = State::waiting;
    return;
  }
  // After a promotion, an earlier event with this id would make this one a duplicate.
  std::string changes;
  auto next = has_event_id(waiting.event) ? by_fingerprint_.lower_bound({key.fingerprint, {}}) : by_fingerprint_.end();
  for (std::size_t left = kNamesakesSearched;
       left > 0 && next != by_fingerprint_.end() && next->first == key.fingerprint; --left) {
    const auto namesake = rows_.find((next++)->second);
    if (namesake->second.state != State::waiting) { changes += drop(namesake) + ','; }
  }
  add(key, {.size = waiting.event.size(), .state = State::waiting});
  steps.push_back({.held = changes + topic_.holding(key, waiting.event)});
}

/// An event that has ended before its time was cancelled.
void MirrorStandby::end(Rows::iterator row, const FeedPage& page, Steps& steps) {
  if (row->first.due_ms > page.time_ms) {
    steps.push_back({.held = drop(row)});
    return;
  }
  row->second.state = State::ended;
  ended_.emplace_back(page.position, row->first);
}

std::string MirrorStandby::drop(Rows::iterator row) {
  std::string changes = topic_.dropping(row->first, row->second.size);
  by_fingerprint_.erase({row->first.fingerprint, row->first});
  rows_.erase(row);
  return changes;
}

/// A standby needs no event that its source has removed, but it would keep a key whose tombstone it has missed.
void MirrorStandby::prepare(MirrorBatch& batch) {
  std::uint64_t passed = target_.copied_position();
  for (auto step = batch.steps.begin(); step != batch.steps.end(); ++step) {
    if (!step->gap.empty() && tombstones_to_ > passed) {
      batch.stop = refusal_of_gap(step->gap);
      batch.steps.erase(step, batch.steps.end());
      return;
    }
    if (!step->gap.empty()) { say("source: continuing without removed events: " + escape(step->gap)); }
    passed = client::cursor_position(step->cursor).value_or(passed);
    match(*step);
    removals_.filter(*step);
  }
}

/// Of equal events, the source delivers the one that is due first.
void MirrorStandby::match(MirrorBatch::Step& step) {
  if (step.copy.empty() || !step.time_ms || rows_.empty() || rows_.begin()->first.due_ms > *step.time_ms) { return; }
  const std::uint64_t fingerprint = fingerprint_of(step.copy);
  const std::uint64_t position = client::cursor_position(step.cursor).value_or(0);
  for (auto each = by_fingerprint_.lower_bound({fingerprint, {}});
       each != by_fingerprint_.end() && each->first == fingerprint && each->second.due_ms <= *step.time_ms; ++each) {
    if (each->second.number < position) {
      step.held = drop(rows_.find(each->second));
      return;
    }
  }
}

MirrorStandby::Steps MirrorStandby::settle(std::uint64_t position) {
  removals_.pass(position);
  Steps steps;
  for (; !ended_.empty() && ended_.front().first <= position; ended_.pop_front()) {
    if (const auto row = rows_.find(ended_.front().second); row != rows_.end()) {
      steps.push_back({.held = drop(row)});
    }
  }
  return steps;
}

client::Result<bool> MirrorStandby::make_way(MirrorBatch::Step& step, const client::Error& refusal) {
  auto made = removals_.make_way(step, refusal);
  if (!made) { after_.clear(); }  // the next round compares all settings
  return made;
}

void MirrorStandby::forget() {
  is_loaded_ = false;
  after_.clear();
  goal_.reset();
  rows_.clear();
  by_fingerprint_.clear();
  ended_.clear();
}

}  // namespace weir::cli
