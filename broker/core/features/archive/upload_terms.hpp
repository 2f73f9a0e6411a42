// On the leader, keeps the UploadBound: it records where the last term with uploads has ended, and that its own term
// has some, before they begin (docs/design/packs.md#copied-disks). A leader without a bucket does the former too. Runs
// on the core strand. Everything that it is given outlives it.
#pragma once

#include "broker/core/consensus/replica.hpp"
#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class UploadTerms : public Task {
 public:
  UploadTerms(const LocalState& state, Replica& replica) : state_(state), replica_(replica) {}

  void tick() override;
  void reset() override;

  // --- These require that this node leads, and has applied an entry of its own term.
  /// An earlier term has had uploads, and its end is not recorded yet.
  [[nodiscard]] bool lacks_bound() const;
  /// Whether an earlier leader of this log can have uploaded this entry.
  [[nodiscard]] bool may_have_uploaded(raft::Index index) const;
  /// The bucket has no other history. may_upload() becomes true soon.
  void begin_uploads() { is_wanted_ = true; }
  [[nodiscard]] bool may_upload() const;

 private:
  const LocalState& state_;
  Replica& replica_;
  bool is_wanted_ = false;
  raft::Index proposed_;
};

}  // namespace weir::broker
