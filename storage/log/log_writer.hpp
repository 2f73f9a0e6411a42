// Writes the log, the term and the vote. Decides what goes into which file, and in which order it becomes durable.
//
// A rolled file is never written to again. To truncate into one, the log continues in a new segment that begins at the
// cut. Each change of the list of segments takes effect with one commit of state.mdb: before it the old log is
// complete, and after it the new one.
//
// Thread rule: the store's writing thread. `folder` and `files` outlive this object.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "raft/entry.hpp"
#include "storage/current_files.hpp"
#include "storage/folder.hpp"
#include "storage/lmdb/state_file.hpp"
#include "storage/log/log_tail.hpp"
#include "storage/log/segment_open.hpp"
#include "storage/log/write_plan.hpp"
#include "storage/log_store.hpp"

namespace weir::storage {

class LogWriter {
 public:
  using Done = std::expected<void, Error>;
  LogWriter(const DataFolder& folder, CurrentFiles& files, SegmentOptions options, StateFile state, LogTail tail);

  [[nodiscard]] const StateFile& state() const { return state_; }
  [[nodiscard]] const LogTail& tail() const { return tail_; }

  // --- entries
  /// A part of what one call of LogStore::append writes. If there is no room for a further one, that ends writing,
  /// because it is no longer true that nothing was written.
  enum class Piece : std::uint8_t { first = 1, further = 2 };
  /// See LogStore::append. Requires writes without an install.
  [[nodiscard]] Done append(std::span<const LogWrite> writes, Piece piece = Piece::first);
  /// See LogStore::tidy_up. Puts what is in the journal into the file's tree.
  [[nodiscard]] Done tidy_up();
  /// Asks for the next file once the one in use is half full.
  void prepare_next();

  // --- files
  /// See LogStore::roll.
  [[nodiscard]] Done roll();
  /// See LogStore::drop_before.
  [[nodiscard]] Done drop_before(raft::Index index);

  // --- clusters
  /// See LogStore::create_cluster.
  [[nodiscard]] Done create_cluster(std::string_view cluster_id, const raft::Entry& config);
  /// See LmdbLogStore::begin_life.
  [[nodiscard]] Done begin_life(std::string_view cluster_id, std::span<const raft::Entry> entries);

  // --- what a start has found
  /// Removes the entry of a create_cluster() that was interrupted. `lost_chunks`: how many a scan found.
  [[nodiscard]] Done drop_half_founded(std::size_t lost_chunks);
  /// Writes chunks that were in the journal, or whose commit a power cut undid, to the end of the log.
  [[nodiscard]] Done restore(const std::vector<LostChunk>& lost);

  // --- failure
  /// The error that ended writing, if there was one. Only a restart can tell what is on disk then.
  [[nodiscard]] Done expect_usable() const;
  /// Ends writing for good, and returns the error that the caller must see.
  std::unexpected<Error> fail(Error error);

  /// Goes on in another generation, which is already in use (CurrentFiles::switch_to).
  void switch_to(StateFile state, LogTail tail);

 private:
  using SegmentPtr = std::shared_ptr<Segment>;
  /// What one call of append(), or a piece of a large one, writes into one segment.
  struct Step {
    std::optional<raft::HardState> hard_state;
    std::optional<raft::Index> truncate_from;
    Entries entries;
  };

  /// Where a step is written.
  struct InJournal {};
  struct InTree {};  ///< of the segment in use
  struct InNewSegment {
    SegmentPtr segment;
  };
  using Place = std::variant<InJournal, InTree, InNewSegment>;

  [[nodiscard]] Done write(const Step& step, Piece piece);
  /// Makes a place ready for a step that takes `taken` bytes. Unless the journal can go on, it is moved to the tree
  /// first. Any error but disk_full has ended writing.
  [[nodiscard]] std::expected<Place, Error> prepare_place(const Step& step, std::uint64_t taken, Piece piece);
  [[nodiscard]] bool suits_journal(const Step& step) const;
  /// As prepare_place(), outside the journal.
  [[nodiscard]] std::expected<Place, Error> prepare_tree(const Step& step, std::uint64_t taken, Piece piece);
  /// Reserves `bytes` in the segment in use, or in a new one. disk_full: nothing was written.
  [[nodiscard]] std::expected<Place, Error> make_room(const Step& step, std::uint64_t bytes);
  [[nodiscard]] bool must_roll(const Step& step, std::uint64_t bytes) const;
  /// Whether the step would take disk space that an operation needs in order to free more.
  [[nodiscard]] bool must_give_way(const Step& step, std::uint64_t bytes) const;
  [[nodiscard]] Done write_to_disk(const Step& step, const Place& place);

  /// Creates the file of a segment that begins with `first`, with room for `bytes`. It belongs to the log after
  /// commit(). After a crash before that, the next start removes it.
  [[nodiscard]] std::expected<SegmentPtr, Error> begin_segment(raft::Index first, std::uint64_t bytes);
  /// As begin_segment. Uses the reserve if there is no other room.
  [[nodiscard]] std::expected<SegmentPtr, Error> begin_needed_segment(raft::Index first, std::uint64_t bytes);
  /// From now on the log consists of `fresh` and the segments that begin before it.
  [[nodiscard]] Done commit(const SegmentPtr& fresh, const raft::HardState& hard_state);

  const DataFolder& folder_;
  CurrentFiles& files_;
  const SegmentOptions options_;
  StateFile state_;
  LogTail tail_;
  std::uint64_t small_appends_ = 0;  ///< in a row
  std::string failed_;               ///< what ended writing; empty = nothing
};

}  // namespace weir::storage
