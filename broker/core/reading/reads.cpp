#include "broker/core/reading/reads.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/core/reading/read_page.hpp"
#include "broker/core/reading/retraction_reads.hpp"

namespace weir::broker {
namespace {

/// If more topics than this have new events at once, everybody who waits is woken. Readers that want none of them wait
/// again.
constexpr std::size_t kTopicsMatchedMax = 4096;

}  // namespace

void Reads::start(Selector selector, From from, LogReader::StartDone done) {
  replica_.note_client();
  if (auto* const key = std::get_if<FromKey>(&from)) {
    done = [this, selector, key = std::move(*key),
            done = std::move(done)](std::expected<ReadStart, StartError> end) mutable {
      end ? keys_.start(std::move(selector), std::move(key), *std::move(end), std::move(done)) : done(std::move(end));
    };
    from = FromLast{0};
  }
  reader_.start(std::move(selector), std::move(from), members_.epoch(), std::move(done));
}

void Reads::read(const Selector& selector, ReadState from, ReadLimits limits, LogReader::BatchDone done) {
  replica_.note_client();
  if (life_.has_failed()) {
    // A damaged node serves nothing.
    done(std::unexpected(ReadError::damaged));
    return;
  }
  if (all_woken_at_ != Position{}) {
    // A batch never comes once the node is gone.
    done = [this, done = std::move(done)](std::expected<ReadBatch, ReadError> batch) mutable {
      if (batch) { batch->stale_before = all_woken_at_; }
      done(std::move(batch));
    };
  }
  if (from.told) {
    done = [this, selector, from, done = std::move(done)](std::expected<ReadBatch, ReadError> batch) mutable {
      if (batch) { add_retractions(state_, selector, from, turns_.looks(), *batch); }
      done(std::move(batch));
    };
  }
  if (from.baseline.is_state && from.after < from.baseline.position) {
    keys_.read_state(selector, from, limits, std::move(done));
    return;
  }
  reader_.read(selector, from, limits, std::move(done));
}

void Reads::find_id(wire::IdClaim id, LogReader::IdDone done) {
  if (life_.has_failed()) {
    done(std::unexpected(ReadError::damaged));
    return;
  }
  reader_.find_id(std::move(id), std::move(done));
}

std::uint64_t Reads::wait(Selector selector, Position after, std::move_only_function<void()> wake,
                          std::optional<raft::Index> read_at) {
  // On a failed node nothing is applied any more. The caller is woken, and its next read reports the failure.
  if (life_.has_failed() || reader_.has_events(selector, after) ||
      (read_at && has_missed_removal(selector, *read_at))) {
    wake();
    return 0;
  }
  return waiters_.add(std::move(selector), std::move(wake));
}

bool Reads::has_missed_removal(const Selector& selector, raft::Index read_at) const {
  return read_at < state_.applied_index() &&
         read_at < std::max(last_expiry_, lifecycle_of(state_.topics(), selector).removed_at);
}

void Reads::wait_applied(Position position, std::uint32_t timeout_ms, Reached done) {
  replica_.note_client();
  if (life_.has_failed()) {
    done(false);
    return;
  }
  const bool reached = state_.last_position() >= position;
  if (reached || timeout_ms == 0) {
    done(reached);
    return;
  }
  applied_waits_.emplace(position, AppliedWait{.deadline_us = clock_.deadline_us(timeout_ms), .done = std::move(done)});
}

void Reads::tick() {
  std::vector<Reached> expired;
  const std::uint64_t now_us = clock_.steady_us();
  for (auto place = applied_waits_.begin(); place != applied_waits_.end();) {
    if (place->second.deadline_us <= now_us) {
      expired.push_back(std::move(place->second.done));
      place = applied_waits_.erase(place);
    } else {
      ++place;
    }
  }
  for (auto& done : expired) { done(false); }
}

void Reads::set_staleness(Staleness staleness) {
  const bool is_stale = staleness != Staleness::none;
  // Net threads keep the cache line for as long as nothing changes.
  if (is_stale == is_stale_.load()) { return; }
  is_stale_.store(is_stale);
  if (is_stale) { wake_everybody(); }
}

void Reads::is_spelt_with_plus(const wire::IdClaim& id,
                               std::move_only_function<void(std::expected<bool, ReadError>)> done) {
  const raft::Index since = state_.level_since(wire::Level::plus_is_blank).value_or(state_.applied_index().next());
  reader_.find_id(id, [this, id, since, done = std::move(done)](
                          const std::expected<std::optional<wire::Claimed>, ReadError>& found) mutable {
    if (!found) {
      done(std::unexpected(found.error()));
      return;
    }
    const auto stored = *found ? IdSearch(state_).last_entry_of(id) : std::nullopt;
    // An id that is only on disk is older than those in memory.
    done(*found && (!stored || *stored < since));
  });
}

void Reads::barrier(std::uint64_t deadline_us, Reached done) {
  replica_.note_client();
  if (life_.has_failed()) {
    done(false);
    return;
  }
  barriers_.add(deadline_us, std::move(done));
}

bool Reads::ask() {
  if (barriers_.empty()) { return false; }
  const std::uint64_t now_us = clock_.steady_us();
  if (const std::uint64_t hold_us = life_.has_timer() ? barriers_.hold_us(now_us) : 0; hold_us > 0) {
    if (now_us >= ask_timer_us_) {
      ask_timer_us_ = now_us + hold_us;
      life_.settle_after(hold_us);
    }
    return false;
  }
  const auto context = barriers_.ask(now_us);
  if (context) { replica_.read_index(*context); }
  return context.has_value();
}

void Reads::settle_barriers() {
  barriers_.settle(life_.only_replays() ? raft::Index{} : state_.applied_index(), clock_.steady_us());
}

void Reads::applied(const DecodedEntry& entry, const Applied& applied) {
  live_.applied(entry, applied);
  advanced_.insert(advanced_.end(), applied.topics.begin(), applied.topics.end());
  for (const TopicId topic : applied.removed) { note_removal(topic); }
  for (const Retraction& record : retractions_of(state_.tables().retractions, entry.index)) {
    const std::string_view topic = record.topic;
    waiters_.advance(std::span(&topic, 1));
    has_removals_ = true;
    last_expiry_ = entry.index;
  }
}

void Reads::note_removal(TopicId topic) {
  // The waiters are marked now, because the name may be forgotten by the end of this run of entries.
  const Topic removed = state_.topics()[topic];
  waiters_.advance_removed(removed.name);
  has_removals_ = true;
  if (!removed.expired) { return; }
  last_expiry_ = state_.applied_index();
  // Once the topic is forgotten, readers that stand before its last event get a gap, even if they never wanted it.
  if (removed.last_position > all_woken_at_) {
    all_woken_at_ = state_.last_position();
    waiters_.advance_all();
  }
}

void Reads::settled() {
  live_.flush(all_woken_at_);
  if (std::exchange(has_removals_, false) || !advanced_.empty()) { wake(); }
  while (!applied_waits_.empty() && applied_waits_.begin()->first <= state_.last_position()) {
    // A client that is answered may call again at once.
    auto wait = applied_waits_.extract(applied_waits_.begin());
    wait.mapped().done(true);
  }
}

void Reads::wake() {
  if (waiters_.size() == 0) { advanced_.clear(); }
  std::ranges::sort(advanced_);
  advanced_.erase(std::ranges::unique(advanced_).begin(), advanced_.end());
  if (advanced_.size() > kTopicsMatchedMax) {
    waiters_.advance_all();
  } else {
    std::vector<std::string_view> names;
    names.reserve(advanced_.size());
    for (const auto topic : advanced_) { names.push_back(state_.topics()[topic].name); }
    waiters_.advance(names);
  }
  advanced_.clear();
  if (!waiters_.wake()) {
    turns_.begin([this](std::size_t /*looks*/) { return waiters_.wake(); });
  }
}

void Reads::wake_all() {
  last_expiry_ = state_.applied_index();
  wake_everybody();
}

void Reads::wake_everybody() {
  waiters_.advance_all();
  turns_.begin([this](std::size_t /*looks*/) { return waiters_.wake(); });
}

void Reads::stop(const std::string& /*why*/) {
  live_.interrupt();
  live_.flush(all_woken_at_);
  barriers_.abandon();
  for (auto& [position, wait] : std::exchange(applied_waits_, {})) { wait.done(false); }
  waiters_.advance_all();
  waiters_.wake(waiters_.size());
}

}  // namespace weir::broker
