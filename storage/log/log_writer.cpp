#include "storage/log/log_writer.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "raft/check.hpp"
#include "storage/file.hpp"

namespace weir::storage {
namespace {

/// After this many bytes, append() checks again whether the segment is full, and goes on in the next one if it is. This
/// limits how far a file can exceed its size. Raft's calls never bring as much.
constexpr std::uint64_t kPieceBytes = std::uint64_t{64} << 20U;
/// What a commit takes besides the chunk itself: rounding to pages, and a copy of the path to the root.
constexpr std::uint64_t kCommitBytes = std::uint64_t{64} << 10U;
/// A large append after small ones waits for a commit of the journal. If they alternate, that is more than it saves.
constexpr std::uint64_t kSmallAppendsBeforeJournal = 8;

std::uint64_t record_bytes(Entries entries) {
  std::uint64_t bytes = 0;
  for (const raft::Entry* entry : entries) {
    WEIR_CHECK(entry->data.size() <= kEntryDataBytesMax, entry->index, entry->data.size());
    bytes += record_size(entry->data.size());
  }
  return bytes;
}

// All other entries are small and may free space: settings, removals, retention, commits of groups, changes of members.
bool brings_events(Entries entries) {
  return std::ranges::any_of(entries, [](const raft::Entry* entry) {
    return entry->command == raft::Command::publish || entry->command == raft::Command::batch ||
           entry->command == raft::Command::dedup;
  });
}

}  // namespace

LogWriter::LogWriter(const DataFolder& folder, CurrentFiles& files, SegmentOptions options, StateFile state,
                     LogTail tail)
    : folder_(folder), files_(files), options_(options), state_(std::move(state)), tail_(std::move(tail)) {}

// --- entries

std::expected<void, Error> LogWriter::append(std::span<const LogWrite> writes, Piece piece) {
  if (auto usable = expect_usable(); !usable) { return usable; }
  const WritePlan plan = plan_writes(writes, state_.hard_state(), tail_.last_index());
  Entries rest(plan.entries);
  Step step{plan.hard_state, plan.truncate_from, {}};
  for (;; piece = Piece::further) {
    const std::size_t count = count_for_chunk(rest, 0, kPieceBytes);
    step.entries = rest.first(count);
    rest = rest.subspan(count);
    if (auto written = write(step, piece); !written) { return written; }
    if (rest.empty()) { return {}; }
    step = {};
  }
}

std::expected<void, Error> LogWriter::write(const Step& step, Piece piece) {
  // A truncation may write a chunk's remaining entries again.
  const std::uint64_t taken = record_bytes(step.entries) + (step.truncate_from ? kChunkBytesTarget : 0);
  const auto place = prepare_place(step, taken, piece);
  if (!place) { return std::unexpected(place.error()); }
  if (auto written = write_to_disk(step, *place); !written) { return fail(std::move(written.error())); }
  // A file that rolled has given back what it did not use.
  files_.segment_files()->took(taken);
  prepare_next();
  return {};
}

// An open journal has its space, and so has its commit.
std::expected<LogWriter::Place, Error> LogWriter::prepare_place(const Step& step, std::uint64_t taken, Piece piece) {
  if (!step.truncate_from && step.entries.empty()) { return InTree{}; }  // only the hard state is written
  const bool is_small = suits_journal(step);
  small_appends_ = is_small ? small_appends_ + 1 : 0;
  if (is_small && tail_.fits_in_journal(step.entries)) { return InJournal{}; }
  if (auto moved = tail_.move_journal_to_tree(); !moved) { return fail(std::move(moved.error())); }
  if (small_appends_ > kSmallAppendsBeforeJournal && tail_.open_journal(step.entries)) { return InJournal{}; }
  return prepare_tree(step, taken, piece);
}

bool LogWriter::suits_journal(const Step& step) const {
  return !step.truncate_from && !files_.segment_files()->is_reserve_needed() && tail_.suits_journal(step.entries);
}

std::expected<LogWriter::Place, Error> LogWriter::prepare_tree(const Step& step, std::uint64_t taken, Piece piece) {
  const std::uint64_t bytes = taken + (taken / kChunkBytesTarget + 1) * kCommitBytes;
  if (piece == Piece::first && must_give_way(step, bytes)) {
    return in_file(tail_.env().path(), {Errc::disk_full, "events wait until disk space has been freed"});
  }
  auto room = make_room(step, bytes);
  if (!room && room.error().code == Errc::disk_full && !brings_events(step.entries)) {
    const SegmentFiles::ReserveUse use(files_.segment_files());
    room = make_room(step, bytes);
  }
  // Nothing was written: once there is room, the same call can succeed.
  if (room || (room.error().code == Errc::disk_full && piece == Piece::first)) { return room; }
  return fail(std::move(room.error()));
}

std::expected<void, Error> LogWriter::tidy_up() {
  if (auto usable = expect_usable(); !usable) { return usable; }
  small_appends_ = 0;
  if (auto moved = tail_.move_journal_to_tree(); !moved) { return fail(std::move(moved.error())); }
  return {};
}

std::expected<LogWriter::Place, Error> LogWriter::make_room(const Step& step, std::uint64_t bytes) {
  if (must_roll(step, bytes)) {
    auto begun = begin_segment(step.truncate_from.value_or(tail_.last_index().next()), bytes);
    if (!begun) { return std::unexpected(std::move(begun.error())); }
    return InNewSegment{*std::move(begun)};
  }
  if (auto reserved = tail_.env().reserve(bytes); !reserved) { return std::unexpected(std::move(reserved.error())); }
  return InTree{};
}

bool LogWriter::must_roll(const Step& step, std::uint64_t bytes) const {
  if (step.truncate_from && *step.truncate_from < tail_.segment_first_index()) { return true; }
  return tail_.is_segment_used() && tail_.env().bytes_with(bytes) > options_.segment_bytes;
}

// Events that fit into the file in use are written: a leader whose write waits for long steps down.
bool LogWriter::must_give_way(const Step& step, std::uint64_t bytes) const {
  if (!brings_events(step.entries)) { return false; }
  if (!must_roll(step, bytes) && tail_.env().has_space_for(bytes)) { return false; }
  return files_.segment_files()->is_reserve_needed();
}

// The hard state comes first, or together with the new list of segments; then the truncation, then the entries.
std::expected<void, Error> LogWriter::write_to_disk(const Step& step, const Place& place) {
  if (const auto* const fresh = std::get_if<InNewSegment>(&place)) {
    const raft::HardState hard_state = step.hard_state.value_or(state_.hard_state());
    if (auto committed = commit(fresh->segment, hard_state); !committed) { return committed; }
    tail_.continue_in(fresh->segment);
    return tail_.append_to_tree(step.entries);
  }
  if (step.hard_state) {
    if (auto saved = state_.save(*step.hard_state); !saved) { return saved; }
  }
  if (std::holds_alternative<InJournal>(place)) { return tail_.append_to_journal(step.entries); }
  Entries rest = step.entries;
  if (step.truncate_from) {
    if (auto truncated = tail_.truncate(*step.truncate_from, rest); !truncated) { return truncated; }
  }
  return tail_.append_to_tree(rest);
}

// Half full is early enough: filling the other half takes longer than preparing the next file.
void LogWriter::prepare_next() {
  if (tail_.env().bytes_with(0) > options_.segment_bytes / 2) { files_.segment_files()->prepare(); }
}

// --- files

std::expected<LogWriter::SegmentPtr, Error> LogWriter::begin_segment(raft::Index first, std::uint64_t bytes) {
  const auto head = tail_.head_of_next(first, *files_.segments());
  if (!head) { return std::unexpected(head.error()); }
  // Acknowledged entries in the segment in use must be durable by now, because it will not be flushed again.
  if (auto synced = tail_.env().sync(); !synced) { return std::unexpected(std::move(synced.error())); }
  return create_segment(*folder_.generation(), *head, bytes, options_, files_.segment_files().get());
}

std::expected<LogWriter::SegmentPtr, Error> LogWriter::begin_needed_segment(raft::Index first, std::uint64_t bytes) {
  auto begun = begin_segment(first, bytes);
  if (begun || begun.error().code != Errc::disk_full) { return begun; }
  const SegmentFiles::ReserveUse use(files_.segment_files());
  return begin_segment(first, bytes);
}

std::expected<void, Error> LogWriter::commit(const SegmentPtr& fresh, const raft::HardState& hard_state) {
  const auto segments = files_.segments();
  const auto cut = std::ranges::lower_bound(*segments, fresh->record.first_index, {}, first_index_of);
  Segments now(segments->begin(), cut);
  now.push_back(fresh);
  if (auto saved = state_.save(hard_state, records_of(now)); !saved) { return saved; }
  if (cut == segments->end()) {
    // The segment that was in use has rolled.
    const Segment& rolled = *segments->back();
    auto reopened = open_rolled_segment(*folder_.generation(), rolled.record, rolled.head);
    if (!reopened) { return std::unexpected(std::move(reopened.error())); }
    *std::prev(now.end(), 2) = *std::move(reopened);
  }
  files_.replace(std::move(now), {cut, segments->end()});
  return {};
}

std::expected<void, Error> LogWriter::roll() {
  if (auto tidied = tidy_up(); !tidied) { return tidied; }
  if (!tail_.is_segment_used()) { return {}; }
  const auto fresh = begin_needed_segment(tail_.last_index().next(), 0);
  if (!fresh && fresh.error().code == Errc::disk_full) { return std::unexpected(fresh.error()); }
  if (!fresh) { return fail(fresh.error()); }
  if (auto committed = commit(*fresh, state_.hard_state()); !committed) { return fail(std::move(committed.error())); }
  tail_.continue_in(*fresh);
  return {};
}

std::expected<void, Error> LogWriter::drop_before(raft::Index index) {
  WEIR_CHECK(index <= tail_.last_index().next(), index, tail_.last_index());
  if (auto usable = expect_usable(); !usable) { return usable; }
  // The files of the newest snapshot stay. Without them, followers that are far behind could not be helped.
  const raft::Index needed = std::min(index, files_.snapshot_index().next());
  const auto segments = files_.segments();
  const auto after = std::ranges::upper_bound(*segments, needed, {}, first_index_of);
  if (after == segments->begin() || std::prev(after) == segments->begin()) { return {}; }
  const auto oldest = std::prev(after);
  const raft::Index first = first_index_of(*oldest);
  WEIR_CHECK(first <= index && first <= files_.snapshot_index().next(), first, index, files_.snapshot_index());
  Segments now(oldest, segments->end());
  if (auto saved = state_.save(state_.hard_state(), records_of(now)); !saved) { return fail(std::move(saved.error())); }
  files_.replace(std::move(now), {segments->begin(), oldest});
  files_.forget_checkpoints();
  tail_.forget_before(first);
  return {};
}

// --- clusters

// The entry is written first: without a cluster id it has no effect (is_half_founded). The reverse order could leave a
// member of a cluster with an empty log.
std::expected<void, Error> LogWriter::create_cluster(std::string_view cluster_id, const raft::Entry& config) {
  WEIR_CHECK(tail_.last_index() == raft::Index{0} && state_.identity().cluster_id.empty(), tail_.last_index(),
             state_.identity().cluster_id);
  WEIR_CHECK(state_.hard_state() == raft::HardState{}, state_.hard_state().current_term);
  WEIR_CHECK(!cluster_id.empty());
  WEIR_CHECK(config.index == raft::Index{1} && config.term == raft::Term{1} && config.command == raft::Command::config,
             config.index, config.term, config.command);
  if (auto usable = expect_usable(); !usable) { return usable; }
  const raft::Entry* const entry = &config;
  if (auto written = write({std::nullopt, std::nullopt, {&entry, 1}}, Piece::first); !written) { return written; }
  if (auto named = state_.save_founding(cluster_id, {raft::Term{1}, raft::kNobody}); !named) {
    return fail(std::move(named.error()));
  }
  return {};
}

// The entries come first. If the log's CONFIG names another cluster than the folder, a node knows that this was
// interrupted (Node::joined). The reverse order could leave a member of a cluster that its log does not mention.
std::expected<void, Error> LogWriter::begin_life(std::string_view cluster_id, std::span<const raft::Entry> entries) {
  const raft::Term current_term = state_.hard_state().current_term;
  WEIR_CHECK(!cluster_id.empty() && !entries.empty());
  const raft::Entry& config = entries.front();
  WEIR_CHECK(config.index == tail_.last_index().next() && config.command == raft::Command::config, config.index,
             tail_.last_index());
  WEIR_CHECK(config.term > current_term, config.term, current_term);
  const raft::HardState hard_state{.current_term = config.term, .voted_for = raft::kNobody};
  const LogWrite write{.hard_state = hard_state, .truncate_from = std::nullopt, .entries = entries};
  if (auto written = append({&write, 1}); !written) { return written; }
  if (auto named = state_.save_founding(cluster_id, hard_state); !named) { return fail(std::move(named.error())); }
  return {};
}

// --- what a start has found

std::expected<void, Error> LogWriter::drop_half_founded(std::size_t lost_chunks) {
  // Even if only a scan found the entry, its sequence must never be used again.
  tail_.skip_sequences(lost_chunks);
  Entries none;
  return tail_.truncate(raft::Index{1}, none);
}

// The pages in which the chunks were found must not change, so that this can be interrupted and repeated at any point.
// Those of a journal lie where the commit does not reach. Other chunks go into a new segment, which is listed once they
// are in it.
std::expected<void, Error> LogWriter::restore(const std::vector<LostChunk>& lost) {
  // Even a clean stop leaves the last meta page unflushed (Flush::data), and the journal is about to be overwritten.
  if (lost.empty()) { return tail_.is_segment_used() ? tail_.env().sync() : Done(); }
  std::uint64_t bytes = 0;
  for (const LostChunk& chunk : lost) { bytes += bytes_in_pages(chunk.size, tail_.env().page_size()); }
  if (std::ranges::min(lost | std::views::transform(&LostChunk::place)) >= tail_.env().bytes_with(bytes)) {
    return tail_.restore(lost);
  }
  const auto fresh = begin_needed_segment(tail_.last_index().next(), bytes + kCommitBytes);
  if (!fresh) { return std::unexpected(fresh.error()); }
  tail_.continue_in(*fresh);
  if (auto restored = tail_.restore(lost); !restored) { return restored; }
  return commit(*fresh, state_.hard_state());
}

// --- failure

std::expected<void, Error> LogWriter::expect_usable() const {
  return failed_.empty() ? Done() : std::unexpected(Error{Errc::io, failed_});
}

std::unexpected<Error> LogWriter::fail(Error error) {
  // Part of the write may be on disk. After a failed flush, the kernel may have dropped pages that it calls clean
  // (FAULTS 41). Only a restart, which reads the disk, can tell.
  failed_ = error.text;
  if (error.code == Errc::disk_full) { error.code = Errc::io; }
  return std::unexpected(std::move(error));
}

void LogWriter::switch_to(StateFile state, LogTail tail) {
  state_ = std::move(state);
  tail_ = std::move(tail);
  small_appends_ = 0;
}

}  // namespace weir::storage
