// Collects applied entries, and hands them to the threads that push events to subscribers. Its work depends on the
// entries, and not on who subscribes. Runs on the core strand. The state outlives it.
#pragma once

#include <memory>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/applied_run.hpp"
#include "broker/core/state/apply/applied.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"

namespace weir::broker {

class LiveSource {
 public:
  explicit LiveSource(const LocalState& state) : state_(state) {}

  void add_listener(std::shared_ptr<RunListener> listener) { listeners_.push_back(std::move(listener)); }

  /// Call right after each entry, before the state changes again.
  void applied(const DecodedEntry& entry, const Applied& applied);
  /// The state has changed, or the node has stopped, in a way that no entry describes.
  void interrupt();
  /// Hands over what was collected.
  void flush(Position stale_before);
  [[nodiscard]] bool has_subscribers() const;

 private:
  void describe_events(const DecodedEntry& entry, AppliedEntry& described) const;

  const LocalState& state_;
  std::vector<std::shared_ptr<RunListener>> listeners_;
  AppliedRun run_;
};

}  // namespace weir::broker
