#include "broker/core/applying/applier.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/shelf/pack_keys.hpp"
#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// How much is read from disk at a time: enough for a chunk of the log.
constexpr std::size_t kRefillBytes = std::size_t{4} << 20U;
/// How much one turn on the core strand applies, by cost_of(). Heartbeats wait for it, about 5 ms. An entry of one
/// request may cost more, and then takes several turns.
constexpr std::size_t kTurnCost = std::size_t{1} << 20U;
/// The size of the cache follows `limits.memory`. What a prefetch reads at a time is this share of it.
constexpr std::size_t kCacheSharePerPrefetch = 8;

}  // namespace

Applier::Applier(LocalState& state, std::size_t cache_bytes, std::size_t looks, const Replica& replica, Disk& disk,
                 Life& life, Loop& loop, Hooks hooks)
    : state_(state),
      cache_(cache_bytes),
      prefetch_bytes_(std::clamp<std::size_t>(cache_bytes / kCacheSharePerPrefetch, 1, kRefillBytes)),
      events_per_turn_((looks + 1) / 2),  // each takes as long as two looks, or longer if its topic is new
      replica_(replica),
      disk_(disk),
      life_(life),
      loop_(loop),
      hooks_(std::move(hooks)) {}

void Applier::commit_to(raft::Index index) {
  target_ = std::max(target_, index);
  if (!is_cut_short_) { pump(); }
}

void Applier::pause() {
  scope().cancel();
  paused_ = true;
  reads_ = 0;
  queue_.clear();
  configs_.clear();
  applying_.reset();
  next_.clear();
  waits_for_runs_ = false;
}

void Applier::resume(raft::Entry config) {
  WEIR_CHECK(!state_.is_applying());
  config_ = std::move(config);
  paused_ = false;
  pump();
}

void Applier::pump() {
  is_cut_short_ = false;
  std::size_t cost = 0;
  while (!failed_ && !paused_ && reads_ == 0 && !is_cut_short_ && (applying_ || state_.applied_index() < target_)) {
    if (applying_) {
      cost += kTurnCost;
    } else {
      if (queue_.empty() && !refill()) { break; }
      if (failed_ || !look_up(queue_.front())) { break; }
      cost += cost_of(*queue_.front()) + 1;
      begin_front();
    }
    go_on_applying();
    is_cut_short_ = applying_ || cost >= kTurnCost;
  }
  if ((cost > 0 || is_cut_short_) && !failed_) { hooks_.settled(); }
}

bool Applier::refill() {
  const raft::Index first = state_.applied_index().next();
  const auto entries = replica_.raft().tail(first, target_, kTurnCost);
  if (!entries.empty()) {
    take(entries);
    return !queue_.empty() && !ends_turn(*queue_.front());
  }
  read(first, target_, kRefillBytes, [this](const std::vector<raft::Entry>& found) {
    take(found);
    pump();
  });
  return false;
}

void Applier::read(raft::Index first, raft::Index last, std::size_t bytes_max, Found found) {
  ++reads_;
  disk_.read(first, last, bytes_max,
             completion([this, first, found = std::move(found)](
                            std::expected<std::vector<raft::Entry>, storage::Error> read) mutable {
               --reads_;
               if (!read && read.error().code == storage::Errc::gone && first < state_.first_needed()) {
                 pump();  // the entry has moved into a pack meanwhile
                 return;
               }
               if (!read || read->empty()) {
                 fail(read ? missing_entry(first) : read.error());
                 return;
               }
               found(*read);
             }));
}

void Applier::take(const std::vector<raft::Entry>& entries) {
  for (const auto& entry : entries) {
    auto decoded = decode(entry);
    if (!decoded) {
      fail(not_understood(decoded.error()));
      return;
    }
    if (entry.command == raft::Command::hollow) {
      fail(unexpectedly_hollow(entry.index));
      return;
    }
    queue_.push_back(*std::move(decoded));
    if (entry.command == raft::Command::config) { configs_.push_back(entry); }
  }
}

bool Applier::ends_turn(const DecodedEntry& entry) {
  is_cut_short_ = entry.publish() != nullptr && entry.publish()->event_count() > events_per_turn_;
  return is_cut_short_;
}

void Applier::follow_moved_ids() {
  if (runs_ != state_.ids().runs()) {
    // From the table to the disk.
    next_.drop_prefetch();
    runs_ = state_.ids().runs();
    waits_for_runs_ = false;
  }
  if (const ShelfPtr& shelf = state_.shelf(); shelf_.lock() != shelf) {
    // From the log into packs, or from one pack into another. An eviction moves none.
    if (next_.shelf != nullptr && (next_.shelf->last_index != shelf->last_index || next_.shelf->runs != shelf->runs)) {
      next_.drop_prefetch();
    }
    shelf_ = shelf;
    waits_for_shelf_ = false;
  }
}

