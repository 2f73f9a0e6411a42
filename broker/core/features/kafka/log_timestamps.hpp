// The largest timestamp of each topic in each unpacked entry that this node has applied since its start. It is neither
// saved nor compared. Runs on the core strand. The state outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "broker/core/history/read/skim.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class LogTimestamps : public Task {
 public:
  explicit LogTimestamps(const StateView& state) : state_(state) {}

  void applied(const DecodedEntry& entry);
  /// Passes at most `looks` entries. Empty if the offset is packed.
  [[nodiscard]] std::optional<Skim> skim(TopicId topic, Offset from, std::int64_t time_ms, std::size_t looks) const;

  /// Forgets the entries that are packed or gone.
  void tick() override;
  void reset() override;

 private:
  using Key = std::pair<raft::Index, TopicId>;
  struct Note {
    Key key;
    std::int64_t largest = 0;
  };

  [[nodiscard]] std::int64_t bound_of(const PlacedPart& part) const;

  const StateView& state_;
  raft::Index first_;  ///< the entries [first_, end_) are known
  raft::Index end_;
  /// Ascending. There is none where the largest timestamp is the log time, as for all events that are no records.
  std::deque<Note> notes_;
};

}  // namespace weir::broker
