#include "broker/core/reading/log_reader.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/reading/gap_search.hpp"
#include "broker/core/reading/joined_cursor.hpp"
#include "broker/core/reading/log_cursor.hpp"
#include "broker/core/reading/pack_cursor.hpp"
#include "broker/core/state/query/id_prefetch.hpp"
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
        history(packs, log, from.direction),
        installs(reader.installs_) {}

  ReadPage page;
  GapSearch gaps;
  PackCursor packs;
  LogCursor log;
  JoinedCursor history;
  std::uint64_t installs;  ///< as of its beginning
  BatchDone done;
};

struct LogReader::IdRead {
  wire::IdClaim id;
  std::optional<IdPrefetch> prefetch;
  // --- as of its beginning
  raft::Index applied;
  storage::IdRuns runs;
  ShelfPtr shelf;
  DecodedEntryPtr loaded;  ///< the cache may have dropped it already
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
  if (read->installs != installs_) {
    // What its searches know no longer holds: a snapshot may have events in its log that were packed here.
    page.is_empty() ? this->read(page.selector(), page.next(), page.limits(), std::move(read->done))
                    : read->done(page.finish());
    return true;
  }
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
  // Entries may have been applied while this waited for the disk. A new lease needs nothing from there.
  const IdSearch search(state_);
  const EventId id{.source = read->id.source, .id = read->id.id};
  if (const auto found = search.match_in_memory(hash_of(read->id.topic, id), read->id.topic, id)) {
    return read->done(IdSearch::describe(*found));
  }
  if (!read->prefetch || read->runs != state_.ids().runs() || read->shelf != state_.shelf() ||
      search.last_entry_of(read->id) > read->applied) {
    read->prefetch.emplace(state_, read->id);
    read->applied = state_.applied_index();
    read->runs = state_.ids().runs();
    read->shelf = state_.shelf();
  }
  IdPrefetch::Need need = read->prefetch->resume(turns_.looks(), [this, &read](raft::Index index) {
    return read->loaded != nullptr && read->loaded->index == index ? read->loaded : entries_.cached(index);
  });
  if (auto* const packs = std::get_if<IdPrefetch::Packs>(&need)) {
    packs_.ids(std::move(packs->names), [this, read](std::expected<PackedIds, ReadError> found) {
      if (!found) { return read->done(std::unexpected(found.error())); }
      read->prefetch->add_rows(*std::move(found));
      go_on(read);
    });
  } else if (auto* const runs = std::get_if<IdPrefetch::Runs>(&need)) {
    ask_runs(std::move(read), std::move(runs->keys));
  } else if (const auto* const entries = std::get_if<IdPrefetch::Entries>(&need)) {
    entries_.load(entries->first, [this, read](std::expected<DecodedEntryPtr, ReadError> entry) {
      if (!entry) { return read->done(std::unexpected(entry.error())); }
      read->loaded = *std::move(entry);
      go_on(read);
    });
  } else if (std::holds_alternative<IdPrefetch::Turn>(need)) {
    turns_.later([this, token = scope_.token(), read] {
      token.is_cancelled() ? read->done(std::unexpected(ReadError::stopping)) : go_on(read);
    });
  } else {
    read->done(search.find(read->id, read->prefetch->past()));
  }
}

void LogReader::ask_runs(std::shared_ptr<IdRead> read, std::vector<storage::IdKey> keys) {
  disk_.find_ids(state_.ids().runs(), std::move(keys),
                 [this, token = scope_.token(), read = std::move(read)](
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
                   read->prefetch->add_places(*found);
                   go_on(std::move(read));
                 });
}

}  // namespace weir::broker
