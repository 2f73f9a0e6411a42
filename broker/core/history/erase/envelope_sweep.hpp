// Decides when the unused envelopes of delayed events, or of transactions, leave the disks
// (docs/design/groups.md#space). A topic loses events only at its beginning, so the envelopes of events that still
// wait must sometimes move to its end. Runs on the core strand, and matters only on the leader. Everything that it is
// given outlives it.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/core/ports/node_config.hpp"
#include "broker/core/ports/ports.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class EnvelopeSweep : public Task {
 public:
  /// `topic` is one of kEnvelopeTopics.
  EnvelopeSweep(std::string_view topic, const PackLimits& limits, const LocalState& state, const Clock& clock);

  void reset() override;
  [[nodiscard]] std::string_view topic() const { return topic_; }
  /// Where the topic of envelopes is to begin. Call this about once a second.
  [[nodiscard]] Offset keep_from();
  /// Envelopes are to move if they lie before this offset, or were stored before this log time.
  struct Moves {
    Offset before;
    std::uint64_t before_ms = 0;
  };
  [[nodiscard]] Moves moves(std::uint64_t now_ms) const;

  /// For a purge of what was removed or cancelled up to an entry: how far the log must be erased. Nothing while such
  /// envelopes are retained; ask again.
  [[nodiscard]] std::optional<raft::Index> erase_to(raft::Index index);

 private:
  /// Removes all envelopes that had no use when it began.
  struct Sweep {
    raft::Index begun;
    Offset to;
    raft::Index ended = {};
  };
  struct Envelopes {
    Offset first;
    Offset first_waiting;
    Offset next;
    std::uint64_t waiting = 0;
    bool has_unused = false;
    bool is_mostly_unused = false;  ///< so that moving the others costs less than it frees
  };

  /// Nothing if there has never been one.
  [[nodiscard]] std::optional<Envelopes> envelopes() const;

  std::string_view topic_;
  const LocalState& state_;
  const Clock& clock_;
  std::uint64_t move_after_ms_;
  Offset keep_from_;
  Offset next_keep_from_;
  std::uint64_t next_rise_us_ = 0;
  bool is_floor_held_ = false;  ///< by an envelope that waits in the same entry as unused ones
  std::optional<Sweep> current_;
  std::optional<Sweep> last_;
};

/// In the order of kEnvelopeTopics.
using EnvelopeSweeps = std::array<EnvelopeSweep, kEnvelopeTopics.size()>;

}  // namespace weir::broker
