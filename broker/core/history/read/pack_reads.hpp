// The core's questions about packed events. Each is answered off the core strand, from the shelf as it is when it is
// asked. Every reader has one question at a time, which bounds the queue.
// Runs on the core strand. Everything that it is given outlives it; open questions end with ReadError::stopping.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/history/objects/bucket_link.hpp"
#include "broker/core/history/read/pack_counts.hpp"
#include "broker/core/history/read/pack_picks.hpp"
#include "broker/core/history/read/pack_windows.hpp"
#include "broker/core/history/read/read_ahead.hpp"
#include "broker/core/history/read/skim.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/state/query/retention.hpp"
#include "broker/core/tasks/scope.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class PackReads {
 public:
  template <class Value>
  using Done = std::move_only_function<void(std::expected<Value, ReadError>)>;

  PackReads(const LocalState& state, Disk& disk, BucketLink& bucket, Turns& turns, std::size_t cache_bytes,
            PackTrouble trouble);

  /// PackWindows::read. Evicted blocks are fetched ahead of forward readers only.
  void events(PackQuery query, Done<PackedEvents> done);
  /// Puts what a forward reader will ask for next into the cache. One call is worked on at a time; of the others, only
  /// the latest waits.
  void prepare(LookAhead look);
  /// pick_events.
  void pick(std::string topic, std::vector<Position> positions, Done<PickedEvents> done);
  /// The position of the topic's first event at or above the offset, or the one behind the shelf.
  void position_of(std::string topic, Offset offset, Done<Position> done);
  /// find_time.
  void position_at(std::uint64_t time_ms, Done<Position> done);
  /// skim_packs.
  void skim(std::string topic, Offset from, std::int64_t time_ms, Done<Skim> done);
  /// The retained events on this shelf that match after a position.
  void count(ShelfPtr shelf, Selector selector, Position after, Done<PackedCount> done);
  /// The position before the last `count` of them.
  void last(ShelfPtr shelf, Selector selector, std::uint64_t count, Done<Position> done);
  /// A topic keeps its floor, with nothing known, while the bucket does not give the events that decide it.
  void floors(std::vector<PackedLimits> limits, Done<std::vector<PackedFloor>> done);
  void ids(std::vector<PackedName> names, Done<PackedIds> done);
  /// Only the rows that this request has made. It holds few of the others at a time, however many there are.
  void ids_of_request(std::vector<PackedName> names, std::uint64_t request_number, Done<PackedIds> done);

 private:
  /// Used in the lane of reads only.
  struct Caches {
    PackWindows windows;
    ReadAhead ahead;
    PackCounts counts = {};
  };
  struct FloorSearch {
    std::vector<PackedLimits> limits;
    std::vector<PackedFloor> floors = {};  ///< of the first ones
  };

  template <class Value, class Step>
  void ask(Step step, Done<Value> done);
  void find_floors(const std::shared_ptr<FloorSearch>& search, Done<std::vector<PackedFloor>> done);
  /// Finds the floors of the matching topics that have lost events after the position, in turns.
  void with_floors(ShelfPtr shelf, Selector selector, Position after,
                   std::move_only_function<void(PackCounts::Question)> next);

  const LocalState& state_;
  Disk& disk_;
  BlockFetches& fetches_;
  Turns& turns_;
  PackTrouble trouble_;
  bool is_preparing_ = false;
  std::optional<LookAhead> next_look_;
  std::shared_ptr<Caches> caches_;
  Scope scope_;
};

}  // namespace weir::broker
