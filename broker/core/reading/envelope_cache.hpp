// Copies of the envelopes that the leader is about to deliver or move. Events that are due together may lie all over
// the history, and a pass over it costs about the same however many it finds. So copies are small, and many are read in
// one pass. Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <unordered_map>

#include "broker/core/history/read/event_copy.hpp"
#include "broker/core/history/read/pack_reads.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/reading/read_pace.hpp"
#include "broker/core/state/tables/schedule/schedule.hpp"
#include "broker/core/tasks/scope.hpp"
#include "broker/core/tasks/turns.hpp"

namespace weir::broker {

class EnvelopeCache {
 public:
  struct Uses {
    const LocalState& state;
    LogReader& log;
    PackReads& packs;
    ReadPace& pace;
    Turns& turns;
  };
  /// Where envelopes are.
  using Places = std::map<Position, Offset>;
  /// It is told how much the cache has grown.
  using Done = std::function<void(std::size_t bytes)>;

  /// Fetches end without a call of `done` when `scope`, which is its owner's, is cancelled.
  EnvelopeCache(const Uses& uses, const Scope& scope, std::string_view topic = kScheduleTopic);

  /// What the copy of an envelope takes, unless it has a long key or long headers.
  [[nodiscard]] static std::size_t bytes_of(const ScheduledEvent& event);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Null if it was not fetched.
  [[nodiscard]] const EventCopy* find(Position position) const;

  /// Reads these envelopes, until their copies take `bytes_max`. Some may be missing because they could not be read.
  void fetch(Places places, std::size_t bytes_max, Done done);
  void erase(Position position);
  /// For kScheduleTopic. Looks at the next few copies, and forgets those whose events are no longer scheduled there.
  void drop_stale();
  void clear();

 private:
  struct Fetch {
    Places places;  ///< that are left
    std::size_t bytes_max = 0;
    std::size_t bytes = 0;
    Done done;

    void pass(Position last) { places.erase(places.begin(), places.upper_bound(last)); }
  };
  using FetchPtr = std::shared_ptr<Fetch>;

  /// Each reads some of the first places, and continues in a later turn.
  void read(const FetchPtr& fetch);
  void read_pack(const FetchPtr& fetch);
  void read_log(const FetchPtr& fetch);
  void continue_later(const FetchPtr& fetch);
  void keep_wanted(Fetch& fetch, const ReadBatch& batch);
  void keep(Fetch& fetch, Position position, EventCopy copy);

  Uses node_;
  const Scope& scope_;
  Selector selector_;
  std::unordered_map<Position, EventCopy> envelopes_;
  std::size_t bytes_ = 0;
  std::size_t next_bucket_ = 0;  ///< of envelopes_, for drop_stale()
};

}  // namespace weir::broker
