#include "broker/core/reading/log_reader.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/reading/gap_search.hpp"
#include "broker/core/reading/joined_cursor.hpp"
#include "broker/core/reading/log_cursor.hpp"
#include "broker/core/reading/pack_cursor.hpp"
#include "broker/core/state/query/loss_search.hpp"
#include "broker/core/state/query/topic_search.hpp"

namespace weir::broker {
namespace {

/// How many looks has_events() may take. If that is not enough, a read finds out, as it can take several turns.
constexpr std::size_t kLooksToWait = 1024;

}  // namespace

struct LogReader::PageRead {
  PageRead(LogReader& reader, const Selector& selector, ReadState from, ReadLimits limits)
      : page(reader.state_, selector, from, limits),
        gaps(reader.state_, page.selector()),
        packs(reader.state_, reader.packs_, reader.pace_, page),
        log(reader.state_, reader.entries_, page),
        history(packs, log, from.direction) {}

  ReadPage page;
  GapSearch gaps;
  PackCursor packs;
  LogCursor log;
  JoinedCursor history;
  BatchDone done;
};

struct LogReader::IdRead {
  wire::IdClaim id;
  std::unordered_map<raft::Index, DecodedEntryPtr> at_hand;
  RunPlaces places;  ///< valid for `runs`
  storage::IdRuns runs;
  std::optional<PackedIds> packed;  ///< valid for `shelf`
  ShelfPtr shelf;
  IdDone done;
};

LogReader::LogReader(const LocalState& state, EntryCache& cache, Disk& disk, PackReads& packs, ReadPace& pace,
                     Turns& turns, std::function<void(const storage::Error&)> damaged)
    : state_(state),
      disk_(disk),
      packs_(packs),
      pace_(pace),
      turns_(turns),
      damaged_(std::move(damaged)),
      entries_(state, cache, disk, pace, damaged_) {}

bool LogReader::has_events(const Selector& selector, Position after) const {
  std::size_t looks = std::min(kLooksToWait, turns_.looks());
  if (after < state_.topics().some_removed_to()) {
    // The reader must be told of events that were removed before it read them.
    const auto removed = LossSearch(state_, selector, {.after = after}).go_on(looks);
    if (!removed || *removed > after) { return true; }
  }
  after = skip_packs(state_, selector, after);
  return after < state_.shelf()->last_position ||
         RowSearch(state_, selector).next(after, looks) != RowSearch::Found::nothing;
}

void LogReader::read(const Selector& selector, ReadState from, ReadLimits limits, BatchDone done) {
  auto read = std::make_shared<PageRead>(*this, selector, from, limits);
  read->done = std::move(done);
  begin_turn(std::move(read));
}

void LogReader::begin_turn(std::shared_ptr<PageRead> read) {
  turns_.begin([this, token = scope_.token(), read = std::move(read)](std::size_t looks) {
    if (!token.is_cancelled()) { return go_on(read, looks); }
    read->done(std::unexpected(ReadError::stopping));
    return true;
  });
}

bool LogReader::go_on(const std::shared_ptr<PageRead>& read, std::size_t looks) {
  using Stop = EventCursor::Stop;
  ReadPage& page = read->page;
  if (page.is_forward() && !read->gaps.go_on(page.next(), looks)) { return false; }
  if (const auto& gap = read->gaps.gap()) {
    page.note_gap(*gap);
    read->done(page.finish());
    return true;
  }
  if (page.is_forward()) { page.note_no_gap(); }
  const Stop stop = read->history.fill(looks);
  if (stop == Stop::needs_turn) { return false; }
  // Events that are at hand go out first: nothing is held back while the reader waits for the disk.
  if (stop == Stop::needs_fetch && page.is_empty()) {
    fetch(read, looks);
    return true;
  }
  if (stop == Stop::end) { page.note_end(); }
  read->done(page.finish());
  return true;
}

void LogReader::fetch(const std::shared_ptr<PageRead>& read, std::size_t looks) {
  read->page.note_fetch();
  read->history.fetch(looks, [this, token = scope_.token(), read](const std::expected<void, ReadError>& fetched) {
    if (fetched && !token.is_cancelled()) { return begin_turn(read); }
    read->done(std::unexpected(fetched ? ReadError::stopping : fetched.error()));
  });
}

void LogReader::entry(raft::Index index, EntryDone done) {
  auto cached = entries_.cached(index);
  cached ? done(std::move(cached)) : entries_.load(index, std::move(done));
}

void LogReader::find_id(wire::IdClaim id, IdDone done) {
  auto read = std::make_shared<IdRead>();
  read->id = std::move(id);
  read->done = std::move(done);
  go_on(std::move(read));
}

void LogReader::go_on(std::shared_ptr<IdRead> read) {
  // This looks again each time, because entries may have been applied while one was being read from disk.
  if (read->runs != state_.ids().runs()) {
    read->places.clear();
    read->runs = state_.ids().runs();
  }
  if (std::exchange(read->shelf, state_.shelf()) != state_.shelf()) { read->packed.reset(); }
  auto [keys, entries, packed] = IdSearch(state_).lookups_for(read->id, read->places);
  if (!packed.empty() && !read->packed) {
    packs_.ids(std::move(packed), [this, read](std::expected<PackedIds, ReadError> found) {
      if (!found) {
        read->done(std::unexpected(found.error()));
        return;
      }
      read->packed = *std::move(found);
      go_on(read);
    });
    return;
  }
  if (!keys.empty()) {
    ask_runs(std::move(read), std::move(keys));
    return;
  }
  for (const raft::Index index : entries) {
    if (read->at_hand.contains(index)) { continue; }
    if (auto cached = entries_.cached(index)) {
      read->at_hand.emplace(index, std::move(cached));
      continue;
    }
    entries_.load(index, [this, read, index](std::expected<DecodedEntryPtr, ReadError> entry) mutable {
      if (!entry) {
        read->done(std::unexpected(entry.error()));
        return;
      }
      if (*entry != nullptr) { read->at_hand.emplace(index, *std::move(entry)); }
      go_on(std::move(read));
    });
    return;
  }
  read->done(IdSearch(state_).find(
      read->id, [&read](raft::Index index) { return read->at_hand.at(index); }, read->places,
      read->packed ? *read->packed : no_packed_ids()));
}

void LogReader::ask_runs(std::shared_ptr<IdRead> read, std::vector<storage::IdKey> keys) {
  auto asked = keys;
  disk_.find_ids(state_.ids().runs(), std::move(keys),
                 [this, token = scope_.token(), read = std::move(read), asked = std::move(asked)](
                     std::expected<std::vector<storage::KeyedPlace>, storage::Error> found) mutable {
                   if (token.is_cancelled()) {
                     read->done(std::unexpected(ReadError::stopping));
                     return;
                   }
                   if (!found && storage::has_damaged(read->runs)) {
                     read->done(std::unexpected(ReadError::mending));
                     return;
                   }
                   if (!found) {
                     damaged_(found.error());
                     read->done(std::unexpected(ReadError::damaged));
                     return;
                   }
                   add_places(asked, *found, read->places);
                   go_on(std::move(read));
                 });
}

}  // namespace weir::broker
