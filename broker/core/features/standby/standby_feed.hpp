// The feature that tells a standby what a read of events does not: which delayed events wait or have ended, and whose
// settings have changed (docs/design/groups.md#standbys). The recent changes are only in this node's memory, and are no
// part of the state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <string>
#include <variant>

#include "broker/core/feature.hpp"
#include "broker/core/names/topic.hpp"
#include "broker/core/ports/standby_page.hpp"
#include "broker/core/state/query/state_view.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class EnvelopeCache;

class StandbyFeed final : public Feature {
 public:
  explicit StandbyFeed(const Kernel& kernel);
  ~StandbyFeed() override;

  /// Has only topics that match `pattern`, and patterns that it covers. Call after Node::barrier().
  void read(const Pattern& pattern, std::optional<StandbyCursor> after, StandbyDone done);

  void applied(const DecodedEntry& entry, const Applied& applied) override;

 private:
  struct Change {
    raft::Index index;
    /// A text is a topic or a pattern whose settings have changed.
    std::variant<Schedule::Ended, std::string> what;
  };
  struct Reading;

  /// Forgets all changes unless the state has come to `index` entry by entry.
  void follow(raft::Index index);
  void remember(Change change);
  /// True if none is left.
  bool add_changes(const Pattern& pattern, StandbyPage& page) const;
  /// Chooses the next waiting events. True if none is left.
  bool scan(const Pattern& pattern, Reading& reading) const;
  static void finish(Reading& reading, const EnvelopeCache& envelopes);

  const Kernel& node_;
  const StateView& state_;
  std::deque<Change> changes_;  ///< all of the entries after `known_after_` and up to `known_to_`, in their order
  raft::Index known_after_;
  raft::Index known_to_;
  Scope scope_;
  std::list<EnvelopeCache> fetches_;  ///< one for each read in flight
};

}  // namespace weir::broker
