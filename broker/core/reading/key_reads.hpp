// Reads by key: the state of some topics, and the last events of one key (docs/design/state.md#keys).
// Runs on the core strand. Everything that it is given outlives it; open reads end as those of LogReader do.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/reading/key_table.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class KeyReads {
 public:
  /// `bytes_max`: for all tables of keys together. Those that were used longest ago make room.
  KeyReads(const LocalState& state, LogReader& reader, Disk& disk, Turns& turns, std::size_t bytes_max)
      : state_(state), reader_(reader), disk_(disk), turns_(turns), bytes_max_(bytes_max) {}
  KeyReads(const KeyReads&) = delete;
  KeyReads& operator=(const KeyReads&) = delete;
  ~KeyReads();

  /// Moves `start`, which is at the end of the log, back to the last events of a key.
  void start(Selector selector, FromKey from, ReadStart start, LogReader::StartDone done);
  /// Requires a read of the state that has not reached its baseline. Events behind that are returned as they are.
  void read_state(const Selector& selector, ReadState from, ReadLimits limits, LogReader::BatchDone done);

  /// Where a key's latest event is removed, the one before it counts again. Call this before anybody is answered.
  void applied(const DecodedEntry& entry);
  /// A snapshot may hide such removals.
  void installed();

 private:
  using TablePtr = std::shared_ptr<const KeyTable>;
  using TableDone = std::move_only_function<void(std::expected<TablePtr, ReadError>)>;
  /// The table of one selector.
  struct Cached {
    Selector selector;
    std::shared_ptr<KeyTable> table = std::make_shared<KeyTable>();
    std::size_t bytes = 0;  ///< its share of bytes_
    bool was_used = false;  ///< it may have keys whose events retention has removed since
    /// By the position that the table must reach. It is being filled while somebody waits.
    std::multimap<Position, TableDone> waiting = {};
    bool is_stale = false;  ///< it may have a removed event, and serves only those who waited before that
    std::vector<std::pair<Position, TableDone>> waiting_for_next = {};
  };
  using Place = std::list<Cached>::iterator;
  struct Search;

  /// Requires a position that is applied.
  void with_table(const Selector& selector, Position end, TableDone done);
  void fill(Place cached);
  void take(Place cached, const std::expected<ReadBatch, ReadError>& batch);
  /// False if the table does not fit even without all others that nobody waits for.
  [[nodiscard]] bool make_room(Place cached);
  void forget(Place cached);

  void search(std::unique_ptr<Search> search);

  const LocalState& state_;
  LogReader& reader_;
  Disk& disk_;
  Turns& turns_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::list<Cached> tables_;             ///< most recently used first
  std::map<std::string, Place> places_;  ///< by Selector::text()
  Scope scope_;
};

}  // namespace weir::broker