bool Applier::look_up(const DecodedEntryPtr& entry) {
  follow_moved_ids();
  if (waits_for_runs_ || waits_for_shelf_) { return false; }
  if (!next_.hashes) {
    next_.hashes = id_hashes(*entry);
    if (ends_turn(*entry)) { return false; }
  }
  if (!next_.prefetch) {
    next_.prefetch.emplace(state_, entry, *next_.hashes);
    next_.shelf = state_.shelf();
  }
  const std::uint64_t visits_before = next_.prefetch->visits();
  IdPrefetch::Need need =
      next_.prefetch->resume(events_per_turn_, [this](raft::Index index) { return earlier_entry(index); });
  peaks_.step_work = std::max(peaks_.step_work, next_.prefetch->visits() - visits_before);
  if (std::holds_alternative<IdPrefetch::Nothing>(need)) { return true; }
  if (auto* const packs = std::get_if<IdPrefetch::Packs>(&need)) {
    next_.packs = std::make_shared<PackedIdSearch>(*next_.shelf, std::move(packs->names));
    ask_packs();
  } else if (auto* const runs = std::get_if<IdPrefetch::Runs>(&need)) {
    ask_runs(std::move(runs->keys));
  } else if (const auto* const entries = std::get_if<IdPrefetch::Entries>(&need)) {
    read_earlier(entries->first, entries->last);
  }
  // Unless the disk has yet to respond, nothing else would resume it.
  is_cut_short_ = reads_ == 0;
  return false;
}

void Applier::ask_runs(std::vector<storage::IdKey> keys) {
  ++reads_;
  disk_.find_ids(runs_, std::move(keys),
                 completion([this](std::expected<std::vector<storage::KeyedPlace>, storage::Error> found) {
                   --reads_;
                   if (!found && !storage::has_damaged(runs_)) {
                     fail(found.error());
                     return;
                   }
                   found ? next_.prefetch->add_places(*found) : next_.drop_prefetch();
                   waits_for_runs_ = !found;
                   pump();
                   if (waits_for_runs_) { hooks_.stalled(); }
                 }));
}

void Applier::ask_packs() {
  ++reads_;
  in_lane(
      disk_, Lane::lookups,
      [shelf = next_.shelf, search = next_.packs, bytes_max = prefetch_bytes_] { return search->next(bytes_max); },
      completion([this](PackResult<PackedIds> found) {
        --reads_;
        if (found) {
          next_.prefetch->add_rows(*std::move(found));
          if (!next_.packs->is_done()) { return ask_packs(); }
          next_.packs.reset();
        } else {
          shelf_ = next_.shelf;
          waits_for_shelf_ = true;
          next_.drop_prefetch();
          hooks_.pack_trouble(found.error());
          hooks_.stalled();
        }
        pump();
      }));
}

DecodedEntryPtr Applier::earlier_entry(raft::Index index) {
  const auto read = std::ranges::lower_bound(next_.entries, index, {}, &DecodedEntry::index);
  return read != next_.entries.end() && (*read)->index == index ? *read : cache_.find(index);
}

void Applier::read_earlier(raft::Index first, raft::Index last) {
  next_.entries.clear();
  read(first, last, prefetch_bytes_, [this](const std::vector<raft::Entry>& found) {
    for (const raft::Entry& entry : found) {
      auto decoded = decode(entry);
      if (!decoded) { return fail(not_understood(decoded.error())); }
      if (entry.command == raft::Command::hollow && state_.retains(entry.index)) {
        return fail(unexpectedly_hollow(entry.index));
      }
      cache_.put(*decoded);
      next_.entries.push_back(*std::move(decoded));
    }
    std::uint64_t bytes = 0;
    for (const DecodedEntryPtr& held : next_.entries) { bytes += held->stored_bytes(); }
    peaks_.prefetched_bytes = std::max(peaks_.prefetched_bytes, bytes - next_.entries.back()->stored_bytes());
    pump();
  });
}

void Applier::begin_front() {
  applying_ = std::move(queue_.front());
  queue_.pop_front();
  next_.entries.clear();
  state_.begin(next_.prefetch->past(), *next_.hashes);
}

void Applier::go_on_applying() {
  std::optional<Applied> applied = state_.go_on(events_per_turn_);
  ++next_.steps;
  if (!applied) { return; }
  const DecodedEntryPtr entry = std::exchange(applying_, nullptr);
  if (applied->outcomes.size() == 1) {
    peaks_.step_work = std::max<std::uint64_t>(peaks_.step_work, applied->stored / next_.steps);
  }
  next_.clear();
  if (entry->command == raft::Command::config) {
    config_ = std::move(configs_.front());
    configs_.pop_front();
  }
  cache_.put(entry);
  hooks_.applied(*entry, *applied);
}

void Applier::fail(const storage::Error& error) {
  if (!failed_) {
    failed_ = true;
    life_.fail(error);
  }
}

}  // namespace weir::broker
