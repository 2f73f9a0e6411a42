#include "storage/log/log_tail.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "raft/check.hpp"
#include "storage/file.hpp"
#include "storage/random_id.hpp"

namespace weir::storage {
namespace {

/// A larger chunk gains less from the journal than writing it twice costs.
constexpr std::size_t kSmallChunkBytes = std::size_t{32} << 10U;

std::vector<const raft::Entry*> pointers_to(const std::vector<raft::Entry>& entries) {
  std::vector<const raft::Entry*> pointers;
  pointers.reserve(entries.size());
  for (const raft::Entry& entry : entries) { pointers.push_back(&entry); }
  return pointers;
}

// The chunk in the last row at or before `index`, which must hold it. It is verified, because records that are kept
// must not get a new checksum if they are damaged.
std::expected<ChunkView, Error> chunk_in(const std::optional<Row>& row, const std::string& path, raft::Index index) {
  const std::string at = path + ": at index " + std::to_string(index.value) + ": ";
  if (!row || index_of_key(row->key) == raft::Index{0}) {
    return in_file(path, {Errc::damaged, at + "a chunk is gone"});
  }
  auto chunk = ChunkView::verify(row->value);
  if (!chunk) { return in_file(path, {chunk.error().code, at + chunk.error().text}); }
  if (chunk->last_index() < index) { return in_file(path, {Errc::damaged, at + "a chunk is gone"}); }
  return chunk;
}

std::expected<ChunkView, Error> chunk_with(const Txn& txn, const std::string& path, raft::Index index) {
  auto cursor = txn.cursor();
  if (!cursor) { return std::unexpected(std::move(cursor.error())); }
  auto row = cursor->seek_at_or_before(segment_key(index));
  if (!row) { return std::unexpected(std::move(row.error())); }
  if (auto loaded = load_mapped(path, *row ? (*row)->value : std::string_view{}); !loaded) {
    return std::unexpected(std::move(loaded.error()));
  }
  return chunk_in(*row, path, index);
}

std::expected<std::uint64_t, Error> checksum_of(const std::expected<ChunkView, Error>& chunk) {
  if (!chunk) { return std::unexpected(chunk.error()); }
  return chunk->checksum();
}

std::expected<std::uint64_t, Error> checksum_at(const Segment& segment, raft::Index index) {
  if (segment.env) {
    const auto txn = ReadTxn::begin(*segment.env);
    if (!txn) { return std::unexpected(txn.error()); }
    return checksum_of(chunk_with(*txn, segment.path(), index));
  }
  std::string key;
  std::optional<raft::Bytes> value;
  const auto read = segment.read_rolled(index, Segment::ReadAhead::off, [&](auto found, const raft::Bytes& bytes) {
    key = found;
    value = bytes;
    return false;
  });
  if (!read) { return std::unexpected(read.error()); }
  return checksum_of(chunk_in(value ? std::optional(Row{key, value->view()}) : std::nullopt, segment.path(), index));
}

}  // namespace

/// Records of an old chunk that stay in front of the new ones.
struct LogTail::Kept {
  raft::Index first_index;
  std::string bytes;
  std::uint32_t count = 0;
  raft::Term last_term;
};

LogTail::Kept LogTail::keep(const ChunkView& chunk, raft::Index up_to) {
  Kept kept{chunk.header().first_index, {}, 0, {}};
  std::size_t offset = 0;
  for (; kept.first_index + kept.count < up_to; ++kept.count) {
    const RecordView record = record_at(chunk.body(), offset);
    kept.last_term = record.term;
    offset += record_size(record.data.size());
  }
  kept.bytes = chunk.body().substr(0, offset);
  return kept;
}

LogTail::LogTail(std::shared_ptr<Segment> segment, const RecoveredLog& log, Durability durability)
    : durability_(durability),
      segment_(std::move(segment)),
      head_(segment_->head),
      is_segment_used_(log.last_index >= head_.first_index),
      term_runs_(log.term_runs),
      last_index_(log.last_index),
      chain_(log.chain) {}

// --- the journal

bool LogTail::suits_journal(Entries entries) const {
  return durability_ == Durability::one_flush && size_of_chunk(0, entries) <= kSmallChunkBytes;
}

bool LogTail::fits_in_journal(Entries entries) const {
  return segment_->journal->has_room(env(), size_of_chunk(0, entries));
}

bool LogTail::open_journal(Entries entries) {
  return segment_->journal->open(env(), size_of_chunk(0, entries));
}

std::expected<void, Error> LogTail::append_to_journal(Entries entries) {
  if (segment_->journal->entries().empty()) { checksum_before_journal_ = chain_.checksum; }
  std::string chunk(size_of_chunk(0, entries), '\0');
  encode_next(chunk, {last_index_.next(), {}, 0, {}}, entries);
  return segment_->journal->add(env(), chunk, entries);
}

// No scan would find the new chunk, so its commit is fsynced completely before the journal's pages may be used again.
std::expected<void, Error> LogTail::move_journal_to_tree() {
  Journal& journal = *segment_->journal;
  if (!journal.entries().empty()) {
    rewind_to_journal_start();
    if (auto appended = append_to_tree(pointers_to(journal.entries())); !appended) { return appended; }
    if (auto synced = env().sync(); !synced) { return synced; }
  }
  journal.close(env());
  return {};
}

// The next chunk gets the sequence of the journal's last one, so that a copy of it can never pass for a later one.
void LogTail::rewind_to_journal_start() {
  const raft::Index first = segment_->journal->entries().front().index;
  chain_ = {.sequence = chain_.sequence - 1, .checksum = checksum_before_journal_};
  last_index_ = first.prev();
  truncate_runs(term_runs_, first);
}

// --- the tree

std::expected<void, Error> LogTail::restore(const std::vector<LostChunk>& lost) {
  auto txn = WriteTxn::begin(env());
  if (!txn) { return std::unexpected(std::move(txn.error())); }
  for (const LostChunk& chunk : lost) {
    const auto entries = pointers_to(chunk.entries);
    for (Entries rest(entries); !rest.empty();) {
      if (auto put = put_chunk(*txn, {last_index_.next(), {}, 0, {}}, rest); !put) { return put; }
    }
  }
  if (auto committed = txn->commit(); !committed) { return committed; }
  return env().sync();
}

std::expected<void, Error> LogTail::append_to_tree(Entries entries) {
  while (!entries.empty()) {
    auto txn = WriteTxn::begin(env());
    if (!txn) { return std::unexpected(std::move(txn.error())); }
    if (auto put = put_chunk(*txn, {last_index_.next(), {}, 0, {}}, entries); !put) { return put; }
    if (auto committed = txn->commit(); !committed) { return committed; }
  }
  return {};
}

std::expected<void, Error> LogTail::truncate(raft::Index from, Entries& rest) {
  auto txn = WriteTxn::begin(env());
  if (!txn) { return std::unexpected(std::move(txn.error())); }
  Kept kept{from, {}, 0, {}};
  if (from <= last_index_) {
    const auto chunk = chunk_with(*txn, env().path(), from);
    if (!chunk) { return std::unexpected(chunk.error()); }
    kept = keep(*chunk, from);
    chain_.checksum = chunk->header().previous_checksum;
    if (auto erased = txn->erase_from(segment_key(kept.first_index)); !erased) { return erased; }
  }
  // Even if no chunk is written now, the next one's sequence must be above those that were erased.
  head_.sequence_floor = chain_.sequence;
  if (auto put = txn->put(segment_key(raft::Index{0}), encode_segment_head(head_)); !put) { return put; }
  is_segment_used_ = true;
  last_index_ = kept.first_index.prev();
  truncate_runs(term_runs_, from);
  if (kept.count > 0 || !rest.empty()) {
    if (auto put = put_chunk(*txn, kept, rest); !put) { return put; }
  }
  if (auto committed = txn->commit(); !committed) { return committed; }
  // If a power cut undid a truncation, the removed chunks would be back, and a start would look for lost chunks after
  // those. So with one-flush this commit is flushed completely. With two-flushes every commit is.
  return durability_ == Durability::one_flush ? env().sync() : std::expected<void, Error>();
}

std::expected<void, Error> LogTail::put_chunk(WriteTxn& txn, const Kept& kept, Entries& rest) {
  const Entries entries = rest.first(count_for_chunk(rest, kept.bytes.size(), kChunkBytesTarget));
  rest = rest.subspan(entries.size());
  auto room = txn.append(segment_key(kept.first_index), size_of_chunk(kept.bytes.size(), entries));
  if (!room) { return std::unexpected(std::move(room.error())); }
  encode_next(*room, kept, entries);
  return {};
}

std::size_t LogTail::size_of_chunk(std::size_t kept_bytes, Entries entries) const {
  std::size_t body_size = kept_bytes;
  for (const raft::Entry* entry : entries) { body_size += record_size(entry->data.size()); }
  return chunk_size(body_size, env().page_size());
}

void LogTail::encode_next(std::span<char> room, const Kept& kept, Entries entries) {
  is_segment_used_ = true;
  for (const raft::Entry* entry : entries) {
    WEIR_CHECK(term_runs_.empty() || entry->term >= term_runs_.back().term, entry->index, entry->term);
    extend_runs(term_runs_, entry->index, entry->term);
  }
  const ChunkHeader header{head_.segment_id,
                           chain_.sequence + 1,
                           kept.first_index,
                           entries.empty() ? kept.last_term : entries.back()->term,
                           kept.count + static_cast<std::uint32_t>(entries.size()),
                           chain_.checksum};
  chain_ = {header.sequence, write_chunk(room, header, kept.bytes, entries)};
  last_index_ = header.first_index + (header.count - 1);
}

std::expected<SegmentHead, Error> LogTail::head_of_next(raft::Index first, const Segments& segments) const {
  SegmentHead head{random_id(), first, chain_.sequence, chain_.checksum, term_at(term_runs_, first.prev())};
  const SegmentHead& oldest = segments.front()->head;
  WEIR_CHECK(first >= oldest.first_index, first, oldest.first_index);
  if (first == oldest.first_index) { head.previous_term = oldest.previous_term; }
  if (first == last_index_.next()) { return head; }
  if (first == oldest.first_index) {
    head.previous_checksum = oldest.previous_checksum;
    return head;
  }
  const Segment& before = **std::prev(std::ranges::upper_bound(segments, first.prev(), {}, first_index_of));
  if (const auto& rewritten = before.head.rewritten; rewritten && rewritten->last_index == first.prev()) {
    head.previous_checksum = rewritten->chain.checksum;
    return head;
  }
  const auto checksum = checksum_at(before, first.prev());
  if (!checksum) { return std::unexpected(checksum.error()); }
  head.previous_checksum = *checksum;
  return head;
}

void LogTail::continue_in(std::shared_ptr<Segment> segment) {
  segment_ = std::move(segment);
  head_ = segment_->head;
  is_segment_used_ = false;
  last_index_ = head_.first_index.prev();
  truncate_runs(term_runs_, head_.first_index);
  chain_.checksum = head_.previous_checksum;
}

void LogTail::forget_before(raft::Index first) {
  if (first > last_index_) { term_runs_.clear(); }
  while (term_runs_.size() > 1 && term_runs_[1].first <= first) { term_runs_.erase(term_runs_.begin()); }
  if (!term_runs_.empty()) { term_runs_.front().first = std::max(term_runs_.front().first, first); }
}

}  // namespace weir::storage
