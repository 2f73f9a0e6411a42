// Reads what was applied: finds where a read starts, and returns batches of events, single entries and ids.
// Runs on the core strand. The disk outlives it. Reads that are open when it is destroyed end with ReadError::stopping.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/history/read/pack_reads.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/reading/entry_loader.hpp"
#include "broker/core/reading/read_pace.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/tasks/scope.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class LogReader {
 public:
  /// `damaged` is called if the disk returned wrong bytes, or none.
  LogReader(const LocalState& state, EntryCache& cache, Disk& disk, PackReads& packs, ReadPace& pace, Turns& turns,
            std::function<void(const storage::Error&)> damaged);

  using StartDone = std::move_only_function<void(std::expected<ReadStart, StartError>)>;
  void start(Selector selector, From from, const std::string& epoch, StartDone done);

  using BatchDone = std::move_only_function<void(std::expected<ReadBatch, ReadError>)>;
  /// A batch may end below its limits. It is empty only at a gap or at the end.
  /// Backward, it has the retained events up to `from.after`, newest first, and never a gap. Its `next` is then where
  /// the older ones continue, and `up_to_date` says that there are none.
  void read(const Selector& selector, ReadState from, ReadLimits limits, BatchDone done);
  /// True if a matching event after this position is applied or was removed. Also true if so much follows the position
  /// that only a read can tell.
  [[nodiscard]] bool has_events(const Selector& selector, Position after) const;

  using EntryDone = EntryLoader::Done;
  /// The result is null if the entry has left the log.
  void entry(raft::Index index, EntryDone done);

  using IdDone = std::move_only_function<void(std::expected<std::optional<wire::Claimed>, ReadError>)>;
  void find_id(wire::IdClaim id, IdDone done);

  /// A snapshot has replaced the state.
  void installed() { ++installs_; }

 private:
  struct Starting;
  struct RowTail;
  struct CountBack;
  struct PageRead;
  struct IdRead;
  using PositionDone = std::move_only_function<void(const std::expected<Position, ReadError>&)>;

  /// Each is a step of Turns.
  bool go_on(Starting& starting, std::size_t looks);
  bool go_on(const std::shared_ptr<PageRead>& read, std::size_t looks);
  [[nodiscard]] ReadStart started(const Starting& starting) const;
  [[nodiscard]] ReadState start_at_offset(std::optional<TopicId> topic, Offset offset) const;
  /// Asks the packs or an entry if the start lies in them, and answers.
  void finish(Starting& starting, ReadStart start);
  /// Returns Starting::done behind a step that corrects the start of the last events, if removed ones were counted.
  [[nodiscard]] StartDone minding_removed(Starting& starting);
  void count_back(const std::shared_ptr<CountBack>& search);
  void find_tail(const std::shared_ptr<RowTail>& tail);
  void begin_turn(std::shared_ptr<PageRead> read);
  /// The read then continues in a turn of its own.
  void fetch(const std::shared_ptr<PageRead>& read, std::size_t looks);
  void go_on(std::shared_ptr<IdRead> read);
  void ask_runs(std::shared_ptr<IdRead> read, std::vector<storage::IdKey> keys);

  const LocalState& state_;
  Disk& disk_;
  PackReads& packs_;
  ReadPace& pace_;
  Turns& turns_;
  std::function<void(const storage::Error&)> damaged_;
  EntryLoader entries_;
  std::uint64_t installs_ = 0;
  Scope scope_;
};

}  // namespace weir::broker
