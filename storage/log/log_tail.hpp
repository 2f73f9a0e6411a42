// The end of the log: the segment in use, and what the next chunk continues. Appends and truncates there, one commit at
// a time. If a commit fails, this object says more than the disk has, so nothing may be written any more.
//
// Thread rule: the store's writing thread.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <vector>

#include "raft/entry.hpp"
#include "storage/durability.hpp"
#include "storage/log/log_recovery.hpp"
#include "storage/log/segment.hpp"
#include "storage/log/write_plan.hpp"
#include "storage/schema.hpp"

namespace weir::storage {

class LogTail {
 public:
  /// `segment` is the one in use, open for writing; `log` is what all files hold.
  LogTail(std::shared_ptr<Segment> segment, const RecoveredLog& log, Durability durability);

  [[nodiscard]] raft::Index last_index() const { return last_index_; }
  /// The terms of every entry up to last_index().
  [[nodiscard]] const std::vector<raft::TermRun>& term_runs() const { return term_runs_; }
  [[nodiscard]] raft::Index segment_first_index() const { return head_.first_index; }
  /// Whether the segment in use has more than its head.
  [[nodiscard]] bool is_segment_used() const { return is_segment_used_; }
  [[nodiscard]] Env& env() { return *segment_->env; }
  [[nodiscard]] const Env& env() const { return *segment_->env; }

  // --- the journal. Everything else that writes, and head_of_next(), requires that it is closed.
  /// Whether these entries are small enough to gain from the journal. Never with another Durability than one_flush.
  [[nodiscard]] bool suits_journal(Entries entries) const;
  /// Whether it is open, and has room for these entries.
  [[nodiscard]] bool fits_in_journal(Entries entries) const;
  /// Requires that it is closed. False: the file has no room for a journal with these entries.
  [[nodiscard]] bool open_journal(Entries entries);
  /// Appends the entries after last_index(); they are durable on return. Requires fits_in_journal().
  [[nodiscard]] std::expected<void, Error> append_to_journal(Entries entries);
  /// Commits the entries of the journal to the tree as one chunk, fsyncs it, and closes the journal.
  [[nodiscard]] std::expected<void, Error> move_journal_to_tree();

  // --- the tree
  /// Appends the entries after last_index(). They are durable on return, as far as Durability says.
  [[nodiscard]] std::expected<void, Error> append_to_tree(Entries entries);
  /// Writes these chunks, which continue the log, as they were. They take one commit, which is flushed completely.
  [[nodiscard]] std::expected<void, Error> restore(const std::vector<LostChunk>& lost);
  /// Removes all entries from `from` on, and takes as many of `rest` as fit into the same commit. Requires that the
  /// segment in use begins at `from` or before.
  [[nodiscard]] std::expected<void, Error> truncate(raft::Index from, Entries& rest);

  /// The head of a new segment that begins with `first` and continues the log before it. `segments` are all of the log.
  [[nodiscard]] std::expected<SegmentHead, Error> head_of_next(raft::Index first, const Segments& segments) const;
  /// `segment`, which has such a head, is in use from now on. Entries from its first index on are gone.
  void continue_in(std::shared_ptr<Segment> segment);
  /// The log now begins with `first`.
  void forget_before(raft::Index first);
  /// The next `count` sequences have been used by chunks that do not count.
  void skip_sequences(std::uint64_t count) { chain_.sequence += count; }

 private:
  struct Kept;
  static Kept keep(const ChunkView& chunk, raft::Index up_to);
  /// The next chunk begins with the journal's first entry, and takes the place of the journal's chunks in the chain.
  void rewind_to_journal_start();
  /// Puts one chunk of `kept` and the first of `rest`, which it takes off.
  [[nodiscard]] std::expected<void, Error> put_chunk(WriteTxn& txn, const Kept& kept, Entries& rest);
  [[nodiscard]] std::size_t size_of_chunk(std::size_t kept_bytes, Entries entries) const;
  /// Fills `room` with the chunk that comes next. It is the end of the log from now on.
  void encode_next(std::span<char> room, const Kept& kept, Entries entries);

  Durability durability_;
  std::shared_ptr<Segment> segment_;
  SegmentHead head_;  ///< as it is in the segment's file now
  bool is_segment_used_;
  std::vector<raft::TermRun> term_runs_;
  raft::Index last_index_;
  ChainEnd chain_;  ///< the checksum of the chunk that holds last_index_, and the highest sequence used
  std::uint64_t checksum_before_journal_ = 0;  ///< of the last chunk in the tree, while the journal has entries
};

}  // namespace weir::storage
